package conformance

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

// value is a reply. The suite has its own decoder, which keeps every distinction that the
// protocol makes and shares no fault with the proxy's.
type value struct {
	kind  byte // the type byte; 0 for a reply that was suppressed
	null  bool
	text  string
	elems []value
}

func (v value) failed() bool { return v.kind == '-' }

func (v value) equal(w value) bool {
	return v.kind == w.kind && v.null == w.null && v.text == w.text && slices.EqualFunc(v.elems, w.elems, value.equal)
}

func (v value) String() string {
	switch {
	case v.kind == 0:
		return "(no reply)"
	case v.null:
		return string(v.kind) + "null"
	case strings.IndexByte("*%~>", v.kind) >= 0:
		return string(v.kind) + shorten(fmt.Sprint(v.elems), 600)
	}
	quoted := strconv.Quote(shorten(v.text, 300))
	return string(v.kind) + quoted[1:len(quoted)-1]
}

func shorten(s string, most int) string {
	if len(s) <= most {
		return s
	}
	return fmt.Sprintf("%s...(%d bytes)", s[:most], len(s))
}

func (v value) texts() (all []string) {
	for _, e := range v.elems {
		all = append(all, e.text)
	}
	return all
}

// sorted orders the elements of a reply whose order is unspecified.
func (v value) sorted() value {
	v.elems = slices.SortedFunc(slices.Values(v.elems), func(a, b value) int { return strings.Compare(a.text, b.text) })
	return v
}

var errMalformed = errors.New("malformed reply")

func decode(in *bufio.Reader) (v value, err error) {
	line, err := in.ReadString('\n')
	if err != nil {
		return v, err
	}
	if len(line) < 3 || line[len(line)-2] != '\r' {
		return v, fmt.Errorf("%w: %.80q", errMalformed, line)
	}
	v.kind, line = line[0], line[1:len(line)-2]
	if strings.IndexByte("+-:,#(_", v.kind) >= 0 {
		v.text, v.null = line, v.kind == '_'
		return v, nil
	}
	n, err := strconv.Atoi(line)
	switch {
	case err != nil || n < -1 || n > 1<<26 || strings.IndexByte("$=*%~>", v.kind) < 0:
		return v, fmt.Errorf("%w: %c%.80q", errMalformed, v.kind, line)
	case n == -1:
		v.null = true
	case v.kind == '$' || v.kind == '=':
		text := make([]byte, n+2)
		if _, err = io.ReadFull(in, text); err == nil && string(text[n:]) != "\r\n" {
			err = fmt.Errorf("%w: a string of %d bytes has no line end", errMalformed, n)
		}
		v.text = string(text[:n])
	default:
		if v.kind == '%' {
			n *= 2
		}
		v.elems = make([]value, n)
		for i := 0; i < n && err == nil; i++ {
			v.elems[i], err = decode(in)
		}
	}
	return v, err
}

// link is a connection, with what it has received outside the order of replies.
type link struct {
	conn net.Conn
	in   *bufio.Reader

	messages      map[string][]string        // payloads by type, pattern and channel
	subscriptions map[string]map[string]bool // names by subscribing command
	cached        map[string]bool            // keys that were read and have not been invalidated since
}

func newLink(conn net.Conn) *link {
	return &link{conn: conn, in: bufio.NewReader(conn), messages: map[string][]string{}, cached: map[string]bool{},
		subscriptions: map[string]map[string]bool{"subscribe": {}, "psubscribe": {}, "ssubscribe": {}}}
}

func dial(addr string) (*link, error) {
	conn, err := net.DialTimeout("tcp", addr, *patience)
	if err != nil {
		return nil, err
	}
	return newLink(conn), nil
}

// isClosed distinguishes a closed connection from a hang or a malformed reply.
func isClosed(err error) bool {
	return err != nil && !errors.Is(err, os.ErrDeadlineExceeded) && !errors.Is(err, errMalformed)
}

// send writes all requests before any reply is read, as many libraries do. A split greater than
// 0 divides them into two writes. A write error shows when the replies are read.
func (l *link) send(ops []op, split int) {
	var out []byte
	for _, o := range ops {
		out = o.appendTo(out)
	}
	l.extendDeadline()
	if split %= len(out); split > 0 {
		_, _ = l.conn.Write(out[:split])
	}
	_, _ = l.conn.Write(out[split:])
}

// next reads one value, and records it if it is a message or an invalidation.
func (l *link) next() (v value, isReply bool, err error) {
	if v, err = decode(l.in); err != nil || v.kind != '*' && v.kind != '>' || len(v.elems) < 2 {
		return v, true, err
	}
	words := v.texts()
	switch last := len(words) - 1; words[0] {
	case "message", "pmessage", "smessage":
		source := string(v.kind) + strings.Join(words[:last], " ")
		l.messages[source] = append(l.messages[source], words[last])
	case "invalidate":
		if v.elems[1].null {
			clear(l.cached)
		}
		for _, key := range v.elems[1].texts() {
			delete(l.cached, key)
		}
	default:
		return v, true, nil
	}
	return v, false, nil
}

func (l *link) reply() (value, error) {
	for {
		if v, isReply, err := l.next(); isReply {
			return v, err
		}
	}
}

// receive reads the reply to o.
func (l *link) receive(o op) (value, error) {
	if o.silent {
		return value{}, nil
	}
	v, err := l.reply()
	switch name := strings.ToLower(o.name()); {
	case err != nil || v.failed():
	case strings.HasSuffix(name, "subscribe"):
		return l.confirmations(name, len(o.args)-1, v)
	case name == "reset":
		for _, names := range l.subscriptions {
			clear(names)
		}
	case o.caches:
		l.cached[o.args[1]] = true
	}
	return v, err
}

// confirmations joins the replies to a Pub/Sub command into one value. A server ends all
// subscriptions in no particular order, so their names are sorted.
func (l *link) confirmations(command string, named int, v value) (all value, err error) {
	subscribing := strings.Replace(command, "unsub", "sub", 1)
	names, count := l.subscriptions[subscribing], named
	if named == 0 {
		count = max(1, len(names))
	}
	all.kind = '*'
	for i := range count {
		if i > 0 {
			if v, err = l.reply(); err != nil {
				return all, err
			}
		}
		if all.elems = append(all.elems, v); len(v.elems) != 3 {
			return all, nil
		}
		if names[v.elems[1].text] = true; command != subscribing {
			delete(names, v.elems[1].text)
		}
	}
	if named == 0 {
		var ended value
		for _, e := range all.elems {
			ended.elems = append(ended.elems, e.elems[1])
		}
		for i, name := range ended.sorted().elems {
			all.elems[i].elems[1] = name
		}
	}
	return all, nil
}

// exchange returns the replies that arrive before an error.
func (l *link) exchange(ops ...op) (replies []value, err error) {
	for len(ops) > 0 && err == nil {
		var part []value
		n := safeLength(ops)
		l.send(ops[:n], 0)
		part, err = l.receiveAll(ops[:n])
		replies, ops = append(replies, part...), ops[n:]
	}
	return replies, err
}

// safeLength returns how many requests a server can take as one pipeline. Valkey 9.1 stops responding
// to a client that sends a large request while it is blocked. Redis 8.8 omits the reply to a failed
// login if earlier replies are still unsent. Pipelines to the proxy are not divided.
func safeLength(ops []op) int {
	for i, o := range ops {
		if i > 0 && (ops[i-1].mayYield || o.name() == "AUTH" || o.name() == "HELLO") {
			return i
		}
	}
	return len(ops)
}

// receiveAll counts a suppressed reply only if a later one proves that its request was served.
func (l *link) receiveAll(ops []op) (replies []value, err error) {
	proven := 0
	for i, o := range ops {
		v, err := l.receive(o)
		if err != nil {
			return replies[:proven], err
		}
		if replies = append(replies, v); !o.silent {
			proven = i + 1
		}
	}
	return replies, nil
}

// op is a request, and how to judge its reply.
type op struct {
	args []string
	raw  string // sent instead of args: an inline request or a protocol error

	silent   bool // CLIENT REPLY suppresses the reply
	closes   bool // the server closes the connection after the reply
	caches   bool // a tracking client caches the reply under args[1]
	mayYield bool // it blocks with a timeout, so a switchover may end it early

	// differs is the documented way in which the reply may differ from the reference's.
	differs *difference
	// instead is sent to the reference in its place, if it is not nil.
	instead []string
	// parts are the commands into which a cluster proxy splits it.
	parts []op
}

func cmd(args ...string) op { return op{args: args} }

// words builds a request whose arguments contain no spaces.
func words(format string, a ...any) op { return cmd(strings.Fields(fmt.Sprintf(format, a...))...) }

func (o op) but(d *difference) op {
	o.differs = d
	return o
}

func (o op) name() string { return strings.ToUpper(o.args[0]) }

func (o op) String() string {
	if o.raw != "" {
		return strconv.Quote(shorten(o.raw, 200))
	}
	short := make([]string, len(o.args))
	for i, arg := range o.args {
		if short[i] = shorten(arg, 80); arg == "" || strings.ContainsAny(short[i], " \r\n\x00") {
			short[i] = strconv.Quote(short[i])
		}
	}
	return shorten(strings.Join(short, " "), 400)
}

func (o op) appendTo(out []byte) []byte {
	if o.raw != "" {
		return append(out, o.raw...)
	}
	out = fmt.Appendf(out, "*%d\r\n", len(o.args))
	for _, arg := range o.args {
		out = fmt.Appendf(out, "$%d\r\n%s\r\n", len(arg), arg)
	}
	return out
}

// tag returns the hash tag of the request's first key, or "".
func (o op) tag() string {
	for _, arg := range o.args {
		if tag := tagOf(arg); tag != "" {
			return tag
		}
	}
	return ""
}

func tagOf(key string) string {
	if k := strings.Index(key, ":{"); k >= 0 && k+4 <= len(key) {
		return key[k+1 : k+4]
	}
	return ""
}

func (l *link) extendDeadline() { _ = l.conn.SetDeadline(time.Now().Add(*patience)) }
