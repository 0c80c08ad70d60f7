package launcher

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/daemon/logging"
	"gosentinel/internal/testkit/logtest"
)

// What a child prints is a line of the log, of the level that it has there.
//
// Rule: P-2.
func TestProxyLog(t *testing.T) {
	var out strings.Builder
	sink := logging.NewSink(1, &out)
	w := &proxyLog{log: sink.Logger(), prefix: "Proxy app: "}
	theirs := slog.New(slog.NewTextHandler(w, nil))
	theirs.Info("the master is [::1]:1", "epoch", 7)
	theirs.Warn("gone")
	long := strings.Repeat("x", logging.MaxMessage)
	for _, part := range []string{"panic: level=INFO", " msg=a\ngorou", "tine 1\n", long, "y\n"} {
		n, err := w.Write([]byte(part))
		require.NoError(t, err)
		require.Equal(t, len(part), n)
	}
	sink.Close(time.Minute)
	require.Equal(t, []string{
		"* Proxy app: the master is [::1]:1 epoch=7", "# Proxy app: gone",
		"# Proxy app: panic: level=INFO msg=a", "# Proxy app: goroutine 1", "# Proxy app: " + long[:logging.MaxMessage-len("Proxy app: ")], "# Proxy app: y",
	}, logtest.Messages(out.String()))
}
