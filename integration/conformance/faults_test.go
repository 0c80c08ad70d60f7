package conformance

import (
	"bufio"
	"net"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// history is a deliberately wrong (or right) behavior of a proxy, for testing the checker.
type history struct {
	name     string
	switched bool // a switchover is in progress
	play     func(*session, *client)
	replies  string // all that the proxy sends before it closes the connection
	executed string // what it really executes; commands are separated by semicolons
	want     string // part of the checker's verdict; empty if the history is right
}

// requests plays one pipeline.
func requests(list string) func(*session, *client) {
	return func(s *session, c *client) { s.do(c, parseOps(list)...) }
}

func parseOps(list string) (ops []op) {
	for line := range strings.SplitSeq(list, ";") {
		if line != "" {
			ops = append(ops, words("%s", strings.ReplaceAll(line, "@", "s1:")))
		}
	}
	return ops
}

// onReference plays a pipeline, lets another client of the reference act, and then settles.
func onReference(first []op, other string) func(*session, *client) {
	return func(s *session, c *client) {
		s.do(c, first...)
		l, err := dial(s.reference)
		s.must(err, "connect")
		defer l.conn.Close()
		_, err = l.exchange(parseOps(other)...)
		s.must(err, other)
		s.settle(c)
	}
}

const (
	notRun     = "-READONLY gosentinel: no write lease; command not executed\r\n"
	subscribed = "*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n"
)

func message(payload string) string {
	return "*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$1\r\n" + payload + "\r\n"
}

var (
	twoMessages = onReference(parseOps("SUBSCRIBE c"), "PUBLISH c 1;PUBLISH c 2")
	cachedRead  = onReference([]op{cmd("HELLO", "3").but(&difference{accepts: func(_, _ value) bool { return true }}),
		cmd("CLIENT", "TRACKING", "ON"), {args: []string{"GET", "k"}, caches: true}}, "SET k 1;DEL k")
)

func deleteOfTwo(s *session, c *client) {
	ops := parseOps("MSET @a 1 @b 1;DEL @a @b")
	ops[1].parts = parseOps("DEL @a;DEL @b")
	s.do(c, ops...)
}

func scanOfTwo(s *session, c *client) {
	s.scanAll(c, func(cursor string) op { return cmd("SCAN", cursor) }, []string{"a", "b"})
}

var histories = []history{
	{"correct", false, requests("INCR @a;GET @a"), ":1\r\n$1\r\n1\r\n", "INCR @a", ""},
	{"stale read", false, requests("INCR @a;GET @a"), ":1\r\n$-1\r\n", "INCR @a", "wrong reply to GET"},
	{"swapped replies", true, requests("INCR @a;INCR @a"), ":2\r\n:1\r\n", "INCR @a;INCR @a", "wrong reply to INCR"},
	{"wrong protocol", false, requests("GET @a"), "_\r\n", "", "wrong reply to GET"},
	{"malformed reply", true, requests("GET @a"), "$1\r\nabc\r\n", "", "malformed reply"},
	{"lost write", true, requests("SET @a 1"), "+OK\r\n", "", "final data differ"},
	{"write executed twice", true, requests("INCR @a"), ":1\r\n", "INCR @a;INCR @a", "final data differ"},
	{"wrong database", false, requests("SELECT 1;SET @a 1"), "+OK\r\n+OK\r\n", "SET @a 1", "final data differ"},
	{"lost expiry", false, requests("SET @a 1 EX 1000"), "+OK\r\n", "SET @a 1", "final data differ"},
	{"wrong user", false, requests("AUTH reader secret;SET @a 1"), "+OK\r\n+OK\r\n", "SET @a 1", "wrong reply to SET"},
	{"not executed", true, requests("INCR @a;INCR @a"), notRun + ":1\r\n", "INCR @a", ""},
	{"executed despite the error", true, requests("INCR @a"), notRun, "INCR @a", "final data differ"},
	{"partly executed", true, deleteOfTwo, "+OK\r\n-CLUSTERDOWN down" + partlyExecuted + "\r\n", "SET @a 1", ""},
	{"partly executed without saying so", true, deleteOfTwo, "+OK\r\n-CLUSTERDOWN down\r\n", "SET @a 1", "final data differ"},
	{"error without a switchover", false, requests("INCR @a"), notRun, "", "wrong reply to INCR"},
	{"unlisted error", true, requests("INCR @a"), "-ERR something\r\n", "", "wrong reply to INCR"},
	{"closed without a switchover", false, requests("GET @a"), "", "", "closed without a switchover"},
	{"closed after a prefix", true, requests("INCR @a;INCR @b;INCR @c"), ":1\r\n", "INCR @a;INCR @b", ""},
	{"closed after a gap", true, requests("INCR @a;INCR @b;INCR @c"), ":1\r\n", "INCR @a;INCR @c", "no prefix"},
	{"half a transaction", true, requests("MULTI;INCR @a;INCR @b;EXEC"), "", "INCR @a", "no prefix"},
	{"WATCH aborted by a switchover", true, requests("WATCH @a;MULTI;INCR @a;EXEC"), "+OK\r\n+OK\r\n+QUEUED\r\n*-1\r\n", "", ""},
	{"aborted without WATCH", true, requests("MULTI;INCR @a;EXEC"), "+OK\r\n+QUEUED\r\n*-1\r\n", "", "wrong reply to EXEC"},
	{"WATCH forgotten", true, requests("WATCH @a;INCR @a;MULTI;EXEC"), "+OK\r\n:1\r\n+OK\r\n*0\r\n", "INCR @a", "wrong reply to EXEC"},
	{"endless pop returns null", true, requests("RPUSH @a 1;BLPOP @a 0"), ":1\r\n*-1\r\n", "RPUSH @a 1", "wrong reply to BLPOP"},
	{"all messages", false, twoMessages, subscribed + message("1") + message("2"), "", ""},
	{"reordered messages", true, twoMessages, subscribed + message("2") + message("1"), "", "wrong messages"},
	{"repeated message", true, twoMessages, subscribed + message("1") + message("1"), "", "wrong messages"},
	{"missing message", true, twoMessages, subscribed + message("1") + "+NEXT\r\n", "", "a reply without a request"},
	{"invalidation", false, cachedRead, "+OK\r\n+OK\r\n_\r\n>2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nk\r\n", "", ""},
	{"missing invalidation", true, cachedRead, "+OK\r\n+OK\r\n_\r\n+NEXT\r\n", "", "a reply without a request"},
	{"scan with a repetition", true, scanOfTwo, "*2\r\n$1\r\n7\r\n*1\r\n$1\r\na\r\n*2\r\n$1\r\n0\r\n*2\r\n$1\r\na\r\n$1\r\nb\r\n", "", ""},
	{"incomplete scan", true, scanOfTwo, "*2\r\n$1\r\n0\r\n*1\r\n$1\r\na\r\n", "", "a complete scan returned 1"},
}

// scripted returns a link that receives replies and then the end of the stream.
func scripted(replies string) *link {
	conn, other := net.Pipe()
	other.Close()
	l := newLink(conn)
	l.in = bufio.NewReader(strings.NewReader(replies))
	return l
}

func TestCheckerJudgesHistories(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	var servers [2]*testbed.Redis
	for i, role := range []string{"reference", "subject"} {
		var err error
		servers[i], err = bed.Redis(role, testbed.RedisOptions{Lines: serverLines()})
		require.NoError(t, err)
	}
	for _, h := range histories {
		t.Run(h.name, func(t *testing.T) {
			for _, r := range servers {
				_, err := r.Do("FLUSHALL")
				require.NoError(t, err)
			}
			for _, o := range parseOps(h.executed) {
				_, err := servers[1].Do(o.args...)
				require.NoError(t, err)
			}
			s := newSession(subject{
				dial:    func() (*link, error) { return scripted(h.replies), nil },
				masters: func() ([]string, error) { return []string{servers[1].Addr()}, nil },
			}, servers[0].Addr(), 1)
			s.impatient = h.switched // which the checker treats like a switchover in progress
			if err := s.check(func() { h.play(s, s.clients[0]) }); h.want == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, h.want)
			}
		})
	}
}

// Two plain servers must agree, or the sessions would depend on something other than their seed.
func TestPlainServerConforms(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	reference, err := bed.Redis("reference", testbed.RedisOptions{Lines: serverLines()})
	require.NoError(t, err)
	server, err := bed.Redis("subject", testbed.RedisOptions{Lines: serverLines()})
	require.NoError(t, err)
	_, err = bed.Redis("replica", testbed.RedisOptions{Master: server})
	require.NoError(t, err)
	sub := subject{
		profile: profile{release: bed.Programs.Release, tags: allTags, plain: true},
		dial:    func() (*link, error) { return dial(server.Addr()) },
		masters: func() ([]string, error) { return []string{server.Addr()}, nil },
	}
	for round := range *rounds {
		var sessions []*session
		for i := range *sessionCount / 2 {
			sessions = append(sessions, newSession(sub, reference.Addr(), 100*(*firstSeed+round)+uint64(i)))
		}
		require.NoError(t, playRound(sessions, nil))
	}
}
