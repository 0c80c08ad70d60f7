package serverd

import (
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/membership"
	"gosentinel/internal/wire/resp"
)

func synchronousHost(t *testing.T) *host {
	h := newHost(t)
	h.writeAppendOnly()
	h.report("role member sync-replicas 1", h.sentinels...)
	h.start(withAOF)
	return h
}

// stopAs runs the process runID with these INFO fields, and stops it cleanly.
func (h *host) stopAs(runID, fields string) {
	h.runID = runID
	h.poll(fields)
	h.data.notDurable = ""
	h.register(h.t.Context())
	h.stopCleanly()
	h.claimCleanStop()
}

// nextClaim starts the server, and returns the claim that the Sentinels receive.
func (h *host) nextClaim() string {
	h.start(withAOF)
	require.NotContains(h.t, h.read("dump.rdb.gosentinel"), "clean_stop", "the claim must be erased before the server starts")
	h.register(h.t.Context())
	return h.sentinels[0].condition(membership.Resumes)
}

// Rule: SY-31.
func TestMasterClaimsItsCleanStopOnce(t *testing.T) {
	h := synchronousHost(t)
	h.stopAs("first", "")
	require.NotEmpty(t, h.sentinels[0].condition(membership.Exited))
	require.Equal(t, "first first", h.nextClaim())
	h.stopAs("second", "role:slave master_host:127.0.0.1 master_port:1")
	require.Equal(t, "first first", h.nextClaim(), "the group had not resumed")
	require.Empty(t, h.nextClaim(), "the supervisor has crashed")
}

// Rule: SY-31.
func TestClaimNeedsTheFilesOfTheStop(t *testing.T) {
	for name, change := range map[string]func(h *host){
		"another snapshot with the same size and time": func(h *host) {
			at := modifiedAt(h.path("dump.rdb"))
			h.write("dump.rdb", strings.Replace(emptySnapshot, "9", "8", 1))
			require.NoError(t, os.Chtimes(h.path("dump.rdb"), at, at))
		},
		"a longer append-only file": func(h *host) { h.write(incrementFile, setCommand+setCommand) },
		"no snapshot":               func(h *host) { require.NoError(t, os.Remove(h.path("dump.rdb"))) },
	} {
		h := synchronousHost(t)
		h.stopAs("first", "")
		change(h)
		require.Empty(t, h.nextClaim(), name)
	}
}

// Rule: SY-31.
func TestReplicaClaimsOnlyAfterItsMastersExit(t *testing.T) {
	for name, c := range map[string]struct{ fields, exit, want string }{
		"the master exits":          {"", "master-exit old", "first old"},
		"the master moves":          {"", "", ""},
		"it has rejected a command": {"unexpected_error_replies:1", "master-exit old", ""},
	} {
		h := synchronousHost(t)
		var rounds atomic.Int32
		h.sentinels[1].on("SENTINEL REGISTER", func() resp.Value {
			if rounds.Add(1) <= 2 {
				return listReply("id b sync-replicas 1 master-exit pending")
			}
			return listReply("id b sync-replicas 1 " + c.exit)
		})
		h.stopAs("first", "role:slave "+c.fields)
		require.Empty(t, h.sentinels[0].condition(membership.Exited), name)
		require.Equal(t, c.want, h.nextClaim(), name)
	}
}
