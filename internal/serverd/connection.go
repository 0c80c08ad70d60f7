package serverd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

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
type session struct {
	net.Conn
	replies chan resp.Value // closed when the connection ends
	ended   chan struct{}   // likewise
}

// errorReply is an error that the server has sent.
type errorReply string

func (e errorReply) Error() string { return string(e) }

// RedisError lets survey.Code recognize a reply.
func (errorReply) RedisError() {}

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
		case value, isOpen := <-c.current.replies:
			return replyOrError(value, isOpen)
		case <-time.After(wait):
		}
		newer, err := c.dial()
		if err != nil {
			continue
		}
		if len(c.current.replies) > 0 {
			_ = newer.Close() // the server was only slow
			continue
		}
		_ = c.current.Close()
		c.adopt(newer)
		c.current.send(words...)
	}
}

// connect does nothing if the connection is open.
func (c *controlConnection) connect() error {
	if c.current != nil {
		select {
		case <-c.current.ended:
		default:
			return nil
		}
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
		<-s.ended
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
	s := &session{Conn: conn, replies: make(chan resp.Value, 1), ended: make(chan struct{})}
	go s.readReplies()
	s.send("AUTH", localUser, c.password)
	_, refusal := s.receive()
	if refusal == nil {
		return s, nil
	}
	s.send("HELLO", "2", "AUTH", localUser, c.password) // AUTH may be renamed
	_, err = s.receive()
	if err != nil {
		_ = s.Close()
		// The error is not wrapped, because the server has not rejected the caller's command.
		return nil, errors.New("cannot log in to the server: " + withoutArguments(refusal))
	}
	return s, nil
}

func (s *session) send(words ...string) {
	_, _ = s.Write(resp.AppendCommand(nil, words...)) // receive reports a closed connection
}

func (s *session) receive() (resp.Value, error) {
	value, isOpen := <-s.replies
	return replyOrError(value, isOpen)
}

func replyOrError(value resp.Value, isOpen bool) (resp.Value, error) {
	switch {
	case !isOpen:
		return resp.Value{}, errClosed
	case value.Kind == resp.Error:
		return resp.Value{}, errorReply(value.Str)
	}
	return value, nil
}

func (s *session) readReplies() {
	defer close(s.replies)
	defer close(s.ended)
	defer s.Close()
	const infoBytes = 8 << 10 // room for a usual reply to INFO
	chunk := make([]byte, infoBytes)
	var received []byte
	for {
		n, err := s.Read(chunk)
		if err != nil {
			return
		}
		received = append(received, chunk[:n]...)
		value, _, err := resp.Decode(received, resp.ReplyLimits())
		if errors.Is(err, resp.ErrShort) {
			continue
		}
		if err != nil {
			return
		}
		received = nil // only one command is in flight
		s.replies <- value
	}
}
