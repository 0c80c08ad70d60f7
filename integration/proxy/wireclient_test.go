package proxy

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/wire/resp"
)

// replyPatience is shorter than the proxy's hold time in these tests, so that a request that the
// proxy holds by mistake fails the test.
const replyPatience = 30 * time.Second

// wireClient is a client that can send arbitrary bytes. It returns replies as text: "OK", "1",
// "nil", "[a b]" or "-ERR ...". A command is split at spaces; further arguments are sent as they are.
type wireClient struct {
	t    *testing.T
	conn *net.TCPConn
	in   []byte
}

func dialWire(t *testing.T, addr string) *wireClient {
	t.Helper()
	conn, err := net.DialTimeout("tcp", addr, replyPatience)
	require.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	return &wireClient{t: t, conn: conn.(*net.TCPConn)}
}

func encodeCommand(command string, args ...string) []byte {
	return resp.AppendCommand(nil, append(strings.Fields(command), args...)...)
}

func (c *wireClient) write(raw []byte) error {
	c.conn.SetWriteDeadline(time.Now().Add(replyPatience))
	_, err := c.conn.Write(raw)
	return err
}

func (c *wireClient) send(command string, args ...string) {
	c.t.Helper()
	require.NoError(c.t, c.write(encodeCommand(command, args...)), command)
}

func (c *wireClient) readValue() (resp.Value, error) {
	const limit = 1 << 30
	for {
		v, n, err := resp.Decode(c.in, resp.Limits{Depth: 16, Elems: limit, Bulk: limit, Total: limit})
		if !errors.Is(err, resp.ErrShort) {
			c.in = c.in[n:]
			return v, err
		}
		c.in = slices.Grow(c.in, max(4096, len(c.in)))
		c.conn.SetReadDeadline(time.Now().Add(replyPatience))
		if n, err = c.conn.Read(c.in[len(c.in):cap(c.in)]); err != nil {
			return v, err
		}
		c.in = c.in[:len(c.in)+n]
	}
}

func renderReply(v resp.Value) string {
	switch v.Kind {
	case resp.Null, resp.NullArray:
		return "nil"
	case resp.Error:
		return "-" + v.Str
	case resp.Integer:
		return strconv.FormatInt(v.Int, 10)
	case resp.Array, resp.Map, resp.Set, resp.Push:
		var elems []string
		for _, e := range v.Elems {
			elems = append(elems, renderReply(e))
		}
		return "[" + strings.Join(elems, " ") + "]"
	}
	return v.Str
}

func (c *wireClient) read() string {
	c.t.Helper()
	v, err := c.readValue()
	require.NoError(c.t, err)
	return renderReply(v)
}

// connectionClosed stands for the reply of a connection that the proxy has closed.
const connectionClosed = "(closed)"

func (c *wireClient) readOrClosed() string {
	c.t.Helper()
	v, err := c.readValue()
	if _, network := errors.AsType[net.Error](err); errors.Is(err, io.EOF) || network && !errors.Is(err, os.ErrDeadlineExceeded) {
		return connectionClosed
	}
	require.NoError(c.t, err)
	return renderReply(v)
}

// try is do for a client that the proxy may close.
func (c *wireClient) try(command string, args ...string) string {
	c.t.Helper()
	require.NotErrorIs(c.t, c.write(encodeCommand(command, args...)), os.ErrDeadlineExceeded)
	return c.readOrClosed()
}

func (c *wireClient) do(command string, args ...string) string {
	c.t.Helper()
	c.send(command, args...)
	return c.read()
}

func (c *wireClient) expect(want, command string, args ...string) {
	c.t.Helper()
	require.Equal(c.t, want, c.do(command, args...), command)
}

func (c *wireClient) expectError(prefix, command string, args ...string) {
	c.t.Helper()
	require.Regexp(c.t, "^-"+prefix, c.do(command, args...), command)
}

// expectNext checks the next replies or messages.
func (c *wireClient) expectNext(want ...string) {
	c.t.Helper()
	for _, w := range want {
		require.Equal(c.t, w, c.read())
	}
}

// eventually repeats a command until it has the wanted reply.
func (c *wireClient) eventually(want, command string, args ...string) {
	c.t.Helper()
	fixture.Until(c.t, replyPatience, func() error {
		if got := c.do(command, args...); got != want {
			return fmt.Errorf("%s returns %s, want %s", command, got, want)
		}
		return nil
	})
}

// sendAll sends commands in one write.
func (c *wireClient) sendAll(commands ...string) {
	c.t.Helper()
	var raw []byte
	for _, command := range commands {
		raw = append(raw, encodeCommand(command)...)
	}
	require.NoError(c.t, c.write(raw))
}

// pipeline sends commands in one write and returns their replies, separated by commas.
func (c *wireClient) pipeline(commands ...string) string {
	c.t.Helper()
	c.sendAll(commands...)
	replies := make([]string, len(commands))
	for i := range replies {
		replies[i] = c.read()
	}
	return strings.Join(replies, ", ")
}

// stepwise is pipeline with a round trip for each command.
func (c *wireClient) stepwise(commands ...string) string {
	c.t.Helper()
	var replies []string
	for _, command := range commands {
		replies = append(replies, c.do(command))
	}
	return strings.Join(replies, ", ")
}

// expectClosed discards input until the proxy closes the connection.
func (c *wireClient) expectClosed() {
	c.t.Helper()
	c.conn.SetReadDeadline(time.Now().Add(replyPatience))
	_, err := io.Copy(io.Discard, c.conn)
	require.NotErrorIs(c.t, err, os.ErrDeadlineExceeded, "the connection is still open")
}

// shrinkBuffers keeps the kernel from hiding that one side is not reading.
func (c *wireClient) shrinkBuffers() *wireClient {
	c.t.Helper()
	require.NoError(c.t, errors.Join(c.conn.SetReadBuffer(256<<10), c.conn.SetWriteBuffer(256<<10)))
	return c
}

// startBystander runs a client that writes and reads a counter until the test ends, and fails the
// test on any error, wrong value or disconnect. The result waits until it has made more progress.
func startBystander(t *testing.T, d *deployment) (progresses func()) {
	c, key := d.connect(t), "{b}bystander:"+t.Name()
	var rounds atomic.Int64
	var stop atomic.Bool
	done := make(chan struct{})
	round := func(want string) error {
		for _, command := range []string{"INCR", "GET"} {
			err := c.write(encodeCommand(command, key))
			if v, readErr := c.readValue(); err != nil || readErr != nil || renderReply(v) != want {
				return fmt.Errorf("%s returns %s, want %s (%v)", command, renderReply(v), want, errors.Join(err, readErr))
			}
		}
		return nil
	}
	go func() {
		defer close(done)
		pace := time.NewTicker(time.Millisecond)
		defer pace.Stop()
		for ; !stop.Load(); <-pace.C {
			if err := round(strconv.FormatInt(rounds.Load()+1, 10)); err != nil {
				t.Errorf("bystander: %v", err)
				return
			}
			rounds.Add(1)
		}
	}()
	t.Cleanup(func() {
		stop.Store(true)
		<-done
	})
	progresses = func() {
		t.Helper()
		target := rounds.Load() + 10
		fixture.Until(t, patience, func() error {
			if rounds.Load() < target && !t.Failed() {
				return errors.New("the bystander is stalled")
			}
			return nil
		})
	}
	progresses()
	return progresses
}

// faultCase is a subtest that shares its deployment with others.
type faultCase struct {
	name string
	run  func(*testing.T, *deployment)
}

func runCases(cases ...faultCase) func(*testing.T, *deployment) {
	return func(t *testing.T, d *deployment) {
		for _, c := range cases {
			t.Run(c.name, func(t *testing.T) { c.run(t, d) })
		}
	}
}
