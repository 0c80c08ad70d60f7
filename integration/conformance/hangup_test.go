package conformance

import (
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

const hangUpsPerRound = 60

// hangUp is a pipeline whose sender closes its connection at a random byte.
type hangUp struct {
	key string // a list that each executed write extends
	ops []op
	cut int
	// half says that the client only shuts down its side, and reads the replies. Otherwise it turns
	// replies off, because a reply to a closed socket resets the connection and discards unread input.
	half bool
}

func newHangUp(rng *rand.Rand, key string) hangUp {
	h := hangUp{key: key, half: rng.IntN(2) == 0}
	if !h.half {
		h.ops = append(h.ops, words("CLIENT REPLY OFF"))
	}
	for i := range 1 + rng.IntN(12) {
		push := cmd("RPUSH", key, strconv.Itoa(i))
		switch rng.IntN(8) {
		case 0:
			h.ops = append(h.ops, cmd("MULTI"), push, cmd("EXEC"))
		case 1:
			h.ops = append(h.ops, cmd("BLPOP", key, "0")) // blocks if the list is empty
		case 2:
			h.ops = append(h.ops, cmd("SET", key+":padding", strings.Repeat("x", rng.IntN(40_000))))
		case 3:
			h.ops = append(h.ops, cmd("LRANGE", key, "0", "-1"))
		default:
			h.ops = append(h.ops, push)
		}
	}
	size := len(h.bytes())
	h.cut = min(size, rng.IntN(2*size))
	return h
}

func (h hangUp) bytes() (out []byte) {
	for _, o := range h.ops {
		out = o.appendTo(out)
	}
	return out
}

// play returns the replies that a half-closed client gets, once the connection has ended.
func (h hangUp) play(t *testing.T, l *link) (replies []string) {
	defer l.conn.Close()
	// The reply to this shows that the other side has the connection, so that it can be seen to go.
	_, err := l.exchange(cmd("CLIENT", "SETNAME", h.key))
	require.NoError(t, err)
	_, err = l.conn.Write(h.bytes()[:h.cut])
	require.NoError(t, err)
	if !h.half {
		return nil
	}
	require.NoError(t, l.conn.(*net.TCPConn).CloseWrite())
	for {
		v, err := l.reply()
		if isClosed(err) {
			return replies
		}
		require.NoError(t, err)
		replies = append(replies, v.String())
	}
}

// outcome plays h and returns the replies and the list. A client that is still blocked would take
// the element that is pushed at the end.
func (h hangUp) outcome(t *testing.T, connect func() (*link, error)) []string {
	client, err := connect()
	require.NoError(t, err)
	observer, err := connect()
	require.NoError(t, err)
	defer observer.conn.Close()
	replies := h.play(t, client)
	fixture.Until(t, *patience, func() error {
		list, err := observer.exchange(words("CLIENT LIST"))
		if err != nil || strings.Contains(list[0].text, " name="+h.key+" ") {
			return fmt.Errorf("the client is still connected: %v", err)
		}
		return nil
	})
	last, err := observer.exchange(cmd("RPUSH", h.key, "last"), cmd("LRANGE", h.key, "0", "-1"))
	require.NoError(t, err)
	return append(replies, last[1].String())
}

// checkHangUps compares what the proxy and the reference do for clients that close or half-close.
//
// Rule: P-45.
func checkHangUps(t *testing.T, sub subject, reference *testbed.Redis, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 0))
	for i := range hangUpsPerRound {
		h := newHangUp(rng, fmt.Sprintf("hangup%d-%d:%s", seed, i, sub.tags[i%len(sub.tags)]))
		want := h.outcome(t, func() (*link, error) { return dial(reference.Addr()) })
		require.Equal(t, want, h.outcome(t, sub.dial), "-seed %d: half-close %v after %d bytes of %v", seed, h.half, h.cut, h.ops)
	}
}
