package serverd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"gosentinel/internal/sys/respio"
	"gosentinel/internal/wire/resp"
)

// controlConnection is the supervisor's connection to its server. A server at maxclients accepts no
// new one, so it outlives the timeout of a command, and is replaced as soon as the server closes it.
// Any goroutine may use it.
//
// Rule: M-72.
type controlConnection struct {
	socket, password string

	busy    chan struct{} // holds a value while a goroutine uses current
	current *session      // or nil
}

// session is one authenticated connection.
type session struct{ *respio.Conn }

var errClosed = errors.New("the server has closed the connection")

// do runs a command, which must be safe to repeat. If ctx ends first, the server may still execute it.
func (c *controlConnection) do(ctx context.Context, words ...string) (resp.Value, error) {
	if ctx.Err() != nil {
		return resp.Value{}, ctx.Err()
	}
	select {
	case c.busy <- struct{}{}:
	case <-ctx.Done():
		return resp.Value{}, fmt.Errorf("the server has not replied to an earlier command: %w", ctx.Err())
	}
	var value resp.Value
	done := make(chan error, 1)
	go func() {
		var err error
		value, err = c.exchange(words)
		<-c.busy
		done <- err
	}()
	select {
	case err := <-done:
		return value, err
	case <-ctx.Done():
		return resp.Value{}, fmt.Errorf("the server has not replied: %w", ctx.Err())
	}
}

func (c *controlConnection) exchange(words []string) (resp.Value, error) {
	err := c.connect()
	if err != nil {
		return resp.Value{}, err
	}
	c.current.send(words...)
	if words[0] == "SHUTDOWN" {
		return c.current.receive() // the server serves other clients while this waits for its replicas
	}
	// A connection that the server has closed can appear open for as long as a forked child holds it.
	// The only sign is that the server replies on a newer connection first.
	for wait := fastPoll; ; wait = min(2*wait, serverReplyTimeout) {
		select {
		case value, isOpen := <-c.current.Replies():
			return replyOrError(value, isOpen)
		case <-time.After(wait):
		}
		newer, err := c.dial()
		if err != nil {
			continue
		}
		if len(c.current.Replies()) > 0 {
			newer.Close() // the server was only slow
			continue
		}
		c.current.Close()
		c.adopt(newer)
		c.current.send(words...)
	}
}

// connect does nothing if the connection is open.
func (c *controlConnection) connect() error {
	if c.current != nil && c.current.Err() == nil {
		return nil
	}
	s, err := c.dial()
	if err != nil {
		return err
	}
	c.adopt(s)
	return nil
}

// adopt reconnects when s ends. A role change disconnects all clients, which then compete for the free slots.
func (c *controlConnection) adopt(s *session) {
	c.current = s
	go func() {
		<-s.Ended()
		c.busy <- struct{}{}
		_ = c.connect() // the next command tries again
		<-c.busy
	}()
}

func (c *controlConnection) dial() (*session, error) {
	conn, err := net.Dial("unix", c.socket)
	if err != nil {
		return nil, err
	}
	s := &session{respio.NewConn(conn, resp.ReplyLimits())}
	s.send("AUTH", localUser, c.password)
	_, refusal := s.receive()
	if refusal == nil {
		return s, nil
	}
	s.send("HELLO", "2", "AUTH", localUser, c.password) // AUTH may be renamed
	_, err = s.receive()
	if err != nil {
		s.Close()
		// The error is not wrapped, because the server has not rejected the caller's command.
		return nil, errors.New("cannot log in to the server: " + withoutArguments(refusal))
	}
	return s, nil
}

func (s *session) send(words ...string) {
	_ = s.Send(words) // receive reports a closed connection
}

func (s *session) receive() (resp.Value, error) {
	value, isOpen := <-s.Replies()
	return replyOrError(value, isOpen)
}

func replyOrError(value resp.Value, isOpen bool) (resp.Value, error) {
	if !isOpen {
		return resp.Value{}, errClosed
	}
	return respio.Check(value)
}
