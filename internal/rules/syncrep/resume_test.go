package syncrep

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/membership"
)

// Rule: SY-31.
func TestCleanStop(t *testing.T) {
	type change func(s []Server)
	gone := func(k int) change { return func(s []Server) { s[k].Info = nil } }
	crashed := func(k int) change { return func(s []Server) { s[k].CleanStop = membership.CleanStop{} } }
	early := func(s []Server) { s[0].Waited, s[1].Waited, s[2].Waited = false, false, false }
	for name, c := range map[string]struct {
		changes []change
		request Request
		server  int
		basis   Basis
		isClean bool
	}{
		"the master alone":                       {[]change{gone(1), gone(2)}, Request{}, 0, Complete, true},
		"the master keeps its place":             {[]change{gone(1)}, Request{}, 0, Complete, true},
		"both replicas":                          {[]change{gone(0)}, Request{}, 2, Complete, true},
		"a replica and one that kept running":    {[]change{gone(0), func(s []Server) { s[1] = group(20, 10)[1] }}, Request{}, 2, Complete, true},
		"wait-for-best-copy prevents no loss":    {[]change{gone(0)}, Request{WaitsForAll: true}, 2, Complete, true},
		"the master may still boot":              {[]change{gone(0), early}, Request{}, -1, NoBasis, true},
		"the master is loading":                  {[]change{func(s []Server) { s[0].Info.Loading = true }}, Request{}, -1, NoBasis, true},
		"the master has no append-only file yet": {[]change{gone(1), gone(2), func(s []Server) { s[0].Info.Priority = membership.PreparingPriority }}, Request{}, -1, NoBasis, true},
		"FORCE does not wait":                    {[]change{gone(0), early}, Request{Force: true}, 2, Complete, true},
		"all have returned":                      {[]change{early}, Request{}, 0, ColdStart, false},

		"one replica is too few":        {[]change{gone(0), gone(1)}, Request{}, -1, NoBasis, false},
		"the other one has crashed":     {[]change{gone(0), crashed(1)}, Request{}, -1, NoBasis, false},
		"the master has crashed":        {[]change{gone(1), gone(2), crashed(0)}, Request{}, -1, NoBasis, false},
		"a cloned disk":                 {[]change{gone(0), func(s []Server) { s[2].CleanStop = s[1].CleanStop }}, Request{}, -1, NoBasis, false},
		"another process has stopped":   {[]change{gone(0), func(s []Server) { s[2].CleanStop.RunID = "earlier" }}, Request{}, -1, NoBasis, false},
		"the record has a later master": {[]change{gone(0), func(s []Server) { s[2].CleanStop.Master = "earlier" }}, Request{}, -1, NoBasis, false},
		"it had discarded its data":     {[]change{gone(0), func(s []Server) { s[2].Info.Empty = true }}, Request{}, -1, NoBasis, false},
		"it has another history":        {[]change{gone(0), func(s []Server) { s[2].Info.ReplID = "other" }}, Request{}, -1, NoBasis, false},
	} {
		r, servers := record(3, 1), restarted(20, 10, 20)
		for k, m := range r.Members {
			servers[k].Waited, servers[k].CleanStop = true, membership.CleanStop{RunID: m.RunID, Master: r.Members[0].RunID}
		}
		for _, change := range c.changes {
			change(servers)
		}
		choice := decide(r, servers, c.request)
		require.Equal(t, []any{c.server, c.basis, c.isClean}, []any{choice.Server, choice.Basis, choice.IsCleanStop}, name)
		require.Equal(t, record(3, 1), r, "a claim changes no record")
	}
}
