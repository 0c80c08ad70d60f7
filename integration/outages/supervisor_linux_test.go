package outages

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/site"
)

// Rule: M-16.
func TestSnapshotRecordSurvivesAPowerCut(t *testing.T) {
	t.Parallel()
	m := start(t, site.Options{NoTLS: true}, site.Hardware{})
	// Each replica has the snapshot of its first full sync.
	_, replicas := m.Roles()
	for _, h := range replicas {
		require.FileExists(t, filepath.Join(h.Data, "dump.rdb"))
	}
	m.PowerOff(m.Hosts...)
	m.PowerOn(m.Hosts...)
	m.AwaitHealthy()
	for _, h := range m.Hosts {
		kept, err := filepath.Glob(filepath.Join(h.Data, "dump.rdb.kept-*"))
		require.NoError(t, err)
		require.Empty(t, kept)
	}
}
