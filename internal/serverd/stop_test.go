package serverd

import (
	"context"
	"log/slog"
	"net"
	"path/filepath"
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

// stoppingMaster returns a master whose Sentinels report awaits-rewrite, and that cannot be moved.
func stoppingMaster(t *testing.T, rewriteWait time.Duration) *host {
	h := newHost(t)
	h.options.StopTimeout, h.options.RewriteWait = time.Second, rewriteWait
	h.options.Move = func(context.Context, string, []string, time.Duration) error { return context.DeadlineExceeded }
	h.start("")
	h.runID = "this"
	h.server.set("INFO", infoReply("slave0:ip=127.0.0.1,port=1,state=online,offset=1,lag=0"))
	h.report("reliance awaits-rewrite", h.sentinels...)
	return h
}

// Rule: M-12, M-73.
func TestMasterOutlastsItsStopTimeoutDuringAReplicasRewrite(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "n")
	systemd, err := net.ListenPacket("unixgram", socket)
	require.NoError(t, err)
	defer systemd.Close()
	t.Setenv("NOTIFY_SOCKET", socket)
	h := stoppingMaster(t, time.Hour)
	left := make(chan struct{})
	go func() {
		defer close(left)
		h.leave(t.Context())
	}()

	// Each round extends systemd's timeout once, and these rounds outlast the supervisor's own.
	require.NoError(t, systemd.SetReadDeadline(time.Now().Add(patience)))
	message := make([]byte, 1024)
	for rounds := 0; rounds < int(h.StopTimeout/fastPoll)+3; {
		n, _, err := systemd.ReadFrom(message)
		require.NoError(t, err)
		if string(message[:n]) == extendStop {
			rounds++
		}
	}
	require.Equal(t, "1000", h.sentinels[0].condition("stop-timeout"))
	require.NoError(t, systemd.Close())
	h.report("role master", h.sentinels[1:]...)
	<-left // one Sentinel is no majority
}

// Rule: M-12.
func TestWaitForAReplicasRewriteIsBounded(t *testing.T) {
	t.Parallel()
	// An operator's own stop-timeout leaves no such wait.
	for _, rewriteWait := range []time.Duration{0, 3 * fastPoll} {
		h := stoppingMaster(t, rewriteWait)
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		h.leave(ctx)
		require.NoError(t, ctx.Err())
		cancel()
		require.Contains(t, h.log.String(), "without waiting any longer")
	}
}
