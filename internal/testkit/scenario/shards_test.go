package scenario

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A Redis Cluster without Sentinels: one master dies, and another gives up its slots.
const shards = `cluster sentinels=0
shards drx 10.0.0.1:6381,10.0.0.3:6382 10.0.0.2:6381,10.0.0.1:6382 10.0.0.3:6381,10.0.0.2:6382 nt=1s
run for=5s
writers drx 1
run for=1s
cut 10.0.0.1 10.0.0.2 bus
run for=10s
heal
crash 10.0.0.1:6381
run for=5s
dump drx
reshard drx 2 10.0.0.2:6381
readdress 10.0.0.1:6381 10.0.0.9:6381
restart 10.0.0.9:6381
run for=5s
dump instances
cmd 10.0.0.2:6381 CLUSTER REPLICATE <10.0.0.9:6381>
cmd 10.0.0.2:6381 CLUSTER MYID
----
`

func TestShards(t *testing.T) {
	res, err := Run(shards, Options{})
	require.NoError(t, err)
	for _, want := range []string{
		"0-5460 10.0.0.3:6382 in epoch 7; ",
		"10923-16383 10.0.0.3:6381 in epoch 3; ",
		" writes acknowledged, 0 lost",
		"10.0.0.9:6381 slave of 10.0.0.3:6382 (up)",
		"10.0.0.3:6381 slave of 10.0.0.2:6381 (up)",
		"> -ERR I can only replicate a master, not a replica.",
		"> <10.0.0.2:6381>",
	} {
		require.Contains(t, res.Text, want)
	}
}
