package survey

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/sys/respio"
	"gosentinel/internal/sys/tlsconf"
	"gosentinel/internal/wire/resp"
)

// replyLimits admit the listings of a large fleet, and the CLIENT LIST of a crowded server.
var replyLimits = resp.Limits{Depth: 32, Elems: 1 << 22, Bulk: 512 << 20, Total: 512 << 20}

// connection is used by one goroutine at a time.
type connection struct {
	*respio.Conn
	socket net.Conn
}

func (a *Asker) dial(ctx context.Context, address string) (net.Conn, error) {
	defer awaitExpiry(ctx)
	ctx, cancel := context.WithTimeout(ctx, a.dialTimeout())
	defer cancel()
	network := "tcp"
	if strings.HasPrefix(address, "/") {
		network = "unix"
	}
	switch o := a.options; {
	case o.Redial != nil && network == "tcp":
		return o.Redial.Dial(ctx, address, o.TLS)
	case o.Dial != nil:
		return o.Dial(ctx, network, address)
	case o.TLS != nil:
		return (&tls.Dialer{Config: tlsconf.ForAddress(o.TLS, address)}).DialContext(ctx, network, address)
	}
	return new(net.Dialer).DialContext(ctx, network, address)
}

func newConnection(socket net.Conn) *connection {
	return &connection{respio.NewConn(socket, replyLimits), socket}
}

// isReusable reports whether c is open, and has received nothing that would pass for the next reply.
func (c *connection) isReusable() bool { return c != nil && c.Err() == nil && len(c.Replies()) == 0 }

// logIn closes c if it fails.
func (c *connection) logIn(ctx context.Context, timeout time.Duration, o Options) (err error) {
	do := func(command ...string) error {
		err := c.exchange(ctx, timeout, [][]string{command})[0].Err
		if Code(err) == "ERR" && strings.HasPrefix(err.Error(), "ERR max number of clients") {
			return errors.New(err.Error()) // it has no Code, because the node has not rejected the caller's command
		}
		return err
	}
	// A node in protected mode sends DENIED unprompted, and closes the connection.
	isRejected := func(err error) bool { return Code(err) != "" && Code(err) != "DENIED" }
	if o.Password != "" {
		err = do("HELLO", "2", "AUTH", cmp.Or(o.User, "default"), o.Password)
	}
	switch { // HELLO may be missing or renamed, and Redis 5 has no users
	case isRejected(err) && o.User == "":
		err = do("AUTH", o.Password)
	case isRejected(err):
		err = do("AUTH", o.User, o.Password)
	}
	if err == nil {
		err = do("CLIENT", "SETNAME", clientName)
		if isRejected(err) { // the name is only informative
			return nil
		}
	}
	if err != nil {
		c.Close()
	}
	return err
}

// exchange returns an answer for each command. A missing reply closes the connection, because it may still arrive.
//
// It observes the deadline of ctx, but a canceled ctx only stops further batches: a caller that is
// interrupted must learn whether its change was made before it rolls back.
func (c *connection) exchange(ctx context.Context, timeout time.Duration, commands [][]string) []Answer {
	answers := make([]Answer, 0, len(commands))
	for part := range slices.Chunk(commands, batch) {
		err := ctx.Err()
		if err == nil {
			answers, err = c.appendAnswers(answers, part, deadlineWithin(ctx, timeout))
		}
		if err != nil {
			c.Close()
			awaitExpiry(ctx)
			return append(answers, failed(len(commands)-len(answers), err)...)
		}
	}
	return answers
}

func (c *connection) appendAnswers(answers []Answer, commands [][]string, deadline time.Time) ([]Answer, error) {
	err := c.send(deadline, commands...)
	if err != nil {
		return answers, err
	}
	timeout := time.After(time.Until(deadline))
	for range commands {
		v, err := c.receive(timeout)
		switch {
		case err == nil:
			answers = append(answers, Answer{Value: plainValue(v)})
		case v.Kind == resp.Error:
			answers = append(answers, Answer{Err: err})
		default:
			return answers, err
		}
	}
	return answers, nil
}

// send reports only a timeout. After any other failure, receive has the better reason: the node's
// last reply, or its TLS alert.
func (c *connection) send(deadline time.Time, commands ...[]string) error {
	_ = c.socket.SetWriteDeadline(deadline) // it fails only on a closed connection
	err := c.Send(commands...)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return err
	}
	return nil
}

func (c *connection) receive(timeout <-chan time.Time) (resp.Value, error) {
	select {
	case v, isOpen := <-c.Replies():
		if !isOpen {
			return v, c.Err()
		}
		return respio.Check(v)
	case <-timeout:
		return resp.Value{}, os.ErrDeadlineExceeded
	}
}

func deadlineWithin(ctx context.Context, timeout time.Duration) time.Time {
	own := time.Now().Add(timeout)
	deadline, hasDeadline := ctx.Deadline()
	if hasDeadline && deadline.Before(own) {
		return deadline
	}
	return own
}

// awaitExpiry waits until ctx has ended, if its deadline has passed. A socket can notice that
// deadline before the context does, and the caller would then blame the node for its own timeout.
func awaitExpiry(ctx context.Context) {
	deadline, hasDeadline := ctx.Deadline()
	if hasDeadline && !time.Now().Before(deadline) {
		<-ctx.Done()
	}
}

// plainValue converts a RESP2 value to the types of Answer.Value.
func plainValue(v resp.Value) any {
	switch v.Kind {
	case resp.Null, resp.NullArray:
		return nil
	case resp.Integer:
		return v.Int
	case resp.Error:
		return respio.Error(v.Str)
	case resp.Array:
		list := make([]any, len(v.Elems))
		for i, elem := range v.Elems {
			list[i] = plainValue(elem)
		}
		return list
	}
	return v.Str
}
