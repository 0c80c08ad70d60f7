package outages

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/systemd"
	"gosentinel/internal/testkit/tier"
)

// busRefusal is invented. It has no word such as "error", because a server's text need not have one.
const busRefusal = "The cluster bus has no TLS. To run it that way, set cluster-bus-port-protected-mode no"

// refusingServer wraps the real server. It refuses only as a cluster node, so temporary servers start.
const refusingServer = `#!/bin/sh
server=/opt/bin/${0##*/}
case "$*" in *"--cluster-enabled no"* | --version) exec $server "$@" ;; esac
%s
`

// Rule: M-19, M-65.
func TestApplyShowsWhyANodeRefuses(t *testing.T) {
	tier.Gate(t)
	fixture.NeedsRedis(t)
	bed := fixture.Bed(t)
	s := systemd.New(t, bed, 3)
	var ips []string
	for _, h := range s.Hosts {
		ips = append(ips, h.IP)
		h.StartJournald()
	}
	s.Run(fmt.Sprintf("gosentinel init shop --shards 3 --no-tls --valkey=%t %s", bed.Programs.Release.Is("valkey"), strings.Join(ips, " ")))
	for _, tc := range []struct{ name, script, options, want string }{
		{"log", `echo "1:M 01 Jan 2027 00:00:00.000 # ` + busRefusal + `"; exit 1`, "", busRefusal},
		{"standard error", `printf '\n*** FATAL CONFIG FILE ERROR ***\n%s\n' '` + busRefusal + `' >&2; exit 1`, "", busRefusal},
		{"reply", `exec $server "$@" <<EOF` + "\n$(sed 's/^user admin .*/& -cluster|meet/')\nEOF", "--timeout 10s", "rejects CLUSTER MEET: NOPERM"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			path := fmt.Sprintf("/usr/local/bin/%s-server", bed.Programs.Release.Product)
			for _, h := range s.Hosts {
				h.Write("var/tmp/wrapper", fmt.Sprintf(refusingServer, tc.script), 0o755)
				h.Run("mv /var/tmp/wrapper " + path)
			}
			out, err := s.Try("gosentinel apply shop " + tc.options)
			require.Error(t, err)
			require.Contains(t, out, tc.want)
			t.Log(out)
		})
	}
}
