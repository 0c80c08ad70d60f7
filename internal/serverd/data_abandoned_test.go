package serverd

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-71.
func TestAppendOnlyFilesAreSetAsideOnlyIfOutdated(t *testing.T) {
	const empty, hasKeys = "aof_enabled:0", "aof_enabled:0 db0:keys=1"
	type steps []func(*host)
	poll := func(info string) func(*host) { return func(h *host) { h.poll(info) } }
	save := func(info string) func(*host) { return func(h *host) { h.saveSnapshot(info) } }
	restart := func(config string) func(*host) { return func(h *host) { h.start(config) } }
	rewrite := func(h *host) { h.write(incrementFile, setCommand+setCommand) }
	for _, tc := range []struct {
		name, config string
		history      steps
		layout       string
	}{
		{"newer snapshot", withSnapshots, steps{poll(hasKeys), save(hasKeys)}, "abandoned/aof dump.rdb"},
		{"turned off at run time", withAOF, steps{poll(""), poll(empty), save(empty)}, "abandoned/aof dump.rdb"},
		{"no persistence", withNothing, steps{poll(hasKeys)}, "abandoned/aof"},
		{"no persistence, and an older snapshot", withNothing, steps{save(""), rewrite, poll(hasKeys)}, "abandoned/aof abandoned/dump.rdb"},
		{"crash before the first snapshot", withSnapshots, steps{poll(hasKeys)}, "aof"},
		{"only an older snapshot", withAOF, steps{save(""), rewrite, poll(hasKeys)}, "aof dump.rdb"},
		{"the server stayed empty", withSnapshots, steps{poll(empty), save(empty)}, "aof dump.rdb"},
		{"the server never finished loading", withNothing, steps{poll(hasKeys + " loading:1")}, "aof"},
		{"the files are in use", withAOF, steps{poll("db0:keys=1"), save("db0:keys=1")}, "aof dump.rdb"},
		{"other files were restored", withNothing, steps{poll(hasKeys), rewrite}, "aof"},
		{"BGREWRITEAOF", withNothing, steps{poll(hasKeys), rewrite, poll(hasKeys + " aof_last_rewrite_time_sec:0")}, "aof"},
		{"another server writes them", withSnapshots, steps{poll(hasKeys), rewrite, poll(hasKeys), save(hasKeys)}, "aof dump.rdb"},
		{"restart with appendonly no", withNothing, steps{poll(hasKeys), restart(withNothing)}, "abandoned/aof"},
	} {
		h := newHost(t)
		h.writeAppendOnly()
		h.start(tc.config)
		for _, step := range tc.history {
			step(h)
		}
		h.start(withAOF)
		require.Equal(t, tc.layout, h.layout(), tc.name)
		require.Equal(t, tc.layout == "abandoned/aof dump.rdb", h.loadsSnapshot(), tc.name)
	}
}
