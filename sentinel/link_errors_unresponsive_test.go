package sentinel

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
)

func shownUnresponsive(w *wires, port int) time.Duration {
	d, _ := w.c.Detail("mm")
	if port != 6379 {
		return time.Duration(d.ReplicaList[0].UnresponsiveMS) * time.Millisecond
	}
	return time.Duration(d.UnresponsiveMS) * time.Millisecond
}

// replyToPings replies to each PING after a delay, and requires that the server never counts as unresponsive.
func replyToPings(w *wires, port int, delay time.Duration, v resp.Value) {
	l := w.c.conns[w.to(port, false)].link
	for range 5 {
		for sent := l.pings.LastSent; l.pings.LastSent == sent; w.pass(10 * time.Millisecond) {
			require.Zero(w.t, shownUnresponsive(w, port))
		}
		w.pass(delay)
		require.Zero(w.t, shownUnresponsive(w, port))
		w.reply(port, "PING", v)
	}
}

// Rule: O-31a.
func TestUnresponsiveNeedsEvidence(t *testing.T) {
	const master, replica = 6379, 7000
	closed := LinkDown{Reason: "Server closed the connection"}
	for name, story := range map[string]func(t *testing.T, w *wires, port int){
		"killed": func(t *testing.T, w *wires, port int) {
			last := w.now.Mono
			w.pass(200 * time.Millisecond)
			w.endConnection(port, closed)
			w.endConnection(port, portClosed)
			require.Equal(t, (w.now.Mono - last).Truncate(time.Millisecond), shownUnresponsive(w, port))
			w.pass(time.Second)
			w.up(port, false)
			w.pong(port)
			require.Zero(t, shownUnresponsive(w, port))
		},
		"hung": func(t *testing.T, w *wires, port int) {
			w.pass(3 * time.Second)
			require.Equal(t, 3*time.Second, shownUnresponsive(w, port))
			o, _ := w.c.Overview("mm")
			require.Equal(t, "up", o.State)
		},
		"distant": func(_ *testing.T, w *wires, port int) {
			replyToPings(w, port, 450*time.Millisecond, resp.Status("PONG"))
		},
		"error replies": func(_ *testing.T, w *wires, port int) {
			replyToPings(w, port, 100*time.Millisecond, resp.Err("BUSY Redis is busy running a script."))
		},
		"reconnect": func(t *testing.T, w *wires, port int) {
			w.endConnection(port, closed)
			for ; w.to(port, false) == 0; w.pass(10 * time.Millisecond) {
				require.Zero(t, shownUnresponsive(w, port))
			}
			w.pass(500 * time.Millisecond)
			require.Zero(t, shownUnresponsive(w, port))
		},
		"local error": func(t *testing.T, w *wires, port int) {
			w.endConnection(port, closed)
			for range 5 {
				w.endConnection(port, LinkDown{Ours: true, Reason: "Too many open files"})
				require.Zero(t, shownUnresponsive(w, port))
			}
		},
	} {
		for role, port := range map[string]int{"master": master, "replica": replica} {
			t.Run(name+"/"+role, func(t *testing.T) {
				w := newWires(t, around(watched("mm", "10.0.0.1", master, 2), 1, 0))
				w.pass(2 * time.Second)
				require.Zero(t, shownUnresponsive(w, port), "the first connection may be slow")
				w.up(port, false)
				w.pong(port)
				w.c.conns[w.to(port, false)].link.rtt = time.Millisecond
				story(t, w, port)
			})
		}
	}
}
