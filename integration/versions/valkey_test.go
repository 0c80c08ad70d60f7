package versions

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// Rule: C-134.
func TestLogFormatsMatchValkey(t *testing.T) {
	t.Parallel()
	valkey := fixture.Server(t, "valkey")
	variable := strings.NewReplacer("1", "0", "2", "0", "3", "0", "4", "0", "5", "0", "6", "0", "7", "0", "8", "0", "9", "0")
	pid, month := regexp.MustCompile(`^(pid=|\{"pid":|)\d+`), regexp.MustCompile(`00 [A-Z][a-z]{2} 0000`)
	for _, format := range []string{"legacy", "logfmt", "json"} {
		for _, timestamp := range []string{"legacy", "iso8601", "milliseconds"} {
			t.Run(format+"-"+timestamp, func(t *testing.T) {
				t.Parallel()
				bed := fixture.BedOf(t, valkey)
				monitor := fmt.Sprintf("sentinel monitor m 127.0.0.1 %d 2", bed.Port())
				line := func(kind testbed.Kind) (found string) {
					s := start(t, bed, kind, "log-format "+format, "log-timestamp-format "+timestamp, monitor)
					require.NoError(t, testbed.Until(time.Minute, func() error {
						if found = regexp.MustCompile(`.*\+monitor.*\n`).FindString(s.Tail(1 << 16)); found == "" {
							return fmt.Errorf("%s has not logged +monitor", s.Name)
						}
						return nil
					}))
					return month.ReplaceAllString(variable.Replace(pid.ReplaceAllString(found, "${1}0")), "DATE")
				}
				require.Equal(t, line(testbed.Original), line(testbed.Ours))
			})
		}
	}
}

var clientName = regexp.MustCompile(`(?m)^id=.* name=(\S*)`)

// filterCases are valid and invalid filters. <a> and <b> stand for client ids.
func filterCases() []string {
	filters := strings.Split("id <a> <b> name a;id <a> id <b>;not-id <a> <b>;not-id x;not-id 0;type primary;type pubsub;"+
		"name a;name b name a;flags N;flags PN;flags P;not-flags PN;ip 127.0.0.1;ip 127.0.0;capa r;db 16;db 99999999999;"+
		"lib-name L lib-ver 1;user u;not-user u;skipme yes;skipme no name me;maxage 99999999999999999;idle 9999;name;not-type normal", ";")
	for _, name := range strings.Fields("type addr laddr user skipme name flags lib-name lib-ver db capa ip") {
		for _, value := range []string{"", "0", "-1", "x"} {
			filters = append(filters, name+" "+value, "not-"+name+" "+value)
		}
	}
	return append(filters, "maxage 0", "maxage x", "idle 0", "idle x", "not-maxage 1", "not-idle 1")
}

// Each filter selects the same clients as in Valkey's Sentinel, or gives the same error.
//
// Rule: K-6.5.
func TestClientFiltersMatchValkey(t *testing.T) {
	t.Parallel()
	bed := fixture.BedOf(t, fixture.Server(t, "valkey"))
	filters := filterCases()
	replies := func(kind testbed.Kind) (all []string) {
		s := start(t, bed, kind, "user u on nopass +@all")
		clients := map[string]*testbed.Client{}
		ids := map[string]string{}
		// connect replaces the clients that are gone.
		connect := func(setups ...string) {
			for _, setup := range setups {
				name, commands, _ := strings.Cut(setup, ":")
				if c := clients[name]; c != nil {
					if _, err := c.Do("PING"); err == nil {
						continue
					}
				}
				c := dial(t, s)
				clients[name], ids[name] = c, fmt.Sprint(must(t, c, "CLIENT ID").Int)
				for command := range strings.SplitSeq("CLIENT SETNAME "+name+commands, ",") {
					must(t, c, command)
				}
			}
		}
		run := func(verb, filter string) {
			words := strings.NewReplacer("<a>", ids["a"], "<b>", ids["b"]).Replace(filter)
			v, refusal := try(t, clients["me"], strings.Split("CLIENT "+verb+" "+words, " ")...)
			names := map[string]bool{}
			for _, m := range clientName.FindAllStringSubmatch(v.Str, -1) {
				names[m[1]] = true
			}
			all = append(all, fmt.Sprint(verb, " ", filter, ": ", refusal, names, v.Int))
		}
		setups := []string{"me:", "a:,CLIENT SETINFO lib-name L,CLIENT SETINFO lib-ver 1,AUTH u x", "b:,SUBSCRIBE c"}
		connect(setups...)
		require.NoError(t, testbed.Until(time.Minute, func() error { // the readiness probe must be gone
			if list := must(t, clients["me"], "CLIENT LIST").Str; strings.Count(list, "\n") != 3 {
				return fmt.Errorf("clients: %s", list)
			}
			return nil
		}))
		for _, filter := range filters {
			connect(setups...)
			run("LIST", filter)
			run("KILL", filter)
		}
		connect(setups...)
		require.NoError(t, testbed.Until(time.Minute, func() error { // only the caller is active
			if list := must(t, clients["me"], "CLIENT LIST").Str; strings.Count(list, " idle=0 ") > 1 {
				return fmt.Errorf("clients: %s", list)
			}
			return nil
		}))
		run("LIST", "idle 1 skipme yes")
		require.NoError(t, testbed.Until(time.Minute, func() error {
			if list := must(t, clients["me"], "CLIENT LIST MAXAGE 1 SKIPME yes").Str; strings.Count(list, "\n") != 2 {
				return fmt.Errorf("clients: %s", list)
			}
			return nil
		}))
		run("KILL", "maxage 1")
		return all
	}
	require.Equal(t, replies(testbed.Original), replies(testbed.Ours))
}
