package serverd

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-27.
func TestOnlyTrailingZerosAreTrimmed(t *testing.T) {
	const secondFile = "appendonlydir/appendonly.aof.2.incr.aof"
	const set, zeros = setCommand, lostBlock
	torn := set[:10]
	for _, tc := range []struct {
		name, config string
		before, want [2]string
	}{
		{"zeros", withAOF, [2]string{set, set + zeros}, [2]string{set, set}},
		{"interrupted command", withAOF, [2]string{set, set + torn + zeros}, [2]string{set, set}},
		{"aof-load-truncated no", withAOF + "aof-load-truncated no", [2]string{set, torn + zeros}, [2]string{set, torn}},
		{"zeros before an empty file", withAOF, [2]string{set + zeros, zeros}, [2]string{set, ""}},
		{"zeros before later commands", withAOF, [2]string{set + zeros, set}, [2]string{set + zeros, set}},
		{"other damage", withAOF, [2]string{set, zeros + set + zeros}, [2]string{set, zeros + set + zeros}},
		{"no zeros", withAOF, [2]string{set, set + torn}, [2]string{set, set + torn}},
		{"files that the server does not load", withSnapshots, [2]string{set, set + zeros}, [2]string{set, set + zeros}},
	} {
		h := newHost(t)
		h.writeAppendOnly()
		h.write(manifestFile, h.read(manifestFile)+"file appendonly.aof.2.incr.aof seq 2 type i\n")
		h.write(incrementFile, tc.before[0])
		h.write(secondFile, tc.before[1])
		h.start(tc.config)
		require.Equal(t, tc.want, [2]string{h.read(incrementFile), h.read(secondFile)}, tc.name)
		require.Equal(t, emptySnapshot, h.read(baseFile), tc.name)
		require.Equal(t, tc.want != tc.before, strings.Contains(h.log.String(), "trimmed zero bytes"), tc.name)
	}
}

// Rule: M-27.
func TestSingleAppendOnlyFileIsTrimmedUnlessItChanges(t *testing.T) {
	h := newHost(t)
	h.start(withAOF)
	require.Empty(t, h.log.String(), "a new server has no file")

	path := h.path("appendonly.aof")
	h.write("appendonly.aof", setCommand+lostBlock)
	before := stampOf(path)
	h.write("appendonly.aof", setCommand+lostBlock+setCommand)
	_, err := h.trimFile(path, before)
	require.ErrorContains(t, err, "another process")
	require.Equal(t, setCommand+lostBlock+setCommand, h.read("appendonly.aof"))

	h.write("appendonly.aof", setCommand+lostBlock)
	h.start(withAOF)
	require.Equal(t, setCommand, h.read("appendonly.aof"))
}
