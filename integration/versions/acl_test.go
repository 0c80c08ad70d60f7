package versions

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// probes are harmless requests, one for each group of permissions.
var probes = strings.Split("ping;info cpu;role;publish a b;publish x b;acl users;acl whoami;client id;client list;"+
	"sentinel help;sentinel myid;sentinel masters;sentinel primaries;sentinel master m;sentinel primary m;"+
	"sentinel get-master-addr-by-name m;sentinel get-primary-addr-by-name m", ";")

// recategorized are the probes whose ACL categories changed in Redis 7.0. A file does
// not name the server that wrote it, so gosentinel uses the newer categories.
var recategorized = []string{"role", "acl whoami", "client id", "sentinel help"}

// createUsers creates random users from all categories and commands that the server
// lists, and from the rules of newer servers. The server rejects those it lacks.
func createUsers(t *testing.T, s *testbed.Sentinel) (names []string) {
	c := dial(t, s)
	var all []string
	for _, category := range testbed.Texts(must(t, c, "ACL CAT")) {
		all = append(all, "@"+category)
		all = append(all, testbed.Texts(must(t, c, "ACL CAT "+category))...)
	}
	slices.Sort(all)
	all = slices.Compact(all)
	create := func(rules ...string) {
		name := fmt.Sprint("u", len(names))
		must(t, c, "ACL SETUSER "+name+" on >p resetchannels")
		for _, rule := range rules {
			try(t, c, "ACL", "SETUSER", name, rule)
		}
		names = append(names, name)
	}
	for some := range slices.Chunk(all, 8) {
		for _, sign := range []string{"+", "-"} {
			create(strings.Fields("+@all -@admin " + sign + strings.Join(some, " "+sign))...)
		}
	}
	probed := strings.Fields(`@all @admin @dangerous @slow @fast @connection @pubsub sentinel client acl client|id sentinel|nosuch
		sentinel|masters sentinel|primaries sentinel|master sentinel|primary sentinel|get-primary-addr-by-name`)
	other := []string{"alldbs", "resetdbs", "db=3,0", "&a", "allchannels", "%R~k", "(+sentinel|primary db=1)", "(+publish &x)"}
	random := rand.New(rand.NewPCG(1, 2))
	for range 60 {
		rules := []string{other[random.IntN(len(other))]}
		for range 5 {
			rules = append(rules, []string{"+", "+", "-"}[random.IntN(3)]+probed[random.IntN(len(probed))])
		}
		create(rules...)
	}
	return names
}

// granted lists, per user, the probes that the Sentinel does not deny.
func granted(t *testing.T, s *testbed.Sentinel, users []string) map[string][]string {
	c := dial(t, s)
	result := map[string][]string{}
	for _, user := range users {
		must(t, c, "AUTH "+user+" p")
		for _, probe := range probes {
			_, refusal := try(t, c, strings.Fields(probe)...)
			if !strings.HasPrefix(refusal, "NOPERM") {
				result[user] = append(result[user], probe)
			}
		}
	}
	return result
}

// userRules is ACL LIST with the words of each line sorted: the order of command
// rules in Redis 7.0 differs from one process to the next.
func userRules(t *testing.T, s *testbed.Sentinel) (lines []string) {
	for _, line := range testbed.Texts(must(t, s, "ACL LIST")) {
		lines = append(lines, strings.Join(slices.Sorted(strings.FieldsSeq(line)), " "))
	}
	return lines
}

// Users written by a server's Sentinel gain no permission in gosentinel, and are the
// same in that Sentinel after gosentinel has rewritten them.
//
// Rule: C-133, K-2.17.
func TestUsersSurviveTheRoundTrip(t *testing.T) {
	t.Parallel()
	for _, store := range []string{"sentinel.conf", "aclfile"} {
		t.Run(store, func(t *testing.T) {
			t.Parallel()
			fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
				bed := fixture.BedOf(t, server)
				var lines []string
				if store == "aclfile" {
					path := filepath.Join(bed.Dir, "users.acl")
					require.NoError(t, os.WriteFile(path, nil, 0o644))
					lines = append(lines, "aclfile "+path)
				}
				s := start(t, bed, testbed.Original, lines...)
				restart := func(kind testbed.Kind) {
					if store == "aclfile" {
						must(t, s, "ACL SAVE")
					}
					switchTo(t, s, kind)
				}
				users := createUsers(t, s)
				restart(testbed.Original) // compare with what the server reads from its own file
				want, wantLines := granted(t, s, users), userRules(t, s)

				restart(testbed.Ours)
				got := granted(t, s, users)
				for _, user := range users {
					for _, probe := range probes {
						isAlias := strings.Contains(probe, "primar")
						ours, theirs := slices.Contains(got[user], probe), slices.Contains(want[user], probe)
						switch {
						case server.Release.Before(7, 0) && slices.Contains(recategorized, probe):
						case isAlias && !server.Release.Is("valkey"): // the server has no such command
						case !ours && isAlias: // denied with the master spelling
						case !ours && server.Release.Before(7, 0) && strings.HasPrefix(probe, "publish"): // 6.2 ignores its channel
						case ours != theirs:
							t.Errorf("%s: allowed %v, in the server %v, for %v", probe, ours, theirs, must(t, s, "ACL GETUSER "+user))
						}
					}
				}

				restart(testbed.Original)
				require.Equal(t, want, granted(t, s, users))
				require.Equal(t, wantLines, userRules(t, s))
			})
		})
	}
}
