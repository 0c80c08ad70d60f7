package replication

import (
	"maps"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: SY-3.
func TestAcknowledged(t *testing.T) {
	const info = "$300\r\n# Replication\r\nrole:master\r\nconnected_slaves:4\r\n" +
		"slave0:ip=10.0.0.1,port=6379,state=online,offset=120,lag=0\r\n" +
		"slave1:ip=::1,port=6380,state=wait_bgsave,offset=0,lag=0\r\n" +
		"slave3:ip=10.0.0.2,port=6379,state=online,offset=9,lag=0,type=rdb-channel\r\n" +
		"slave2:ip=10.0.0.3,port=6379,state=online,offset=99999999999999999999,lag=0\r\n" +
		"slave10:ip=redis-4,port=6379,state=online,offset=7\r\n" +
		"slave_repl_offset:500\r\nmaster_repl_offset:500\r\n"
	require.Equal(t, map[Reported]int64{
		{"10.0.0.1", 6379, true}: 120, {"::1", 6380, false}: 0, {"10.0.0.3", 6379, true}: 0, {"redis-4", 6379, true}: 7,
	}, maps.Collect(Acknowledged(info)))
	for first := range Acknowledged(info) {
		require.Equal(t, "10.0.0.1", first.Host)
		break
	}
}
