package serverd

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/survey"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/resp"
)

// Rule: M-12.
func TestSlowMasterIsMovedBeforeItStops(t *testing.T) {
	t.Parallel()
	const fsync, planning = 1200 * time.Millisecond, 7 * time.Second
	nodes, err := testbed.NewScripted()
	require.NoError(t, err)
	defer nodes.Close()
	require.NoError(t, nodes.Serve("sentinel:1", func([]string) []resp.Value {
		return []resp.Value{resp.List(resp.Str("id"), resp.Str("a"))}
	}))
	require.NoError(t, nodes.Serve("server", func(args []string) []resp.Value {
		if args[0] != "INFO" {
			return []resp.Value{resp.OK}
		}
		<-time.After(fsync)
		return []resp.Value{resp.Str("role:master\r\nslave0:ip=127.0.0.1,port=1,state=online,offset=1,lag=0\r\n")}
	}))
	conn, err := nodes.Dial(t.Context(), "", "server")
	require.NoError(t, err)
	defer conn.Close()

	ctx, moved := context.WithCancel(t.Context())
	defer moved()
	s, err := newSupervisor(Options{
		Argv:      []string{"redis-server", "--replica-announce-ip", "127.0.0.1", "--unixsocket", conn.RemoteAddr().String()},
		Sentinels: []string{"sentinel:1"}, StopTimeout: 30 * time.Second, Log: slog.New(slog.DiscardHandler),
		Login: func() (survey.Options, error) { return survey.Options{Dial: nodes.Dial}, nil },
		Move: func(_ context.Context, _ string, _ []string, timeout time.Duration) error {
			if timeout < planning {
				return context.DeadlineExceeded
			}
			moved()
			return nil
		},
	})
	require.NoError(t, err)
	s.runID = "running"
	s.leave(ctx)
	require.Error(t, ctx.Err(), "the master was not moved")
}

// Rule: M-12.
func TestReplicaStopsOnlyWhenTheGroupCanSpareIt(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	h.options.StopTimeout = patience
	h.start("")
	h.leave(t.Context())
	require.Empty(t, h.server.commands(""), "a server that has never replied has no role")

	h.server.set("INFO", resp.Str("role:slave\r\nmaster_link_status:up\r\n"))
	h.report("reliance needed", h.sentinels[0])
	h.report("reliance spare", h.sentinels[1:]...)
	h.runID = "this"
	left := make(chan struct{})
	go func() {
		defer close(left)
		h.leave(t.Context())
	}()
	// A spare replica would stop within these rounds.
	const rounds = 8
	require.Eventually(t, func() bool { return len(h.sentinels[0].commands("SENTINEL REGISTER")) >= rounds }, patience, time.Millisecond)
	require.Equal(t, []string{"CONFIG SET replica-priority 0"}, h.server.distinct("CONFIG"))
	h.report("reliance spare", h.sentinels[0])
	<-left
	require.NotContains(t, h.log.String(), "without waiting any longer")
}
