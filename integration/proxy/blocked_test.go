package proxy

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/rules/blocked"
)

// A coordinated switchover closes the connections that wait on the master, instead of letting it
// reply -UNBLOCKED. Those that wait through the proxy stay open.
//
// Rule: G-38, P-44.
func TestSwitchoverDisconnectsBlockedClients(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name, sentinelRules, appRules string
		idleClients                   int
		disconnectsAll                bool
	}{
		{"with CLIENT LIST", "+client|list", "-@dangerous", 0, false},
		{"without CLIENT LIST", "", "", 0, true},
		{"with a list of 6 MB", "+client|list", "", 4000, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			d := deployMaster(t, 1)
			d.useSentinelUser(t, test.sentinelRules)
			app := d.addUser(t, test.appRules)
			worker, reader := d.login(t, app), d.login(t, app)
			worker.send("BLPOP jobs 600")
			reader.send("XREAD BLOCK 0 STREAMS events 0")
			d.awaitBlocked(t, app, 2)
			onServer(t, d.master(), "XGROUP CREATE stream workers $ MKSTREAM")
			var direct []*wireClient
			for _, command := range []string{"BRPOP idle 0", "BLMOVE idle other LEFT LEFT 600", "BZPOPMIN ranks 0", "WAIT 5 0",
				"XREAD BLOCK 0 STREAMS stream $", "XREADGROUP GROUP workers w BLOCK 0 STREAMS stream >"} {
				c := dialWire(t, d.master().Addr())
				c.send(command)
				direct = append(direct, c)
			}
			d.awaitBlocked(t, "default", len(direct))
			for range test.idleClients {
				dialWire(t, d.master().Addr()).expect("OK", "CLIENT SETNAME "+strings.Repeat("n", 1200))
			}

			d.switchover(t, "COORDINATED")
			for _, c := range direct {
				require.Equal(t, connectionClosed, c.readOrClosed())
			}
			require.Equal(t, "1, 1-1", d.connect(t).stepwise("RPUSH jobs job", "XADD events 1-1 f v"))
			// Without CLIENT UNBLOCK, the proxy needs the master's -UNBLOCKED. Valkey sends that only when
			// FAILOVER ends, and discards it if the CLIENT KILL of its demotion is already waiting.
			mayClose := test.appRules == "-@dangerous" && d.bed.Programs.Release.Is("valkey")
			if reply := worker.readOrClosed(); mayClose && reply == connectionClosed {
				d.connect(t).expect("[job]", "LRANGE jobs 0 -1")
			} else {
				require.Equal(t, "[jobs job]", reply)
			}
			reader.expectNext("[[events [[1-1 [f v]]]]]")
			require.Equal(t, test.disconnectsAll, strings.Contains(d.sentinel.Tail(1<<16), "disconnects all clients"))
		})
	}
}

// Without permission for CLIENT LIST, a switchover with no blocked client is no different.
//
// Rule: G-38.
func TestSwitchoverWithoutBlockedClientsDisconnectsNoneEarly(t *testing.T) {
	t.Parallel()
	d := deployMaster(t, 1)
	d.useSentinelUser(t, "")
	d.switchover(t, "COORDINATED")
	require.NotContains(t, d.sentinel.Tail(1<<16), "disconnects all clients")
}

// useSentinelUser makes the Sentinel log in as a user that has only the CLIENT subcommands of release 0.6.0, plus rules.
func (d *deployment) useSentinelUser(t *testing.T, rules string) {
	user := d.addUser(t, strings.TrimSpace("-client +client|setname +client|kill +client|pause +client|unpause "+rules))
	must(t)(d.sentinel.Do("SENTINEL", "SET", "mm", "auth-user", user, "auth-pass", "pw"))
	awaitConnections(t, d.master(), 2, func(c map[string]string) bool { return c["user"] == user })
	fixture.Until(t, patience, func() error {
		v, err := d.sentinel.Do("SENTINEL", "FAILOVER", "mm", "COORDINATED", "DRYRUN")
		if err == nil && v.Elems[0].Str != "yes" {
			return fmt.Errorf("the switchover is not possible: %v", v.Elems)
		}
		return err
	})
}

// Rule: G-38.
func TestEveryBlockingCommandIsKnown(t *testing.T) {
	t.Parallel()
	for _, command := range must(t)(deployMaster(t, 0).master().Do("ACL", "CAT", "blocking")).Elems {
		require.Contains(t, blocked.Commands(), command.Str)
	}
}
