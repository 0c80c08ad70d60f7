package versions

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// roleCommands have the same replies in gosentinel and in Valkey.
var roleCommands = strings.Split("SETROLE empty;SETROLE read +ping +sentinel|masters -@pathhash (+publish &a);SETROLE admin +@admin -acl|digest;"+
	"SETUSER u0 on >p +role role=read,empty,read;SETUSER u1 on >p role=admin -sentinel|myid;SETUSER u2 on >p role=admin resetroles;"+
	"SETUSER u0 role=;SETUSER u0 role=none;SETUSER u0 (role=read);SETROLE read on;SETROLE read reset;SETROLE read role=admin;"+
	"SETROLE read (+info;SETROLE read +nosuch;SETROLE a,b;SETROLE a'b;SETROLE é;SETROLE;SETROLE spare;DELROLE spare read;DELROLE spare spare none;"+
	"GETROLE none;DRYRUN u0 publish x 1;DRYRUN u1 acl digest;ROLES;USERS;LIST;DIGEST", ";")

func runRoleCommands(t *testing.T, s *testbed.Sentinel) (replies []string) {
	for _, command := range roleCommands {
		v, refusal := try(t, s, strings.Fields("ACL "+command)...)
		replies = append(replies, fmt.Sprint(command, ": ", refusal, v.Str, v.Int, testbed.Texts(v)))
	}
	return replies
}

// Rule: C-133, K-6.4a.
func TestRolesOfValkey(t *testing.T) {
	t.Parallel()
	users := []string{"u0", "u1", "u2"}
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		bed := fixture.BedOf(t, server)
		theirs := start(t, bed, testbed.Original)
		if _, refusal := try(t, theirs, "ACL", "ROLES"); refusal != "" {
			tier.NotApplicable(t, "roles need Valkey 9.2")
		}
		require.Equal(t, runRoleCommands(t, theirs), runRoleCommands(t, start(t, bed, testbed.Ours)))
		want, wantLines := granted(t, theirs, users), userRules(t, theirs)

		path := filepath.Join(bed.Dir, "users.acl")
		require.NoError(t, os.WriteFile(path, []byte(strings.Join(testbed.Texts(must(t, theirs, "ACL LIST")), "\n")), 0o644))
		withFile, err := bed.Sentinel("file", testbed.SentinelOptions{Kind: testbed.Original, Lines: []string{"aclfile " + path}})
		require.NoError(t, err)
		for _, s := range []*testbed.Sentinel{theirs, withFile} {
			for _, kind := range []testbed.Kind{testbed.Ours, testbed.Original} {
				try(t, s, "ACL", "SAVE") // it fails without an ACL file
				switchTo(t, s, kind)
				require.Equal(t, want, granted(t, s, users), "%s", kind)
			}
			require.Equal(t, wantLines, userRules(t, s))
		}
	})
}

// Rule: K-2.30, K-6.4a.
func TestRolesApplyToOpenConnections(t *testing.T) {
	t.Parallel()
	s := start(t, fixture.Bed(t), testbed.Ours, "sentinel state-config-file state", "user u on >p role=r", "role r +ping +subscribe &a")
	pinger, subscriber := dial(t, s), dial(t, s)
	must(t, pinger, "AUTH u p")
	must(t, pinger, "PING")
	must(t, subscriber, "AUTH u p")
	must(t, subscriber, "SUBSCRIBE a")
	require.Equal(t, []string{"u"}, testbed.Texts(must(t, s, "ACL GETROLE r").Elems[9]))
	require.Equal(t, []string{"r"}, testbed.Texts(must(t, s, "ACL GETUSER u").Elems[13]))

	must(t, s, "ACL SETROLE r -ping resetchannels")
	_, refusal := try(t, pinger, "PING")
	require.Contains(t, refusal, "NOPERM")
	_, err := subscriber.Do("PING")
	require.Error(t, err)
	require.NotErrorAs(t, err, new(testbed.ReplyError), "the connection is closed")

	s.Kill()
	require.NoError(t, s.Up())
	require.Contains(t, must(t, s, "ACL DRYRUN u ping").Str, "no permissions")
	text, err := os.ReadFile(s.Conf)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(s.Conf, []byte(strings.Replace(string(text), "&a", "&b", 1)), 0o644))
	must(t, s, "SENTINEL RELOAD")
	require.Equal(t, "OK", must(t, s, "ACL DRYRUN u ping").Str)
}
