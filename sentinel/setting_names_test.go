package sentinel

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/sentinel/internal/diagnose"
)

// Rule: G-85, G-87, G-9.
func TestSettingsMatchByNameOrIP(t *testing.T) {
	st := around(watched("mm", "10.0.0.1", 6379, 2), 2, 2)
	st.Masters[0].Replicas[1] = conf.Endpoint{Host: "10.0.0.4", Port: 7000}
	st.Zones = []conf.Pair{{Key: "rack.example", Value: "a"}, {Key: "192.0.2.0/24", Value: "b"}}
	r := newRig(t, st)
	m := r.c.byName["mm"]
	first, second := m.replicas[0], m.replicas[1]
	port := ":" + itoa(first.addr.Port)
	m.options.PreferZone = "a,c"
	m.options.Candidates = []conf.Pair{{Key: "backup.example" + port, Value: "never"}, {Key: "typo.example" + port, Value: "never"}, {Key: "192.0.2.1" + port, Value: "avoid"}}
	r.wait(findingsPeriod * 2)
	unmatched := func() (texts []string) {
		m.eachInstance(func(i *instance) { i.infoAt = r.c.now.Mono })
		for _, f := range r.c.findings(m) {
			if f.Code == diagnose.CodeUnmatchedCandidate || f.Code == diagnose.CodeUnmatchedZone {
				texts = append(texts, f.Text())
			}
		}
		return texts
	}
	require.True(t, r.c.mayBeExcluded(second))

	r.step(Resolved{Host: "backup.example", IPs: []string{"192.0.2.9", first.addr.IP}})
	r.step(Resolved{Host: "rack.example", IPs: []string{second.addr.IP}})
	r.step(Resolved{Host: "typo.example", Reason: "no such host"})
	require.False(t, r.c.mayBeExcluded(second))
	require.Equal(t, "never", r.c.candidateSetting(first))
	require.Empty(t, r.c.candidateSetting(second))
	require.Equal(t, "a", r.c.zone(&second.instance))
	require.Equal(t, 1, r.c.decision(m).preferenceOrder(second.name), "its zone is preferred")
	require.Equal(t, 2, r.c.decision(m).preferenceOrder(first.name))
	require.Equal(t, []string{
		"candidate typo.example" + port + " never has no effect: the host name does not resolve. Correct or remove the setting",
		"candidate 192.0.2.1" + port + " avoid has no effect: it matches no known server of mm. Correct or remove the setting",
		"prefer-zone c has no effect: no known server of mm is in that zone. Correct the name or add a zone-of line",
		"zone-of 192.0.2.0/24 b has no effect: it matches no known server or Sentinel. Correct or remove the setting",
	}, unmatched())

	r.wait(findingsPeriod)

	r.step(Resolved{Host: "backup.example", Reason: "timeout"})
	require.Equal(t, "never", r.c.candidateSetting(first), "a DNS outage must not lift the exclusion")

	// The reverse: the replica is known by name, and the line has another IP of that name.
	first.addr.Host, m.options.Candidates = "backup.example", []conf.Pair{{Key: "192.0.2.9" + port, Value: "never"}}
	require.Equal(t, "never", r.c.candidateSetting(first))
}
