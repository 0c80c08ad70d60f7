package scenario

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestStorageCommands(t *testing.T) {
	const transcript = `cluster sentinels=0 persistence=snapshots
master m1 10.0.0.1:6379
replica m1 10.0.0.2:6379 save-every=5s
replica m1 10.0.0.3:6379 persistence=none
replica m1 10.0.0.4:6379 persistence=aof start=fixed
write 10.0.0.1:6379 9
run for=10s
write 10.0.0.1:6379 5
stop 10.0.0.1:6379
crash 10.0.0.2:6379 10.0.0.3:6379
dump copies
----
10.0.0.1:6379 down disk=15 persistence=snapshots
10.0.0.2:6379 down disk=10 persistence=snapshots
10.0.0.3:6379 down disk=1 persistence=none
10.0.0.4:6379 memory=10 disk=10 persistence=aof

cmd 10.0.0.4:6379 SLAVEOF NO ONE
cmd 10.0.0.4:6379 CONFIG REWRITE
restart 10.0.0.4:6379
wipe 10.0.0.2:6379
start 10.0.0.2:6379 10.0.0.3:6379
dump 10.0.0.4:6379
dump copies
----
10.0.0.4:6379 +10.000s > OK
10.0.0.4:6379 +10.000s > OK
10.0.0.4:6379 slave of 10.0.0.1:6379 (down) offset=0
10.0.0.1:6379 down disk=15 persistence=snapshots
10.0.0.2:6379 memory=0 disk=0 persistence=snapshots
10.0.0.3:6379 memory=1 disk=1 persistence=none
10.0.0.4:6379 memory=10 disk=10 persistence=aof
`
	result, err := Run(transcript, Options{})
	require.NoError(t, err)
	require.Equal(t, transcript, result.Text)
}

func TestStorageCommandErrors(t *testing.T) {
	const master = "master m1 10.0.0.1:6379"
	for commands, want := range map[string]string{
		"cluster persistence=tape":                                              "persistence must be",
		"cluster persistence=aof start=late":                                    "start must be",
		"cluster persistence=aof sync-replicas=1":                               "cannot be combined",
		"cluster\n" + master + " persistence=aof":                               "need persistence=",
		"cluster\n" + master + "\nwipe 10.0.0.1:6379":                           "needs persistence=",
		"cluster persistence=aof\n" + master + " offset=5":                      "cannot be combined",
		"cluster persistence=aof\n" + master + "\nwipe s1":                      "not a server",
		"cluster persistence=aof\n" + master + "\nrestart 10.0.0.1:6379 logged": "cannot be combined",
	} {
		_, err := Run(commands+"\n----\n", Options{})
		require.ErrorContains(t, err, want, commands)
	}
}
