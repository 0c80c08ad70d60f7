package respio

import (
	"context"
	"net"

	"gosentinel/internal/wire/resp"
)

// Conn reads on a goroutine of its own, so it notices when the server closes it while it is idle, and
// a caller can stop waiting for a reply without losing it.
type Conn struct {
	conn    net.Conn
	replies chan resp.Value
	ended   context.Context
	end     context.CancelCauseFunc
}

// NewConn takes ownership of conn.
func NewConn(conn net.Conn, limits resp.Limits) *Conn {
	c := &Conn{conn: conn, replies: make(chan resp.Value, 1)}
	c.ended, c.end = context.WithCancelCause(context.Background())
	go c.read(NewReader(conn, limits))
	return c
}

func (c *Conn) read(r *Reader) {
	defer close(c.replies)
	defer c.Close()
	for {
		v, err := r.Next()
		if err != nil {
			c.end(err)
			return
		}
		select {
		case c.replies <- v:
		case <-c.ended.Done():
			return
		}
	}
}

// Send writes commands in one piece.
func (c *Conn) Send(commands ...[]string) error {
	var out []byte
	for _, command := range commands {
		out = resp.AppendCommand(out, command...)
	}
	_, err := c.conn.Write(out)
	return err
}

// Replies is closed after the last reply that arrived before the connection ended.
func (c *Conn) Replies() <-chan resp.Value { return c.replies }

// Ended is closed when the connection has ended.
func (c *Conn) Ended() <-chan struct{} { return c.ended.Done() }

// Err returns why the connection has ended, or nil.
func (c *Conn) Err() error { return context.Cause(c.ended) }

// Close ends the connection and its goroutine. Any goroutine may call it.
func (c *Conn) Close() {
	c.end(net.ErrClosed)
	_ = c.conn.Close()
}
