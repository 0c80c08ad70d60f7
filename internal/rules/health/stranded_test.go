package health

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// formerMaster is a replica that a Sentinel polls each second.
type formerMaster struct {
	isWritable bool
	errorsAt   func(second int) int
	byPeers    []int // the seconds at which other Sentinels disconnect its clients
}

// disconnections returns the seconds at which this Sentinel disconnects the clients, in ten minutes.
func (f formerMaster) disconnections(s StrandedWriters) (seconds []int) {
	readOnly := 1
	if f.isWritable {
		readOnly = 0
	}
	disconnectedAt := -time.Second
	for second := range 600 {
		now := time.Duration(second) * time.Second
		if slices.Contains(f.byPeers, second) {
			disconnectedAt = now
		}
		info := fmt.Sprintf("\r\ntotal_error_replies:%d\r\nslave_read_only:%d\r\n", f.errorsAt(second), readOnly)
		if s.Observe(info, now, disconnectedAt) {
			seconds = append(seconds, second)
			s.Observe(info, now, now)
			disconnectedAt = now + time.Millisecond // its own Pub/Sub connection closes
		}
	}
	return seconds
}

// Rule: B-735.
func TestStrandedWriters(t *testing.T) {
	always := func(second int) int { return second }
	never := func(int) int { return 7 }
	var s StrandedWriters
	require.Empty(t, formerMaster{isWritable: true, errorsAt: always}.disconnections(s), "it has never been a master")

	s.WasMaster()
	for name, tc := range map[string]struct {
		server formerMaster
		want   []int
	}{
		"only readers":                {formerMaster{errorsAt: never}, nil},
		"a writable replica":          {formerMaster{errorsAt: never, isWritable: true}, []int{2, 5, 15, 75}},
		"a client that never moves":   {formerMaster{errorsAt: always}, []int{2, 5, 15, 75}},
		"the writers move":            {formerMaster{errorsAt: func(second int) int { return min(second, 4) }}, []int{2, 5}},
		"a rare writer":               {formerMaster{errorsAt: func(second int) int { return second / 90 }}, []int{90}},
		"a writer after the window":   {formerMaster{errorsAt: func(second int) int { return second / 130 }}, nil},
		"peers' disconnections count": {formerMaster{errorsAt: always, byPeers: []int{2, 4}}, []int{14, 74}},
		"peers are always first":      {formerMaster{errorsAt: always, byPeers: []int{2, 4, 13, 72}}, nil},
	} {
		require.Equal(t, tc.want, tc.server.disconnections(s), name)
	}
}
