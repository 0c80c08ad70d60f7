package serverd

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/membership"
)

// Rule: M-19, M-26.
func TestDataIsSetAsideOnlyIfDamagedAndSpare(t *testing.T) {
	needServer(t)
	const damaged, newer = setCommand + lostBlock + setCommand, "REDIS0999\xff"
	for _, tc := range []struct {
		name, config, file, text string
		status, spareVotes       int
		listened                 bool
		finding, layout          string
	}{
		{"damaged increment", withAOF, incrementFile, damaged, 1, 2, true, "Its next start copies the master", "damaged/aof"},
		{"damaged snapshot", withSnapshots, "dump.rdb", "not a snapshot", 1, 2, true, "Its next start copies the master", "aof damaged/dump.rdb"},
		{"minority", withAOF, incrementFile, damaged, 1, 1, true, "redis-check-aof --fix", "aof"},
		{"only copy", withSnapshots, "dump.rdb", "REDIS0009?", 1, 0, true, `damaged file dump.rdb.*restore a backup$`, "aof dump.rdb"},
		{"killed", withAOF, incrementFile, damaged, 137, 3, true, "exited with status 137", "aof"},
		{"address in use", withAOF, incrementFile, damaged, 1, 3, false, "before it opened its sockets", "aof"},
		{"damaged manifest", withAOF, manifestFile, "garbage", 1, 3, true, "damaged manifest", "aof"},
		{"newer format", withAOF, baseFile, newer, 1, 3, true, "format of a newer version", "aof"},
		{"unknown compression", withAOF, baseFile, "VCS\x7f\x7f\x7f\x7f\x7f\x7f\x7f\x7f", 1, 3, true, "format of a newer version", "aof"},
		{"intact files", withAOF, incrementFile, setCommand, 1, 3, true, "exited while loading", "aof"},
		{"damaged file that is not loaded", withSnapshots, incrementFile, damaged, 1, 3, true, "exited while loading", "aof"},
	} {
		h := newHost(t)
		h.report("reliance spare", h.sentinels[:tc.spareVotes]...)
		h.writeAppendOnly()
		h.write(tc.file, tc.text)
		h.start(tc.config)
		h.handleFailedStart(t.Context(), tc.status, tc.listened, "")
		require.Regexp(t, tc.finding, h.sentinels[0].condition(membership.StartFailed), tc.name)
		require.Equal(t, tc.layout, h.layout(), tc.name)
	}
}

// A script passes on no program name, so the server runs instead of its checker and rejects any data file.
//
// Rule: M-19.
func TestWrapperScriptDoesNotMakeDataLookDamaged(t *testing.T) {
	needServer(t)
	h := newHost(t)
	h.useScript(`exec redis-server "$@" --port 0`)
	h.report("reliance spare", h.sentinels...)
	h.write("dump.rdb", emptySnapshot)
	h.start(withSnapshots)
	h.handleFailedStart(t.Context(), 1, true, "")
	require.Equal(t, "dump.rdb", h.layout())
}
