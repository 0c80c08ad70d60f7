package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

// subscriptions is so high that, if the Service spreads them, some use the proxy of any given node.
const subscriptions = 16

// library is a go-redis client that is given only the URL and the CA certificates. It increments a
// counter, publishes the result, and subscribes to those messages.
type library struct {
	client *redis.Client

	mu       sync.Mutex
	received [subscriptions]time.Time // the latest message of each
	pause    time.Duration            // the longest between two messages of a subscription
}

func serveLibrary() {
	var mu sync.Mutex
	var current *library
	http.HandleFunc("GET /library/{step}", func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		var err error
		if current == nil {
			current, err = startLibrary()
		}
		if err != nil {
			fmt.Fprint(w, "failed: ", err)
			return
		}
		pause, err := current.awaitProgress()
		if err != nil {
			fmt.Fprint(w, "waiting: ", err)
			return
		}
		if r.PathValue("step") == "finish" {
			current.client.Close()
			current = nil
		}
		fmt.Fprint(w, "ok: longest pause ", pause.Round(time.Millisecond))
	})
}

func startLibrary() (*library, error) {
	password, err := os.ReadFile("/secrets/password")
	if err != nil {
		return nil, err
	}
	address := url.URL{Scheme: "redis", User: url.UserPassword("default", string(password)), Host: "cache:6379"}
	roots := certificates()
	if roots != nil {
		address.Scheme = "rediss"
	}
	options, err := redis.ParseURL(address.String())
	if err != nil {
		return nil, err
	}
	if roots != nil {
		options.TLSConfig.RootCAs = roots
	}
	l := &library{client: redis.NewClient(options)}
	for n := range subscriptions {
		go l.subscribe(n)
	}
	go l.publish()
	return l, nil
}

func (l *library) publish() {
	ctx := context.Background()
	for range time.Tick(50 * time.Millisecond) {
		count, err := l.client.Incr(ctx, "library").Result()
		if errors.Is(err, redis.ErrClosed) {
			return
		}
		if err == nil {
			l.client.Publish(ctx, "library", count)
		}
	}
}

func (l *library) subscribe(n int) {
	for range l.client.Subscribe(context.Background(), "library").Channel() {
		l.mu.Lock()
		if !l.received[n].IsZero() {
			l.pause = max(l.pause, time.Since(l.received[n]))
		}
		l.received[n] = time.Now()
		l.mu.Unlock()
	}
}

// awaitProgress waits for a new message on every subscription, and returns the longest pause so far.
func (l *library) awaitProgress() (time.Duration, error) {
	begin := time.Now()
	for {
		l.mu.Lock()
		received, pause := l.received, l.pause
		l.mu.Unlock()
		stalled := len(slices.DeleteFunc(received[:], begin.Before))
		if stalled == 0 {
			return pause, nil
		}
		if time.Since(begin) > patience {
			return 0, fmt.Errorf("%d of %d subscriptions receive nothing", stalled, subscriptions)
		}
		time.Sleep(50 * time.Millisecond)
	}
}
