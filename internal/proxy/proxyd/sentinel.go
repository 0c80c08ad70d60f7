package proxyd

import (
	"context"
	"errors"
	"net"
	"slices"
	"strconv"
	"time"

	"gosentinel/internal/sys/respio"
	"gosentinel/internal/wire/resp"
)

const (
	redialFirst  = 100 * time.Millisecond // doubled each time
	redialMost   = time.Second
	writeTimeout = 10 * time.Millisecond // what is sent fits into the socket's buffer, or the other side is gone
	silentMost   = 3 * time.Second       // it is asked each second at least
)

// bell is the channel on which a Sentinel says that it would answer otherwise (P-24).
const bell = "__gosentinel__:lease"

// sentinel is one address where a Sentinel may be. Its goroutine connects and reads; all
// else belongs to the loop.
type sentinel struct {
	voters int // in its last reply to a lease request

	addr     string
	keys     *keys
	dormancy *dormancy
	seed     bool // the settings name it
	end      context.CancelFunc
	conn     net.Conn // nil = it is not connected
	runID    string   // "" = it has not told yet
	name     string   // of the connection
	// twin is the same Sentinel at another address: while that one is connected this one is left alone. nil = there is none.
	twin    *sentinel
	asked   []asked // what it has to answer, the oldest first
	unsent  []byte  // the requests that wait for flush
	refuses bool    // it has answered something with an error, on this connection
	// rejectsLogin says that its last reply to HELLO was WRONGPASS.
	rejectsLogin bool
	// An original promises nothing: it is looked at.
	original bool
	own      string       // where it had the master when it last told
	looks    []resp.Value // its replies to guard.ObserveCommands so far
	listed   time.Time    // when another last told of it
	servers  serverReport
	problems problems
}

// connected reports whether the Sentinel is connected and has identified itself.
func (s *sentinel) connected() bool { return s.conn != nil && s.runID != "" }

// hasPending reports whether a request of a kind has no reply yet.
func (s *sentinel) hasPending(what question) bool {
	return slices.ContainsFunc(s.asked, func(a asked) bool { return a.what == what })
}

// asked is one question; its serial is that of the guard.Request that it comes of.
type asked struct {
	what   question
	serial int64
}

// question is what a Sentinel is asked.
type question uint8

const (
	askNothing question = iota
	askLease
	askLook
	askKind
	askRunID
	askMaster
	askSentinels
	askReplicas
	askHello
	askReport // see reportRefusal
	askBell   // the subscription to bell
	askEvents // the subscription to the events of a Redis Sentinel
)

// heard is what the goroutine of a sentinel tells the loop.
type heard struct {
	from  *sentinel
	conn  net.Conn   // it is connected by this, or has lost it if over
	over  error      // nil = it goes on
	value resp.Value // what it has sent
	read  bool       // value is set
	mute  bool       // the connection is over, and nothing was received on it
}

// run keeps a connection to s until ctx ends.
func (s *sentinel) run(ctx context.Context, tell chan<- heard) {
	var cause diagnosis
	for gap := redialFirst; ; gap = min(2*gap, redialMost) {
		replied := false
		conn, err := s.keys.dialSentinel(ctx, s.addr)
		if err == nil {
			gap = redialFirst
			if !send(ctx, tell, heard{from: s, conn: conn}) {
				conn.Close()
				return
			}
			err = s.read(ctx, conn, tell, &replied)
			conn.Close()
		}
		// A lost connection is not logged: the next attempt shows whether there is a problem, and which.
		mute := !replied && !errors.Is(err, net.ErrClosed)
		if mute {
			err = cause.explain(ctx, s.addr, err, s.keys.now.Load().sentinels != nil)
		} else {
			cause = diagnosis{}
		}
		if !send(ctx, tell, heard{from: s, over: err, mute: mute}) {
			return
		}
		select {
		case <-time.After(gap):
		case <-ctx.Done():
			return
		}
	}
}

// read tells all that comes, until the connection ends.
func (s *sentinel) read(ctx context.Context, conn net.Conn, tell chan<- heard, replied *bool) error {
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	replies := respio.NewReader(silenceLimit{s, conn}, resp.ReplyLimits())
	for {
		v, err := replies.Next()
		if err != nil {
			return err
		}
		*replied = true
		if !send(ctx, tell, heard{from: s, value: v, read: true}) {
			return ctx.Err()
		}
	}
}

// silenceLimit applies the timeout to each read, so that a long reply may take longer.
type silenceLimit struct {
	sentinel *sentinel
	conn     net.Conn
}

func (l silenceLimit) Read(p []byte) (int, error) {
	if err := l.sentinel.extendReadDeadline(l.conn); err != nil {
		return 0, err
	}
	return l.conn.Read(p)
}

func (s *sentinel) extendReadDeadline(conn net.Conn) error {
	return conn.SetReadDeadline(time.Now().Add(silentMost + s.dormancy.slack()))
}

func send(ctx context.Context, to chan<- heard, h heard) bool {
	select {
	case to <- h:
		return true
	case <-ctx.Done():
		return false
	}
}

// ask sends a request that comes of no guard.Request.
func (s *sentinel) ask(what question, args ...string) { s.askAs(asked{what: what}, args...) }

// askAs queues a request, whose answer is known by what.
func (s *sentinel) askAs(what asked, args ...string) {
	if s.conn == nil {
		return
	}
	s.unsent = resp.AppendCommand(s.unsent, args...)
	s.asked = append(s.asked, what)
}

// flush sends the requests of one turn of the loop together, which wakes the Sentinel only once.
func (s *sentinel) flush() {
	if s.conn == nil || len(s.unsent) == 0 {
		return
	}
	_ = s.conn.SetWriteDeadline(time.Now().Add(writeTimeout)) // Write says what is wrong
	if _, err := s.conn.Write(s.unsent); err != nil {
		s.conn.Close() // its goroutine tells the loop
	}
	s.unsent = s.unsent[:0]
}

// greet is what each connection begins with.
func (s *sentinel) greet(set *Settings, name string) {
	hello := []string{"HELLO", "3"}
	if set.Password != "" {
		user := set.User
		if user == "" {
			user = "default"
		}
		hello = append(hello, "AUTH", user, set.Password)
	}
	s.name = name
	s.ask(askHello, append(hello, "SETNAME", name)...)
	s.ask(askKind, "INFO", "server")
	s.ask(askRunID, "SENTINEL", "MYID")
	s.ask(askNothing, "PING")
	s.ask(askBell, "SUBSCRIBE", bell)
}

// confirmsSubscription reports whether a push is the reply to the oldest request. SUBSCRIBE is
// answered by a push if it succeeds, and by an ordinary error otherwise.
func (s *sentinel) confirmsSubscription(push resp.Value) bool {
	return len(s.asked) > 0 && (s.asked[0].what == askBell || s.asked[0].what == askEvents) && len(push.Elems) > 0 && push.Elems[0].Str == "subscribe"
}

// millisOf reads a number of milliseconds; 0 if it is none.
func millisOf(text string) time.Duration {
	n, _ := strconv.Atoi(text)
	return time.Duration(n) * time.Millisecond
}
