package survey

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"gosentinel/internal/sys/redial"
	"gosentinel/internal/sys/respio"
	"gosentinel/internal/sys/tlsconf"
)

// Limits of a survey.
const (
	// MaxConnections are open at most at a time; those of Listen come on top.
	MaxConnections = 32
	patience       = time.Second // for one command, and for a connection
	// batch is how many commands are sent before their replies are read: what
	// they are answered must fit into the buffers of both sides.
	batch = 64
)

// clientName is what CLIENT LIST shows of us.
const clientName = "gosentinel-cli"

// Options are how nodes are reached. The zero value asks without a password and
// without TLS.
type Options struct {
	User     string // "" = default
	Password string
	TLS      *tls.Config // nil = none. A server name in it is asked of each node
	// Certificates is the memory that TLS consults, or nil.
	Certificates *tlsconf.AddressMemory
	// Dial connects to an address, TLS included; nil = by TCP, or to a unix socket.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Redial, if not nil, replaces the default for TCP, and keeps host names usable during a DNS outage.
	Redial *redial.Dialer

	replyTimeout time.Duration // 0 = patience
}

// Asker asks nodes. An address is host:port, or the path of a unix socket, which
// begins with a slash. Any goroutine may call it; Close ends its connections.
type Asker struct {
	options Options
	turns   chan struct{} // one for each node that is being asked

	mu    sync.Mutex
	lines map[string]*line // by address, MaxConnections at most
}

// line is the connection to one node.
type line struct {
	turn chan struct{} // holds a value while a goroutine uses conn
	conn *connection   // or nil; a write also needs Asker.mu
	// unreachable is why a slow attempt to connect has failed, until a later one has another outcome.
	unreachable atomic.Pointer[error]
	// lifetime ends when the line is closed.
	lifetime context.Context
	end      context.CancelFunc

	users  int
	usedAt time.Time
}

// close needs Asker.mu.
func (l *line) close() {
	l.end()
	if l.conn != nil {
		l.conn.Close()
	}
}

// New makes an Asker; it connects when it is asked to ask.
func New(o Options) *Asker {
	return &Asker{options: o, turns: make(chan struct{}, MaxConnections), lines: map[string]*line{}}
}

// Close ends all connections.
func (a *Asker) Close() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for address, l := range a.lines {
		l.close()
		delete(a.lines, address)
	}
}

// Answer is what a node said to one command: Value is a string, an int64, nil or
// a []any of these.
type Answer struct {
	Value any
	Err   error // an error reply (see Code), or why there was no reply
}

// Text is the value if it is a string, else "".
func (a Answer) Text() string {
	s, _ := a.Value.(string)
	return s
}

// Ask sends one command and gives its reply. The error names the address.
func (a *Asker) Ask(ctx context.Context, address string, command ...string) (any, error) {
	answer := a.AskAll(ctx, address, [][]string{command})[0]
	return answer.Value, answer.Err
}

// AskAll sends commands on one connection, and gives their answers in that order.
// Behind a connection that fails all answers are that failure.
func (a *Asker) AskAll(ctx context.Context, address string, commands [][]string) []Answer {
	return a.askAll(ctx, address, commands, 0)
}

// askAll uses the Asker's own reply timeout if timeout is 0. Otherwise, canceling ctx also ends the wait for a reply.
func (a *Asker) askAll(ctx context.Context, address string, commands [][]string, timeout time.Duration) []Answer {
	select {
	case a.turns <- struct{}{}:
	case <-ctx.Done():
		return withAddress(address, failed(len(commands), ctx.Err()))
	}
	defer func() { <-a.turns }()
	l := a.take(address)
	defer a.release(l)
	return a.nameMismatch(ctx, address, withAddress(address, a.converse(ctx, l, address, commands, timeout)))
}

// converse waits for the line's other users, and reconnects if necessary.
func (a *Asker) converse(ctx context.Context, l *line, address string, commands [][]string, timeout time.Duration) []Answer {
	if ctx.Err() != nil || len(commands) == 0 {
		return failed(len(commands), ctx.Err())
	}
	select {
	case l.turn <- struct{}{}:
	case <-ctx.Done():
		return failed(len(commands), ctx.Err())
	}
	defer func() { <-l.turn }()
	isNew := !l.conn.isReusable()
	if isNew {
		err := a.reconnect(ctx, l, address)
		if err != nil {
			return failed(len(commands), err)
		}
	}
	if timeout > 0 {
		defer context.AfterFunc(ctx, l.conn.Close)()
	}
	timeout = cmp.Or(timeout, a.replyTimeout())
	if isNew {
		err := l.conn.logIn(ctx, timeout, a.options)
		if err != nil {
			return failed(len(commands), err)
		}
	}
	return l.conn.exchange(ctx, timeout, commands)
}

// reconnect lets an unreachable node delay only the first query, not each one of a series.
func (a *Asker) reconnect(ctx context.Context, l *line, address string) error {
	if l.conn != nil {
		l.conn.Close()
	}
	if err := l.unreachable.Load(); err != nil {
		return *err
	}
	started := time.Now()
	socket, err := a.dial(ctx, address)
	if err != nil {
		if ctx.Err() == nil && time.Since(started) >= patience {
			l.unreachable.Store(&err)
			go a.probe(l, address)
		}
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if l.lifetime.Err() != nil {
		_ = socket.Close()
		return net.ErrClosed
	}
	l.conn = newConnection(socket)
	return nil
}

// probe dials until an attempt succeeds or fails quickly, or the line is closed.
func (a *Asker) probe(l *line, address string) {
	defer l.unreachable.Store(nil)
	for l.lifetime.Err() == nil {
		started := time.Now()
		socket, err := a.dial(l.lifetime, address)
		if err == nil {
			_ = socket.Close()
		}
		if err == nil || time.Since(started) < patience {
			return
		}
	}
}

// take gives the line to an address; the caller has a turn, so if there is no
// room for another line one of them is idle.
func (a *Asker) take(address string) *line {
	a.mu.Lock()
	defer a.mu.Unlock()
	l := a.lines[address]
	if l == nil {
		if len(a.lines) >= MaxConnections {
			a.dropIdle()
		}
		l = &line{turn: make(chan struct{}, 1)}
		l.lifetime, l.end = context.WithCancel(context.Background())
		a.lines[address] = l
	}
	l.users++
	return l
}

func (a *Asker) release(l *line) {
	a.mu.Lock()
	defer a.mu.Unlock()
	l.users--
	l.usedAt = time.Now()
}

// dropIdle ends the line that was not used for longest.
func (a *Asker) dropIdle() {
	oldest := ""
	for address, l := range a.lines {
		if l.users == 0 && (oldest == "" || l.usedAt.Before(a.lines[oldest].usedAt)) {
			oldest = address
		}
	}
	if oldest != "" {
		a.lines[oldest].close()
		delete(a.lines, oldest)
	}
}

func failed(n int, why error) []Answer {
	answers := make([]Answer, n)
	for i := range answers {
		answers[i].Err = why
	}
	return answers
}

// withAddress puts the address before each error.
func withAddress(address string, answers []Answer) []Answer {
	for i, answer := range answers {
		if answer.Err != nil {
			answers[i].Err = errorAt(address, answer.Err)
		}
	}
	return answers
}

// errorAt names the address once, although an error of the network has it too.
func errorAt(address string, err error) error {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		err = opCause{op}
	}
	return fmt.Errorf("%s: %w", address, err)
}

// Code returns the first word of an error reply, such as NOAUTH, NOPERM, NOQUORUM or ERR. It returns
// "" for an error that is no reply, such as a failed connection.
func Code(err error) string { return respio.Code(err) }

// Reason is the text of an error without the address that Ask puts before it.
func Reason(err error) string {
	if inner := errors.Unwrap(err); inner != nil {
		return inner.Error()
	}
	return err.Error()
}
