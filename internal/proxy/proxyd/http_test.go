package proxyd

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/proxy/sockets"
	"gosentinel/internal/sys/platform"
)

// idleMonitor returns a monitor whose tracker is not running.
func idleMonitor(t *testing.T) (*monitor, *loop) {
	l := newLoop(&Settings{}, &keys{}, slog.New(slog.DiscardHandler))
	l.engine = idleEngine(t)
	m := newMonitor(&l.tracking, true)
	t.Cleanup(func() { m.server.Close(0) })
	return m, l
}

// runOneCommand makes the metrics with a command label appear.
func runOneCommand(t *testing.T, e *engine.Engine) {
	pair, err := platform.NonblockingSocketpair()
	require.NoError(t, err)
	t.Cleanup(func() { syscall.Close(pair[1]) })
	e.SetLimits(engine.Limits{MaxClients: 1, ClientBuffer: 1 << 20, TotalBuffer: 1 << 20})
	e.Accept(engine.Main, sockets.New(pair[0], false))
	_, err = syscall.Write(pair[1], []byte("CLIENT ID\r\n"))
	require.NoError(t, err)
	require.Eventually(t, func() bool { return len(e.Stats().Commands) > 0 }, time.Minute, time.Millisecond)
}

// Rule: P-114.
func TestMetricsMatchTheirList(t *testing.T) {
	m, l := idleMonitor(t)
	go l.run(t.Context())
	runOneCommand(t, l.engine)
	registry := prometheus.NewRegistry()
	registry.MustRegister(m)
	families, err := registry.Gather()
	require.NoError(t, err)
	var got, want []string
	for _, f := range families {
		var labels []string
		for _, label := range f.Metric[0].Label {
			labels = append(labels, label.GetName())
		}
		got = append(got, strings.Join([]string{f.GetName(), strings.ToLower(f.GetType().String()), strings.Join(labels, ","), f.GetHelp()}, "\t"))
	}
	list, err := os.ReadFile("../../../docs/spec/metrics.tsv")
	require.NoError(t, err)
	for line := range strings.Lines(string(list)) {
		if row, ok := strings.CutPrefix(strings.TrimSpace(line), "proxy\t"); ok {
			want = append(want, row)
		}
	}
	require.NotEmpty(t, want)
	require.ElementsMatch(t, want, got)
}

// Rule: P-114.
func TestStalledLoopFailsLiveness(t *testing.T) {
	t.Parallel()
	m, _ := idleMonitor(t)
	response := httptest.NewRecorder()
	m.livez(response, httptest.NewRequest(http.MethodGet, "/livez", nil))
	require.Equal(t, http.StatusServiceUnavailable, response.Code)
	require.Contains(t, response.Body.String(), "[-]loop ")
}
