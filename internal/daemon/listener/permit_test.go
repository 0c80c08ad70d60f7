package listener

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/acl"
	"gosentinel/internal/wire/resp"
)

// A Caller is checked against the current users, like a RESP client.
//
// Rule: O-5, O-16, O-17.
func TestPermit(t *testing.T) {
	w := start(t, func(o *Options) { o.ProtectedMode, o.ACLLogMaxLen = true, 10 })
	info, masters := []string{"info"}, []string{"sentinel", "masters"}
	require.NoError(t, w.s.Permit(Caller{Local: true}, info, masters))
	require.ErrorIs(t, w.s.Permit(Caller{}, info), ErrProtected)
	require.ErrorIs(t, w.s.Permit(Caller{Local: true, Named: true, User: "none", Password: "x"}, info), ErrNoAuth)
	c := w.dial()
	c.ask("ACL SETUSER watcher on >pw +sentinel|masters", "+OK\r\n")
	c.ask("ACL SETUSER default >secret", "+OK\r\n")
	require.True(t, w.s.Permit(Caller{}, info) == ErrNoAuth, "a password is needed now, and strangers may give one")
	watcher := Caller{User: "watcher", Password: "pw", Named: true}
	require.NoError(t, w.s.Permit(watcher, masters))
	require.EqualError(t, w.s.Permit(watcher, masters, info), "NOPERM User watcher has no permissions to run the 'info' command")
	require.NoError(t, w.s.Permit(Caller{Password: "secret", Named: true}, info), "an empty name is default")
	require.False(t, w.s.Open())
	c.ask("AUTH secret", "+OK\r\n")
	c.ask("ACL LOG RESET", "+OK\r\n")
	require.Equal(t, uint64(2), w.s.stats.deniedAuth.Load()+w.s.stats.deniedCmd.Load())
}

// SENTINEL HISTORY asks the memory of the process, and never the loop.
//
// Rule: K-2.23.
func TestHistoryIsAskedOfTheMemory(t *testing.T) {
	w := start(t, func(o *Options) {
		o.History = func(args [][]byte) resp.Value { return resp.Str(string(args[2])) }
	})
	c := w.dial()
	c.ask("SENTINEL HISTORY mm", "$2\r\nmm\r\n")
	require.Empty(t, w.loop.sizes())
}

type reloadUsers struct {
	from  atomic.Pointer[acl.Users]
	names []string
}

func (*reloadUsers) Check() error { return nil }

func (r *reloadUsers) Reload(adopt func(*acl.Users, []string, []string)) error {
	adopt(r.from.Load(), r.names, nil)
	return nil
}

// A reload, which is how apply changes users, revokes a request before it replies and without the event loop.
//
// Rule: O-16a.
func TestReloadRevokesAdmittedRequests(t *testing.T) {
	file := &reloadUsers{names: []string{"viewer"}}
	w := start(t, func(o *Options) { o.Reloader = file })
	c := w.dial()
	for rules, ends := range map[string]bool{"": true, "on >pw resetchannels +@all": true, "on >pw >new &* +@all": false, "on >new &* +@all": false} {
		c.ask("ACL SETUSER viewer reset on >pw &* +@all", "+OK\r\n")
		var revoked atomic.Bool
		release, err := w.s.Admit(Caller{User: "viewer", Password: "pw", Named: true}, func() { revoked.Store(true) }, []string{"psubscribe", "*"})
		require.NoError(t, err)
		users := acl.New(w.s.o.Table, false)
		if rules != "" {
			_, err = users.SetUser("viewer", strings.Fields(rules))
			require.NoError(t, err)
		}
		file.from.Store(users)
		c.ask("SENTINEL RELOAD", "+OK\r\n")
		require.Equal(t, ends, revoked.Load(), rules)
		release()
		c.ask("CLIENT KILL TYPE pubsub", ":0\r\n")
	}
	require.Empty(t, w.loop.sizes())
}
