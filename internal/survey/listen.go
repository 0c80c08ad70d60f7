package survey

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"
)

// quiet is how long a subscription may be silent before a PING; after another such
// time without an answer it is taken for lost.
const quiet = 5 * time.Second

// Event is what a Sentinel has published.
type Event struct {
	Sentinel string    // its address
	At       time.Time // when it came here
	Name     string    // as +switch-master
	Payload  string
}

// Listen subscribes to all events of one Sentinel, calls subscribed as soon as none
// can be missed any more, and hear for each. It returns nil when ctx ends, else why
// it listens no more.
func (a *Asker) Listen(ctx context.Context, address string, subscribed func(), hear func(Event)) error {
	c := a.connect(address)
	defer func() { _ = c.Close() }()
	// The client would take the deadline of ctx for its own and fail just before it.
	within := context.WithoutCancel(ctx)
	sub := c.PSubscribe(within, "*")
	defer func() { _ = sub.Close() }()
	defer context.AfterFunc(ctx, func() { _ = sub.Close() })()
	for pinged := false; ; {
		message, err := sub.ReceiveTimeout(within, quiet)
		switch {
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, os.ErrDeadlineExceeded) && !pinged:
			if err = sub.Ping(within); err == nil {
				pinged = true
				continue
			}
		}
		if err != nil {
			return fmt.Errorf("%s: %w", address, plain(err))
		}
		pinged = false
		switch message := message.(type) {
		case *redis.Subscription:
			subscribed()
		case *redis.Message:
			hear(Event{Sentinel: address, At: time.Now(), Name: message.Channel, Payload: message.Payload})
		}
	}
}

// plain leaves out of an error of the network the address, which is told already.
func plain(err error) error {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return opCause{op}
	}
	return err
}

// silence keeps the client library from writing to stderr what its errors say.
var silence = sync.OnceFunc(logging.Disable)
