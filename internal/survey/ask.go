package survey

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"

	"gosentinel/internal/sys/redial"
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
	// Embedding the client would make each importing package compile wrappers for its 780 methods.
	client *redis.Client
	users  int
	usedAt time.Time
}

// New makes an Asker; it connects when it is asked to ask.
func New(o Options) *Asker {
	silence()
	return &Asker{options: o, turns: make(chan struct{}, MaxConnections), lines: map[string]*line{}}
}

// Close ends all connections.
func (a *Asker) Close() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for address, l := range a.lines {
		_ = l.client.Close()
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

// askAll uses the Asker's own reply timeout if timeout is 0.
func (a *Asker) askAll(ctx context.Context, address string, commands [][]string, timeout time.Duration) []Answer {
	select {
	case a.turns <- struct{}{}:
	case <-ctx.Done():
		return failed(commands, address, ctx.Err())
	}
	defer func() { <-a.turns }()
	l := a.take(address)
	defer a.release(l)
	client := l.client
	if timeout > 0 {
		client = client.WithTimeout(timeout) // it shares the connection
		// A canceled context does not end a read.
		defer context.AfterFunc(ctx, a.Close)()
	}
	return a.nameMismatch(ctx, address, converse(ctx, client, address, commands))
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
		l = &line{client: a.connect(address)}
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
		_ = a.lines[oldest].client.Close()
		delete(a.lines, oldest)
	}
}

// connect makes a client of one connection, which dials when it is used.
func (a *Asker) connect(address string) *redis.Client { return redis.NewClient(a.reach(address)) }

// reach says how a node is connected to.
func (a *Asker) reach(address string) *redis.Options {
	network := "tcp"
	if strings.HasPrefix(address, "/") {
		network = "unix"
	}
	dial := a.options.Dial
	if a.options.Redial != nil && network == "tcp" {
		dial = func(ctx context.Context, _, address string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, a.dialTimeout())
			defer cancel()
			return a.options.Redial.Dial(ctx, address, a.options.TLS)
		}
	}
	return &redis.Options{
		Network: network, Addr: address, OnConnect: setName, Protocol: 2,
		Dialer: dial, Username: a.options.User, Password: a.options.Password, TLSConfig: tlsconf.ForAddress(a.options.TLS, address),
		PoolSize: 1, PipelinePoolSize: -1, PoolTimeout: time.Minute,
		DialTimeout: a.dialTimeout(), ReadTimeout: cmp.Or(a.options.replyTimeout, patience), WriteTimeout: patience, ContextTimeoutEnabled: true,
		MaxRetries: -1, DialerRetries: 1, DisableIdentity: true,
		MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
	}
}

// setName labels a new connection. The label is only informative, so the connection
// is still used if the ACL denies CLIENT SETNAME or the command is renamed.
func setName(ctx context.Context, c *redis.Conn) error {
	if err := c.ClientSetName(ctx, clientName).Err(); Code(err) == "" {
		return err
	}
	return nil
}

func converse(ctx context.Context, c *redis.Client, address string, commands [][]string) []Answer {
	answers := make([]Answer, 0, len(commands))
	for len(commands) > 0 {
		now := commands[:min(batch, len(commands))]
		p := c.Pipeline()
		sent := make([]*redis.Cmd, len(now))
		for i, command := range now {
			words := make([]any, len(command))
			for j, w := range command {
				words[j] = w
			}
			sent[i] = p.Do(ctx, words...)
		}
		_, refused := p.Exec(ctx)
		if slices.ContainsFunc(sent, func(c *redis.Cmd) bool { return c.Err() != nil }) {
			refused = nil // each command has its own error; else the connection was not opened
		}
		for _, cmd := range sent {
			value, err := cmd.Result()
			err = cmp.Or(err, refused)
			if errors.Is(err, redis.Nil) {
				err = nil
			}
			if err != nil {
				err = fmt.Errorf("%s: %w", address, plain(err))
			}
			answers = append(answers, Answer{value, err})
		}
		commands = commands[len(now):]
		if last := answers[len(answers)-1].Err; last != nil && Code(last) == "" {
			awaitExpiry(ctx)
			return append(answers, failed(commands, address, errors.Unwrap(last))...)
		}
	}
	return answers
}

// awaitExpiry waits until ctx has ended, if its deadline has passed. A socket can notice that
// deadline before the context does, and the caller would then blame the node for its own timeout.
func awaitExpiry(ctx context.Context) {
	deadline, hasDeadline := ctx.Deadline()
	if hasDeadline && !time.Now().Before(deadline) {
		<-ctx.Done()
	}
}

func failed(commands [][]string, address string, why error) []Answer {
	answers := make([]Answer, len(commands))
	for i := range answers {
		answers[i].Err = fmt.Errorf("%s: %w", address, why)
	}
	return answers
}

// Code returns the first word of an error reply, such as NOAUTH, NOPERM, NOQUORUM or ERR. It returns
// "" for an error that is no reply, such as a failed connection.
func Code(err error) string {
	var reply redis.Error
	if !errors.As(err, &reply) || errors.Is(err, redis.Nil) {
		return ""
	}
	word, _, _ := strings.Cut(reply.Error(), " ")
	return word
}

// Reason is the text of an error without the address that Ask puts before it.
func Reason(err error) string {
	if inner := errors.Unwrap(err); inner != nil {
		return inner.Error()
	}
	return err.Error()
}
