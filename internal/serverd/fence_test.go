package serverd

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const fenceFile = "dump.rdb.fence.gosentinel"

// pollLimit lets the supervisor see a min-replicas-to-write, and returns the value that the server has afterwards.
func (h *host) pollLimit(value string) string {
	const set = "CONFIG SET min-replicas-to-write "
	h.server.set("CONFIG GET", listReply("min-replicas-to-write "+value))
	h.server.set("INFO", infoReply("min_slaves_good_slaves:2"))
	earlier := len(h.server.commands(set))
	h.checkReadiness(h.t.Context())
	for _, command := range h.server.commands(set)[earlier:] {
		value = strings.TrimPrefix(command, set)
	}
	return value
}

func (h *host) restartsFenced(config string) bool {
	h.start(config)
	require.NoError(h.t, h.loadFence())
	return strings.Contains(strings.Join(h.config.arguments(""), " "), "--min-replicas-max-lag 10 --min-replicas-to-write 1000002")
}

// Rule: M-43.
func TestFenceLastsUntilItIsLifted(t *testing.T) {
	const config = withAOF + "min-slaves-to-write 1\n"
	h := newHost(t)
	h.writeAppendOnly()
	h.start(config)
	edit := []string{"min-replicas-to-write", "2", "timeout", "5", "min-replicas-max-lag", "0"}
	for _, own := range []string{"1", "5", "1000000", "9999999"} {
		require.Equal(t, own, h.pollLimit(own))
		require.NoFileExists(t, h.path(fenceFile))
		require.Equal(t, edit, h.withoutFenceSettings(edit))
	}

	require.Equal(t, "1000002", h.pollLimit("1000001"))
	require.Equal(t, "version 1\nnumber 1\n", h.read(fenceFile))
	require.True(t, h.restartsFenced(config))
	require.Equal(t, "1000002", h.pollLimit("1000000"), "a further import")
	require.Equal(t, "1", h.sentinels[0].condition("fence"))
	require.Equal(t, []string{"timeout", "5"}, h.withoutFenceSettings(edit))

	require.Equal(t, "1", h.pollLimit("0"))
	require.False(t, h.restartsFenced(config))
	h.report("role master fence 1", h.sentinels...)
	require.Equal(t, "1", h.pollLimit("1"), "the Sentinels have missed the lifting")
	h.report("role master fence 3", h.sentinels[0])
	require.Equal(t, "1000002", h.pollLimit("1"))
	h.report("role master fence 4", h.sentinels[0])
	require.Equal(t, "1", h.pollLimit("1000002"))
}

// Rule: M-43.
func TestFenceAndItsFile(t *testing.T) {
	h := newHost(t)
	h.write(fenceFile, "version 1\nnumber 1\n")
	require.True(t, h.restartsFenced(withNothing))
	require.False(t, h.restartsFenced(withAOF), "an emptied server may join another group")

	require.NoError(t, os.MkdirAll(h.path(fenceFile+"/obstacle"), 0o700))
	require.Equal(t, "1000001", h.pollLimit("1000001"), "a fence that is not stored is not acknowledged")
	require.NoError(t, os.RemoveAll(h.path(fenceFile)))

	h.writeAppendOnly()
	h.write(fenceFile, "version 2\n")
	require.ErrorContains(t, h.loadFence(), "delete "+h.path(fenceFile))
}

// Rule: M-43.
func TestReplicaDropsTheFenceOfAnotherGroup(t *testing.T) {
	h := newHost(t)
	h.writeAppendOnly()
	h.write(fenceFile, "version 1\nnumber 1\n")
	require.True(t, h.restartsFenced(withAOF))
	for _, report := range []string{"role replica", "role pending fence 0", "role master fence 0"} {
		h.report(report, h.sentinels...)
		require.Equal(t, "1000002", h.pollLimit("1000002"), report)
	}
	h.report("role replica fence 0", h.sentinels...)
	require.Equal(t, "0", h.pollLimit("1000002"))
	require.False(t, h.restartsFenced(withAOF))
}
