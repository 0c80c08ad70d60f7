package proxyd

import (
	"io"
	"log/slog"
	"net"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/proxy/guard"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
)

func idleEngine(t *testing.T) *engine.Engine {
	e, err := engine.New(engine.Options{Log: slog.New(slog.DiscardHandler), Refresh: func() {}}, engine.Limits{}, time.Second)
	require.NoError(t, err)
	t.Cleanup(e.Close)
	return e
}

// Rule: P-10: a Sentinel that is known by two addresses, as by its name and by what others call it, is one. The second address is
// left alone until the first one is not connected any more.
func TestASentinelWithTwoAddresses(t *testing.T) {
	l := newLoop(&Settings{Master: "mm", Hold: -1}, &keys{}, slog.New(slog.DiscardHandler))
	l.keys.now.Store(&configs{})
	l.engine = idleEngine(t)
	var conns []net.Conn // what the Sentinel has accepted
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer ln.Close()
	_, port, _ := net.SplitHostPort(ln.Addr().String())
	connects := func() *sentinel {
		t.Helper()
		conn, err := ln.Accept()
		require.NoError(t, err)
		t.Cleanup(func() { conn.Close() })
		conns = append(conns, conn)
		h := <-l.heard
		require.NotNil(t, h.conn)
		l.hear(t.Context(), h)
		l.answer(t.Context(), h.from, asked{what: askRunID}, resp.Value{Kind: resp.Bulk, Str: "its-id"})
		return h.from
	}
	shows := func() string {
		return reply.FieldsOf(l.status())["sentinels"] + reply.FieldsOf(l.status())["connected-sentinels"]
	}
	l.watch(t.Context(), "127.0.0.1:"+port, true)
	first := connects()
	l.watch(t.Context(), "localhost:"+port, true)
	second := connects()
	require.Same(t, first, second.twin)
	require.Equal(t, "11", shows())
	require.NoError(t, conns[1].SetDeadline(time.Now().Add(time.Minute)))
	for err = nil; err == nil; { // it is told nothing more than what was sent
		_, err = conns[1].Read(make([]byte, 1024))
	}
	require.NotErrorIs(t, err, os.ErrDeadlineExceeded)

	require.NoError(t, conns[0].Close())
	for first.conn != nil {
		l.hear(t.Context(), <-l.heard)
	}
	require.Equal(t, "20", shows(), "both are tried")
	connects()
	connects()
	require.Equal(t, "11", shows())
}

// Rule: P-11.
func TestWaitingClientsDoNotFloodASlowSentinel(t *testing.T) {
	l := newLoop(&Settings{Master: "mm", Hold: -1, Lease: time.Second}, &keys{}, slog.New(slog.DiscardHandler))
	l.engine = idleEngine(t)
	conn, far := net.Pipe()
	defer conn.Close()
	go func() { _, _ = io.Copy(io.Discard, far) }() // it ends when conn closes
	s := &sentinel{conn: conn, runID: "slow"}
	l.sentinels = []*sentinel{s}
	l.step(t.Context(), guard.Connected{Source: s.runID})

	const wants = 1000
	for range wants {
		l.hurry.askedAt, l.polledAt = time.Time{}, time.Time{}
		l.want(t.Context())
	}
	require.Less(t, len(s.asked), wants/10, "only the guard's own period may add requests")
}

// A Sentinel whose default user needs no password replies to the rest of the greeting after a rejected login.
//
// Rule: P-10.
func TestRejectedLoginDoesNotContinueAsDefault(t *testing.T) {
	l := newLoop(&Settings{Master: "mm", Hold: -1, User: "proxy", Password: "pw"}, &keys{}, slog.New(slog.DiscardHandler))
	l.engine = idleEngine(t)
	s := &sentinel{addr: "127.0.0.1:1", seed: true, problems: problems{}}
	l.sentinels = append(l.sentinels, s)
	isUsedAfter := func(hello resp.Value) bool {
		conn, _ := net.Pipe()
		defer conn.Close()
		l.hear(t.Context(), heard{from: s, conn: conn})
		for _, v := range []resp.Value{hello, resp.Str("gosentinel_version:1"), resp.Str("its-id")} {
			l.hear(t.Context(), heard{from: s, read: true, value: v})
		}
		defer l.hear(t.Context(), heard{from: s, over: io.EOF})
		return s.connected()
	}
	require.False(t, isUsedAfter(resp.Err("WRONGPASS invalid username-password pair or user is disabled.")))
	require.True(t, isUsedAfter(resp.Pairs(resp.Str("proto"), resp.Int(3))), "the user exists again")
}
