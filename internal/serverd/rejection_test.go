package serverd

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/membership"
	"gosentinel/internal/wire/resp"
)

// edit changes the configuration file, and lets the supervisor read it twice.
func (h *host) edit(config string) {
	h.configure(config)
	h.followConfig(h.t.Context())
	h.followConfig(h.t.Context())
}

// Rule: M-26, M-70.
func TestFailedStartAndRejectedReloadMaskTheSameWords(t *testing.T) {
	needServer(t)
	for _, tc := range []struct{ line, public, logged string }{
		{"maxmemroy hunter2", ": maxmemroy: ", "maxmemroy"},
		{"maxmemory hunter2", ": maxmemory: ", "maxmemory"},
		{"hunter2 ~* +@all", ": ***: ", "hunter2"},
		{"user app on +hunter2", ": user: ", "+hunter2"},
		{"loadmodule hunter2.so", "read the supervisor's log", "hunter2.so"},
		{"requirepass maxclient\nmaxclient 1", ": ***: ", "***"},
	} {
		failed := newHost(t)
		failed.start(tc.line)
		failed.handleFailedStart(t.Context(), 1, false, "")

		running := newHost(t)
		running.server.set("CONFIG GET", listReply("maxmemory 0 maxclients 1"))
		running.start("")
		running.poll("")
		running.edit(tc.line)
		running.register(t.Context())

		for code, h := range map[string]*host{membership.StartFailed: failed, membership.ReloadRejected: running} {
			finding := h.sentinels[0].condition(code)
			require.Contains(t, finding, tc.public, code)
			require.NotContains(t, finding, "hunter2", code)
			require.Contains(t, h.log.String(), tc.logged, code)
		}
	}
}

// Rule: M-70.
func TestRejectedReloadRepeatsNoValue(t *testing.T) {
	needServer(t)
	h := newHost(t)
	h.server.set("CONFIG GET", listReply("maxmemory 0"))
	h.server.set("CONFIG SET", resp.Err("ERR CONFIG SET failed (possibly related to argument 'maxmemory')"))
	h.start("")
	h.poll("")
	h.edit("replica-announce-port hunter2")
	require.Contains(t, h.reloadFailure(), "no port for replication (found '***'); set port")
	require.Contains(t, h.log.String(), "hunter2")
	h.edit("maxmemory 1gb")
	require.Contains(t, h.reloadFailure(), "argument 'maxmemory'")
}
