package router

import (
	"flag"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/resp"
	"gosentinel/internal/rng"
	"gosentinel/internal/testkit/testbed"
)

var seed = flag.Uint64("seed", uint64(time.Now().UnixNano()), "seed of the requests at random")

// requests are templates: # is a small number, $ one of few keys of all slots, & one of few keys of one slot.
var requests = strings.FieldsFunc(`GET $|SET $ #|INCR $|DEL $|DEL $ $ $|EXISTS $ $|UNLINK $ $|TOUCH $ $ $|LPUSH $ # #|LRANGE $ 0 -1|RPOP $|BLPOP $ 0.01|TYPE $|MGET $ $ $|MGET & &|MSET & # & #|MSETNX & # & #
HSET $ # #|HGETALL $|SADD $ #|SMEMBERS $|SINTER & &|SUNIONSTORE & & &|EXPIRE $ 100|PERSIST $|SELECT 0|SELECT 99|SELECT x|SELECT|DBSIZE|MULTI|MULTI|EXEC|EXEC|EXEC x|DISCARD|DISCARD x|WATCH &|WATCH|UNWATCH|PING|PING #|PING 1 2|ECHO #|NOSUCH # #
GET|SET $|EVAL return{KEYS[1],1} 1 $|EVAL return{err='A'} 0|EVAL return{err='A'} 0 a|EVAL x 1|EVAL x -1 a|SET & #|GET &|INCR &|HELLO 2|HELLO 3|HELLO 4|RESET|AUTH wrong|CLIENT SETNAME n#|CLIENT GETNAME|CLIENT SETNAME|TIME #
SUBSCRIBE c#|SUBSCRIBE c# c# d|UNSUBSCRIBE c#|UNSUBSCRIBE|PSUBSCRIBE p#*|PUNSUBSCRIBE p#*|PUNSUBSCRIBE|XADD $ 1-# a #|XRANGE $ - +|XREAD COUNT 1 STREAMS $ 0|XREAD COUNT 1 BLOCK 10 STREAMS $ 0|XREAD|OBJECT ENCODING $|OBJECT|OBJECT FOO a
CONFIG GET maxclients|CONFIG GET cluster-enabled|CONFIG|CONFIG FOO|ZADD $ # m#|ZRANGE $ 0 -1 WITHSCORES|ZUNION 2 & &|ZUNION 0 a|APPEND $ #|SETRANGE $ 20000 x|GETRANGE $ 0 -1|READONLY|READWRITE|ASKING|CLUSTER INFO|CLUSTER|CLUSTER FOO
SCRIPT EXISTS aa|SCRIPT LOAD return(#)|SCRIPT FLUSH|SCRIPT|SCRIPT FOO|EVALSHA aa 0|FUNCTION FLUSH|FUNCTION LIST|COPY & & DB 99|COPY & &|RENAME & &|SORT &|SCAN x|SCAN|SCAN 0 FOO 1|DBSIZE x|MGET|MSET & 1 &|DEL|FLUSHALL|FLUSHALL x`,
	func(c rune) bool { return c == '|' || c == '\n' })

// id is what HELLO tells of a connection.
var id = regexp.MustCompile(`(\$2\r\nid\r\n):\d+`)

// unsubscribed is the name in the answer to UNSUBSCRIBE, which has no order if there are several.
var unsubscribed = regexp.MustCompile(`(unsubscribe\r\n)\$.*\r\n.*\r\n`)

// cluster starts three masters without replicas, and has b lead there.
func (b *bench) cluster(t *testing.T, bed *testbed.Bed) {
	c, err := bed.RedisCluster(testbed.RedisClusterOptions{Layout: [][]int{{0}, {1}, {2}}})
	require.NoError(t, err)
	b.show(nil, &fake{addr: c.Nodes[0].Addr()}, &fake{addr: c.Nodes[1].Addr()}, &fake{addr: c.Nodes[2].Addr()})
}

func newBed(t *testing.T) *testbed.Bed {
	programs := testbed.Find("")
	if programs.Redis == "" {
		t.Skip("skipped for want of redis-server")
	}
	bed, err := testbed.New(programs)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, bed.Close()) })
	return bed
}

// Rule: I-48, P-71, P-73: requests at random have the same replies from a cluster behind a router as from one server.
func TestAsAtOneServer(t *testing.T) {
	bed := newBed(t)
	direct, err := bed.Redis("direct", testbed.RedisOptions{})
	require.NoError(t, err)
	b := newBench(t, Options{})
	b.cluster(t, bed)
	t.Logf("-seed %d", *seed)
	r := rng.New(*seed)
	var pairs []*pair
	said := []string{}
	defer func() {
		if t.Failed() {
			t.Log(strings.Join(said[max(0, len(said)-100):], "\n"))
		}
	}()
	for range 6000 {
		if len(pairs) < 4 {
			conn, err := net.Dial("tcp", direct.Addr())
			require.NoError(t, err)
			pairs = append(pairs, &pair{direct: &client{t: t, conn: conn}, behind: b.client(), names: map[string]bool{}})
		}
		k := r.IntN(len(pairs))
		p := pairs[k]
		var batch []string
		for range 1 + r.IntN(3)*r.IntN(4) {
			request := fill(r, requests[r.IntN(len(requests))])
			if p.multi && (!inTransaction.MatchString(request) || strings.Contains(request, " DB ")) {
				continue
			}
			batch = append(batch, request)
			p.multi = p.multi && !strings.HasPrefix(request, "EXEC") && request != "DISCARD" && request != "RESET" || request == "MULTI"
		}
		said = append(said, fmt.Sprintf("%d: %q", k, batch))
		p.direct.sends(batch...)
		p.behind.sends(batch...)
		for _, request := range batch {
			want, got := comparable(request, p.direct.next()), comparable(request, p.behind.next())
			require.Equal(t, want, got, "%d: %s", k, request)
			for range p.confirms(request) - 1 {
				require.Equal(t, comparable(request, p.direct.next()), comparable(request, p.behind.next()), "%d: %s", k, request)
			}
		}
	}
}

// pair is a client of the server, and one of the router, who ask for the same.
type pair struct {
	direct, behind *client
	multi          bool
	names          map[string]bool // that they have subscribed to, with the first letter of the command
}

// confirms is how many answers a request has: one for each name.
func (p *pair) confirms(request string) int {
	words := strings.Fields(request)
	kind, of, ok := strings.Cut(strings.Replace(words[0], "UN", "", 1), "SUBSCRIBE")
	switch {
	case request == "RESET":
		clear(p.names)
	case !ok || of != "":
	case len(words) == 1:
		known := 0
		for name := range p.names {
			if strings.HasPrefix(name, kind+" ") {
				known++
				delete(p.names, name)
			}
		}
		return max(1, known)
	}
	if !ok {
		return 1
	}
	for _, name := range words[1:] {
		if p.names[kind+" "+name] = true; strings.Contains(words[0], "UN") {
			delete(p.names, kind+" "+name)
		}
	}
	return len(words) - 1
}

// inTransaction are the requests that a transaction over one slot may have.
var inTransaction = regexp.MustCompile(`^([^k]*\{s\}[^k]*|(PING|ECHO|MULTI|EXEC|DISCARD|WATCH|UNWATCH|TIME|RESET)( [0-9x]| )*|GET|SET|OBJECT|OBJECT FOO a|EVAL return.* 0)$`)

// comparable takes out what differs between any two servers.
func comparable(request, reply string) string {
	reply = id.ReplaceAllString(reply, "$1")
	reply = unsubscribed.ReplaceAllString(reply, "$1")
	if v, _, err := resp.Decode([]byte(reply), resp.ReplyLimits()); err == nil && strings.HasPrefix(request, "SMEMBERS") {
		slices.SortFunc(v.Elems, func(a, b resp.Value) int { return strings.Compare(a.Str, b.Str) })
		return string(resp.Append(nil, 3, v))
	}
	return reply
}

func fill(r *rng.Rand, template string) string {
	var out strings.Builder
	for _, c := range template {
		switch c {
		case '#':
			fmt.Fprint(&out, r.IntN(5))
		case '$':
			fmt.Fprintf(&out, "k%d", r.IntN(12))
		case '&':
			fmt.Fprintf(&out, "{s}%d", r.IntN(6))
		default:
			out.WriteRune(c)
		}
	}
	return out.String()
}
