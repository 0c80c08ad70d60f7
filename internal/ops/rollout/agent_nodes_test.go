package rollout

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/serverd"
)

// Rule: M-105.
func TestHostRecordsTheEpochOfARecreatedShard(t *testing.T) {
	const work = "/etc/gosentinel/.apply/m.d/"
	m, dir := installedMachine(t), t.TempDir()
	m.does(request{Action: actionState})
	table := strings.Repeat("a", 40) + " 10.0.0.1:7001@17001 myself,master - 0 0 7 connected 0-5460\nvars currentEpoch 7 lastVoteEpoch 0\n"
	require.NoError(t, os.WriteFile(filepath.Join(dir, "nodes.conf"), []byte(table), 0o600))
	node, err := serverd.ReadSettings([]string{"redis-server", "--replica-announce-ip", "192.0.2.1", "--dir", dir})
	require.NoError(t, err)
	m.write(work+"forming.s1", "version 1\n")
	require.NoError(t, m.recordRecreation([]server{{hostplan.Server{Shard: "s0"}, node}, {hostplan.Server{Shard: "s1"}, node}}))
	m.does(request{Action: actionFormed})
	require.Equal(t, "version 1\nepoch 7\n", m.read("../.apply/m.d/recreated.s1"))
	require.NoFileExists(t, m.path(work+"recreated.s0"))

	m.Forming = true
	require.NoError(t, m.beginFormation())
	require.NoFileExists(t, m.path(work+"recreated.s1"))
}
