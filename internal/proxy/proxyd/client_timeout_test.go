package proxyd

import (
	"fmt"
	"os"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// A client that follows the guide must not time out while the proxy still holds its request.
//
// Rule: P-54, P-74.
func TestGuideGivesAClientTimeoutAboveTheHoldTime(t *testing.T) {
	const connectionAttempt = time.Second
	guide, err := os.ReadFile("../../../docs/guides/clients.md")
	require.NoError(t, err)
	cluster := shards{timeout: initDefault(t, "server.conf", "cluster-node-timeout")}
	cluster.set = &Settings{Hold: -1}
	for deployment, hold := range map[string]time.Duration{
		"Group":   min(initDefault(t, "sentinel.conf", "sentinel down-after-milliseconds")+holdBeyond, holdMost),
		"Cluster": cluster.hold(),
	} {
		nextWholeSecond := (hold + connectionAttempt).Truncate(time.Second) + time.Second
		row := fmt.Sprintf("| %s from `init` | %g s | %g s |", deployment, hold.Seconds(), nextWholeSecond.Seconds())
		require.Contains(t, string(guide), row)
	}
}

// initDefault returns the milliseconds that one of init's templates gives a setting.
func initDefault(t *testing.T, template, setting string) time.Duration {
	text, err := os.ReadFile("../../ops/bootstrap/templates/" + template)
	require.NoError(t, err)
	match := regexp.MustCompile(`(?m)^` + setting + `.* (\d+)$`).FindSubmatch(text)
	require.NotNil(t, match, "%s does not set %s", template, setting)
	d, err := time.ParseDuration(string(match[1]) + "ms")
	require.NoError(t, err)
	return d
}
