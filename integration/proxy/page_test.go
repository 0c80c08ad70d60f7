package proxy

import (
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// guideACL returns the one ACL SETUSER command in the clients guide that grants the given permission.
func guideACL(t *testing.T, permission string) []string {
	t.Helper()
	page, err := os.ReadFile("../../docs/guides/clients.md")
	require.NoError(t, err)
	rules := regexp.MustCompile(`(?m)^ {4}ACL SETUSER .* `+regexp.QuoteMeta(permission)+`( .*)?$`).FindAllString(string(page), -1)
	require.Len(t, rules, 1, "rules with %s", permission)
	return strings.Fields(rules[0])
}

// The guide's ACL rules let the proxy write, and the Sentinel denies none of its requests.
func TestSentinelACLsOfTheGuide(t *testing.T) {
	t.Parallel()
	for kind, permission := range map[testbed.Kind]string{testbed.Ours: "+sentinel|lease", testbed.Original: "+sentinel|is-master-down-by-addr"} {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			bed := fixture.Bed(t)
			master, err := bed.Redis("redis", testbed.RedisOptions{})
			require.NoError(t, err)
			s, err := bed.Sentinel("sentinel", testbed.SentinelOptions{Kind: kind, Pass: "admin", Lines: []string{
				"sentinel monitor mm 127.0.0.1 " + strconv.Itoa(master.Port) + " 1",
			}})
			require.NoError(t, err)
			must(t)(s.Do(guideACL(t, "+sentinel|myid")...))
			must(t)(s.Do(guideACL(t, permission)...))

			// The read-only endpoint makes the proxy query the replicas too.
			d := open(t, bed, []*testbed.Sentinel{s}, "--sentinel-user", "proxy", "--sentinel-pass", "proxy-password",
				"--hold", "30000", "--read-only-listen", "127.0.0.1:"+strconv.Itoa(bed.Port()))
			require.Equal(t, "OK", text(t, d.client(t), "SET", "a", "1"))
			require.Empty(t, must(t)(s.Do("ACL", "LOG")).Elems)
		})
	}
}
