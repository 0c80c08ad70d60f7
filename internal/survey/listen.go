package survey

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"gosentinel/internal/wire/resp"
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
	err := a.listen(ctx, address, subscribed, hear)
	if ctx.Err() != nil {
		return nil
	}
	return errorAt(address, err)
}

func (a *Asker) listen(ctx context.Context, address string, subscribed func(), hear func(Event)) error {
	socket, err := a.dial(ctx, address)
	if err != nil {
		return err
	}
	c := newConnection(socket)
	defer c.Close()
	defer context.AfterFunc(ctx, c.Close)()
	err = c.logIn(ctx, a.replyTimeout(), a.options)
	if Code(err) != "" {
		return fmt.Errorf("failed to authenticate: %w", err)
	}
	if err != nil {
		return err
	}
	err = c.send(time.Now().Add(patience), []string{"PSUBSCRIBE", "*"})
	for pinged := false; err == nil; {
		var v resp.Value
		v, err = c.receive(time.After(quiet))
		if errors.Is(err, os.ErrDeadlineExceeded) && !pinged {
			err, pinged = c.send(time.Now().Add(patience), []string{"PING"}), true
			continue
		}
		pinged = false
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case len(v.Elems) == 3 && v.Elems[0].Str == "psubscribe":
			subscribed()
		case len(v.Elems) == 4 && v.Elems[0].Str == "pmessage":
			hear(Event{Sentinel: address, At: time.Now(), Name: v.Elems[2].Str, Payload: v.Elems[3].Str})
		}
	}
	return err
}
