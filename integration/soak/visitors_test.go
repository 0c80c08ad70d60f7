package soak

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/resp"
)

// answerPatience is how long an answer may take, longer than any `hold`.
const answerPatience = time.Minute

// lie is something that a client must never see, whatever happens to the servers.
type lie string

func (l lie) Error() string { return string(l) }

// refusals begin the errors that say that nothing was executed.
var refusals = []string{"READONLY ", "LOADING ", "MASTERDOWN ", "UNBLOCKED ", "EXECABORT ", "ERR max number of clients reached"}

// visitor is one client of the proxies. When its connection is closed it comes again.
type visitor struct {
	*testbed.Client
	g       *visitors
	name    string
	rand    *rand.Rand
	calls   int      // connections that it has made
	sent    int64    // the number of its last token
	owed    []string // tokens without an answer
	heard   int64    // on this connection, from its partner
	taken   again    // the last element that it has taken
	partner *visitor // the visitor whose action it waits for, or nil

	turns, refusals atomic.Int64
}

// visitors are clients of all kinds.
type visitors struct {
	j      *journal
	doors  []*door
	all    []*visitor
	idle   []*lodger
	over   [2]ending  // first of those that wait for others
	failed chan error // the first one is kept
	cuts   struct {
		sync.Mutex
		who []string
	}
}

// ending is how some of the clients are told to go.
type ending struct {
	now  atomic.Bool
	gone sync.WaitGroup
}

// lodger is a client that asks for nothing until the end.
type lodger struct {
	*testbed.Client
	d    *door
	life int // of the proxy
}

// lost are those who have lost a connection, the latest last.
func (g *visitors) lost() []string {
	g.cuts.Lock()
	defer g.cuts.Unlock()
	return slices.Clone(g.cuts.who)
}

func (g *visitors) fail(err error) {
	select {
	case g.failed <- err:
	default:
	}
}

// add has a client do the same thing again and again, with a pause between.
func (g *visitors) add(kind string, pace time.Duration, partner *visitor, do func(*visitor) error) *visitor {
	v := &visitor{g: g, name: kind + "-" + strconv.Itoa(len(g.all)), partner: partner, rand: rand.New(rand.NewPCG(*seed, uint64(len(g.all))))}
	g.all = append(g.all, v)
	over := &g.over[1]
	if partner != nil {
		over = &g.over[0]
	}
	over.gone.Go(func() {
		defer v.leave()
		for !over.now.Load() {
			if err := v.turn(do); err != nil {
				g.fail(fmt.Errorf("%s: %w", v.name, err))
				return
			}
			<-time.After(pace/2 + time.Duration(v.rand.Int64N(int64(pace))))
		}
	})
	return v
}

// end has all clients go.
func (g *visitors) end() {
	for k := range g.over {
		g.over[k].now.Store(true)
		g.over[k].gone.Wait()
	}
}

func (v *visitor) leave() {
	if v.Client != nil {
		v.Close()
	}
	v.Client, v.owed, v.heard = nil, nil, 0
}

// turn gives an error if the client has seen what must not be.
func (v *visitor) turn(do func(*visitor) error) error {
	if v.Client == nil {
		v.calls++
		c, err := testbed.DialTimeout(v.g.doors[v.rand.IntN(len(v.g.doors))].addr, "", time.Second)
		if err != nil {
			return nil // that proxy is being restarted
		}
		c.Timeout = answerPatience
		v.Client = c
	}
	err := do(v)
	if err == nil {
		v.turns.Add(1)
		return nil
	}
	if l, ok := errors.AsType[lie](err); ok {
		return l
	}
	if refused, ok := errors.AsType[testbed.ReplyError](err); ok {
		return v.refused(refused)
	}
	if errors.Is(err, os.ErrDeadlineExceeded) && v.partner == nil {
		return lie("no answer within " + answerPatience.String())
	}
	v.g.cuts.Lock()
	v.g.cuts.who = append(v.g.cuts.who, v.name)
	v.g.cuts.Unlock()
	v.leave()
	return nil
}

// call makes another connection, beside the one that a client has.
func (v *visitor) call() (*net.TCPConn, error) {
	v.calls++
	conn, err := net.DialTimeout("tcp", v.g.doors[v.rand.IntN(len(v.g.doors))].addr, time.Second)
	if err != nil {
		return nil, err
	}
	return conn.(*net.TCPConn), conn.SetDeadline(time.Now().Add(answerPatience))
}

// refused handles an error for the first token with a pending reply, which must not have been
// executed. The other tokens are dropped with the connection.
func (v *visitor) refused(err testbed.ReplyError) error {
	for _, text := range refusals {
		if strings.HasPrefix(string(err), text) {
			if len(v.owed) > 0 {
				v.g.j.refuse(v.owed[0], string(err))
			}
			v.refusals.Add(1)
			v.leave()
			return nil
		}
	}
	return lie("the error " + string(err))
}

// token returns the next token, with more appended. A client that has lost a connection does not know
// when the commands sent on it are executed, so the order is checked per connection.
func (v *visitor) token(more string) string {
	v.sent++
	t := v.name + "." + strconv.Itoa(v.calls) + ":" + strconv.FormatInt(v.sent, 10) + more
	v.owed = append(v.owed, t)
	return t
}

func entry(token string) []string { return []string{"EVAL", enter, "0", token} }

// takes checks a reply against the oldest pending token.
func (v *visitor) takes(r resp.Value) error {
	a, err := ackOf(v.owed[0], r)
	if err == nil {
		v.g.j.done(a)
		v.owed = v.owed[1:]
	}
	return err
}

// enters makes one entry, and looks whether it is spoken to.
func enters(v *visitor) error {
	r, err := v.Do(entry(v.token(""))...)
	if err != nil {
		return err
	}
	if err := v.takes(r); err != nil {
		return err
	}
	return v.echoes(strconv.FormatInt(v.sent, 10))
}

func (v *visitor) echoes(text string) error {
	r, err := v.Do("ECHO", v.name+" "+text)
	if err == nil && r.Str != v.name+" "+text {
		err = lie(fmt.Sprintf("it said %q and hears %q", text, r.Str))
	}
	return err
}

// rushes sends many requests at once, entries and others.
func rushes(v *visitor) error {
	n := 1 + v.rand.IntN(40)
	for k := range n {
		if err := v.Send(entry(v.token(""))...); err != nil {
			return err
		}
		if err := v.Send("ECHO", v.name+strconv.Itoa(k)); err != nil {
			return err
		}
	}
	for k := range n {
		r, err := v.Receive()
		if refused, ok := errors.AsType[testbed.ReplyError](err); ok {
			v.g.j.refuse(v.owed[0], string(refused))
			v.owed = v.owed[1:]
		} else if err != nil {
			return err
		} else if err := v.takes(r); err != nil {
			return err
		}
		if r, err = v.Receive(); err != nil {
			return err
		}
		if r.Str != v.name+strconv.Itoa(k) {
			return lie(fmt.Sprintf("reply %d of %d is %q", k, n, r.Str))
		}
	}
	return nil
}

// transacts makes two entries in one transaction.
func transacts(v *visitor) error {
	if _, err := v.Do("MULTI"); err != nil {
		return err
	}
	for range 2 {
		if r, err := v.Do(entry(v.token(""))...); err != nil {
			return err
		} else if r.Str != "QUEUED" {
			return lie(fmt.Sprintf("in MULTI %v", r))
		}
	}
	r, err := v.Do("EXEC")
	if err != nil {
		return err
	}
	if len(r.Elems) != 2 || r.Elems[1].Kind != resp.Array || r.Elems[1].Elems[0].Int != r.Elems[0].Elems[0].Int+1 {
		return lie(fmt.Sprintf("EXEC gives %v", r))
	}
	return errors.Join(v.takes(r.Elems[0]), v.takes(r.Elems[1]))
}

// adds adds one to a number that others add to as well, under WATCH.
func adds(key string) func(*visitor) error {
	return func(v *visitor) error {
		if _, err := v.Do("WATCH", key); err != nil {
			return err
		}
		r, err := v.Do("GET", key)
		if err != nil {
			return err
		}
		n, _ := strconv.ParseInt(r.Str, 10, 64)
		next := strconv.FormatInt(n+1, 10)
		for _, args := range [][]string{{"MULTI"}, {"SET", key, next}, entry(v.token("@" + key + "=" + next))} {
			if _, err := v.Do(args...); err != nil {
				return err
			}
		}
		r, err = v.Do("EXEC")
		switch {
		case err != nil:
			return err
		case r.Kind == resp.NullArray:
			v.g.j.refuse(v.owed[0], "null")
			v.owed = v.owed[1:]
			return nil
		case len(r.Elems) != 2:
			return lie(fmt.Sprintf("EXEC gives %v", r))
		}
		return v.takes(r.Elems[1])
	}
}

// feeds gives the worker of the same number something to do.
func feeds(v *visitor) error {
	v.sent++
	_, err := v.Do("RPUSH", "jobs:"+v.name, v.name+":"+strconv.FormatInt(v.sent, 10))
	return err
}

// works takes what its partner gives, with a timeout now and then. An element comes again
// only if the master that has given it was lost.
func works(v *visitor) error {
	timeout := []string{"0", "0", "0.05"}[v.rand.IntN(3)]
	key, begun := "jobs:"+v.partner.name, time.Now()
	r, err := v.Do("BLPOP", key, timeout)
	switch {
	case err != nil:
		return err
	case r.Kind == resp.NullArray && timeout != "0":
		return nil
	case len(r.Elems) != 2 || r.Elems[0].Str != key:
		return lie(fmt.Sprintf("BLPOP %s %s gives %v", key, timeout, r))
	}
	n, err := v.numbered(r.Elems[1].Str)
	if err == nil && n <= v.taken.number {
		v.g.j.repeated(again{r.Elems[1].Str, n, v.taken.from, time.Now()})
	}
	v.taken = again{number: n, from: begun}
	return err
}

// numbered reads what the partner has said.
func (v *visitor) numbered(text string) (int64, error) {
	name, number, _ := strings.Cut(text, ":")
	n, err := strconv.ParseInt(number, 10, 64)
	if err != nil || name != v.partner.name {
		return 0, lie(fmt.Sprintf("it gets %q, which is not for it", text))
	}
	return n, nil
}

// tells publishes something.
func tells(v *visitor) error {
	v.sent++
	_, err := v.Do("PUBLISH", "news:"+v.name, v.name+":"+strconv.FormatInt(v.sent, 10))
	return err
}

// listens hears what its partner tells: in order, each once.
func listens(v *visitor) error {
	if v.heard == 0 {
		if _, err := v.Do("SUBSCRIBE", "news:"+v.partner.name); err != nil {
			return err
		}
		v.heard = -1
	}
	r, err := v.Receive()
	if err != nil {
		return err
	}
	if len(r.Elems) != 3 || r.Elems[0].Str != "message" || r.Elems[1].Str != "news:"+v.partner.name {
		return lie(fmt.Sprintf("a subscriber gets %v", r))
	}
	n, err := v.numbered(r.Elems[2].Str)
	if err == nil && n <= v.heard {
		err = lie(fmt.Sprintf("it hears %d behind %d", n, v.heard))
	}
	v.heard = n
	return err
}

// large is a value that no other client writes.
func (v *visitor) large() string {
	v.sent++
	return strings.Repeat(v.name+":"+strconv.FormatInt(v.sent, 10)+" ", 500+v.rand.IntN(20000))
}

// whole looks whether a value is one that the client has written.
func (v *visitor) whole(value string) error {
	unit, _, _ := strings.Cut(value, " ")
	if name, _, _ := strings.Cut(unit, ":"); value != "" && (name != v.name || strings.Count(value, unit+" ")*(len(unit)+1) != len(value)) {
		return lie(fmt.Sprintf("%d bytes of %.50q … are no value of its own", len(value), value))
	}
	return nil
}

// carries writes large values and reads them back.
func carries(v *visitor) error {
	if _, err := v.Do("SET", "large:"+v.name, v.large()); err != nil {
		return err
	}
	r, err := v.Do("GET", "large:"+v.name)
	if err != nil {
		return err
	}
	return v.whole(r.Str)
}

// dawdles asks for much and reads it slowly.
func dawdles(v *visitor) error {
	value := v.large()
	if _, err := v.Do("SET", "large:"+v.name, value); err != nil {
		return err
	}
	conn, err := v.call()
	if err != nil {
		return nil
	}
	defer conn.Close()
	var out []byte
	const times = 10
	for range times {
		out = resp.AppendCommand(out, "GET", "large:"+v.name)
	}
	if _, err := conn.Write(out); err != nil {
		return nil
	}
	_ = conn.CloseWrite()
	var all []byte
	for part := make([]byte, 64<<10); ; {
		n, err := conn.Read(part)
		all = append(all, part[:n]...)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}
		if err != nil {
			break
		}
		<-time.After(time.Millisecond)
	}
	for len(all) > 0 {
		r, n, err := resp.Decode(all, resp.ReplyLimits())
		if errors.Is(err, resp.ErrShort) {
			return nil // it was cut
		}
		if err != nil {
			return lie(fmt.Sprintf("%.50q … is no reply", all))
		}
		if r.Kind == resp.Bulk {
			if err := v.whole(r.Str); err != nil {
				return err
			}
		}
		all = all[n:]
	}
	return nil
}

// vanishes ends its connection in the middle of something. A request of which half was sent
// is not executed.
func vanishes(v *visitor) error {
	defer v.leave()
	switch v.rand.IntN(4) {
	case 0:
		return v.Send(entry(v.token(""))...)
	case 1:
		return v.Send("BLPOP", "nothing", "0")
	case 2:
		return v.Send("MULTI")
	}
	conn, err := v.call()
	if err != nil {
		return nil
	}
	defer conn.Close()
	token := v.token("")
	all := resp.AppendCommand(nil, append(entry(token), strings.Repeat("x", v.rand.IntN(60000)))...)
	v.g.j.refuse(token, "half of it")
	_, _ = conn.Write(all[:len(all)-1-v.rand.IntN(len(all)-1)])
	return nil
}

// ends sends something and ends its side, as `nc` does. What it gets is in order, and of the
// right length unless a connection was lost.
func ends(v *visitor) error {
	conn, err := v.call()
	if err != nil {
		return nil
	}
	defer conn.Close()
	token := v.token("")
	_, _ = conn.Write(resp.AppendCommand(resp.AppendCommand(nil, "ECHO", v.name), entry(token)...))
	_ = conn.CloseWrite()
	all, err := io.ReadAll(conn)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return err
	}
	defer func() { v.owed = nil }()
	echo := string(resp.AppendBulk(nil, v.name))
	rest, ok := strings.CutPrefix(string(all), echo)
	if !ok || rest == "" {
		return nil
	}
	r, _, err := resp.Decode([]byte(rest), resp.ReplyLimits())
	switch {
	case errors.Is(err, resp.ErrShort):
		return nil
	case err == nil && r.Kind == resp.Error:
		return v.refused(testbed.ReplyError(r.Str))
	case err != nil:
		return lie(fmt.Sprintf("%.50q … is no reply", rest))
	}
	return v.takes(r)
}
