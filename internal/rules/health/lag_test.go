package health

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

func TestLagsUsesTheAcknowledgedOffsetToo(t *testing.T) {
	const masterInfo = "slave0:ip=a,port=1,state=online,offset=100,lag=0\r\nslave1:ip=b,port=1,state=online,offset=99,lag=0\r\n"
	checkpoints := Checkpoints{due: 100}
	for name, c := range map[string]struct {
		offset int64
		listed *replication.Reported
		lags   bool
	}{
		"at the checkpoint":      {100, nil, false},
		"behind and not listed":  {99, nil, true},
		"acknowledged meanwhile": {50, &replication.Reported{Host: "a", Port: 1, Online: true}, false},
		"behind in both":         {50, &replication.Reported{Host: "b", Port: 1, Online: true}, true},
	} {
		require.Equal(t, c.lags, checkpoints.Lags(c.offset, c.listed, masterInfo), name)
	}
}
