package production

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/tier"
)

// Rule: M-21.
func TestHostOfTheURLIsRemovedOnlyWithoutClients(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.NeedsRedis(t)
	s := newSite(t, fixture.Programs)
	first := s.hosts[0]
	s.run("gosentinel init mymaster "+first.IP+" "+s.hosts[1].IP+" "+s.hosts[2].IP+" "+s.hosts[3].IP, apply)
	s.run(first.admin("6380", "BLPOP jobs 300") + " >/dev/null 2>&1 &")
	s.run("gosentinel init mymaster --remove " + first.IP)
	s.awaitReply(apply+" --dry-run 2>&1 | grep -c 'proxy still has 1 client'", "1")
	s.run(s.hosts[1].admin("6380", "LPUSH jobs done"))
	s.awaitReply(apply+" --dry-run >/dev/null && echo accepted", "accepted")
	require.Contains(t, s.run(apply), "Up to date")
}
