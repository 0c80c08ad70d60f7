package proxyd

import (
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: P-150.
func TestFirstClientWaitsForACurrentRoute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDormancy()
		time.Sleep(dormantAfter - time.Second)
		d.admit()
		time.Sleep(time.Second)
		require.False(t, d.sleep(false), "a short connection counts as a client")
		time.Sleep(dormantAfter)
		require.False(t, d.sleep(true))
		time.Sleep(dormantAfter)
		require.True(t, d.sleep(false))

		admitted := make(chan bool, 1)
		go func() { d.admit(); admitted <- true }()
		<-d.alarm
		require.True(t, d.wake())
		synctest.Wait()
		require.Empty(t, admitted)
		d.finishWaking()
		synctest.Wait()
		require.Len(t, admitted, 1)
	})
}

// Rule: P-150.
func TestWhichProxiesBecomeDormant(t *testing.T) {
	for name, change := range map[string]func(*loop){
		"standalone":          func(*loop) {},
		"embedded":            func(l *loop) { l.set.Parent = &net.UnixConn{} },
		"with Redis Sentinel": func(l *loop) { l.sentinels = []*sentinel{{original: true}} },
	} {
		l := newLoop(&Settings{Master: "mm", Hold: -1}, &keys{}, slog.New(slog.DiscardHandler))
		l.engine = idleEngine(t)
		l.dormancy.usedAt = time.Now().Add(-dormantAfter)
		change(l)
		l.checkDormancy(t.Context())
		require.Equal(t, name == "standalone", l.dormancy.isDormant(), name)
	}
}

// Rule: P-117, P-150.
func TestSignOfIsolationEndsDormancy(t *testing.T) {
	conn, _ := net.Pipe()
	for name, change := range map[string]func(*loop){
		"one Sentinel is lost":   func(l *loop) { l.sentinels[0].conn = nil },
		"two Sentinels are lost": func(l *loop) { l.sentinels[0].conn, l.sentinels[1].conn = nil, nil },
		"the probe has failed":   func(l *loop) { l.probe.failures = 1 },
		"it is isolated":         func(l *loop) { l.isolation.verdict.reason = "partition" },
	} {
		l := newLoop(&Settings{Master: "mm", Hold: -1, RefuseWhenIsolated: true}, &keys{}, slog.New(slog.DiscardHandler))
		l.engine = idleEngine(t)
		l.keys.now.Store(&configs{})
		for range 3 {
			l.sentinels = append(l.sentinels, &sentinel{conn: conn, runID: "id", dormancy: l.dormancy, servers: serverReport{sentinels: 3, epoch: 1}})
		}
		l.dormancy.usedAt = time.Now().Add(-dormantAfter)
		l.checkDormancy(t.Context())
		require.True(t, l.dormancy.isDormant())
		change(l)
		l.checkDormancy(t.Context())
		require.Equal(t, name == "one Sentinel is lost", l.dormancy.isDormant(), name)
	}
}

// Rule: P-150.
func TestOneSilentSentinelDoesNotDelayTheFirstClient(t *testing.T) {
	var l loop
	for range 3 {
		l.sentinels = append(l.sentinels, &sentinel{conn: &net.TCPConn{}, runID: "id", asked: []asked{{what: askLease}}})
	}
	l.sentinels[0].asked = nil
	require.False(t, l.hasCurrentRoute())
	l.sentinels[1].asked = nil
	require.True(t, l.hasCurrentRoute())
}
