package health

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

func TestImportProgress(t *testing.T) {
	for want, in := range map[string]replication.Info{
		"it has no connection":       {},
		"it has loaded 42%":          {Loading: true, Syncing: true},
		"it is receiving a snapshot": {Syncing: true},
		"it is in sync, with a lag of 3 s since it last received data": {LinkUp: true, LastIO: 3 * time.Second},
	} {
		in.MasterHost, in.MasterPort = "source", 6379
		require.Equal(t, "is importing data from source:6379: "+want, ImportProgress(&in, "\nloading_loaded_perc:42.50\r\n"))
	}
}
