package metrics

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/status"
)

// Rule: M-46.
func TestOneBackupSeriesForEachGroupOrCluster(t *testing.T) {
	all := []status.Overview{
		{Name: "unscheduled"}, {Name: "new", LastBackup: new(int64(0))},
		{Name: "shop/s1", Cluster: "shop", LastBackup: new(int64(9))}, {Name: "shop/s2", Cluster: "shop", LastBackup: new(int64(7))},
	}
	series := regexp.MustCompile(`(?m)^gosentinel_last_backup.*`).FindAllString(scrape(t, exporterOf("masters", &all)), -1)
	require.Equal(t, []string{`gosentinel_last_backup_timestamp_seconds{name="new"} 0`, `gosentinel_last_backup_timestamp_seconds{name="shop"} 9`}, series)
}
