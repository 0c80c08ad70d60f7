package membership

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-105.
func TestStartWithFilesFromBeforeARecreation(t *testing.T) {
	member := []string{"self", "old"}
	for name, c := range map[string]struct {
		known    []string
		standing Standing
		masters  [3]string
		want     NodeStep
	}{
		"old disk":                   {member, Replaced, [3]string{"new", "new", "new"}, StartEmpty},
		"restarted Sentinels":        {member, Replaced, [3]string{"", "", "new"}, StartEmpty},
		"one outdated Sentinel":      {member, Replaced, [3]string{"old", "new", "new"}, StartEmpty},
		"new master is down":         {member, Secondary, [3]string{"new", "new", "new"}, AwaitNewerFiles},
		"at the new master's place":  {member, Named, [3]string{"new", "new", "new"}, AwaitNewerFiles},
		"ordinary restart":           {member, Replaced, [3]string{"old", "old", "old"}, StartNode},
		"one names a forgotten node": {member, Named, [3]string{"self", "gone", ""}, StartNode},
		"has not joined":             {nil, Replaced, [3]string{"new", "new", "new"}, StartNode},
		"the master is unknown":      {member, Replaced, [3]string{}, StartNode},
	} {
		node := StartingNode{HasTable: true, HasData: true, Known: c.known}
		for k, master := range c.masters {
			node.Reports = append(node.Reports, Report{SentinelID: strconv.Itoa(k), Voters: 3, Standing: c.standing, MasterID: master})
		}
		require.Equal(t, c.want, node.Next(), name)
	}
}

// Rule: M-102.
func TestStartOfANode(t *testing.T) {
	complete, noData, noTable := StartingNode{HasTable: true, HasData: true}, StartingNode{HasTable: true}, StartingNode{HasData: true}
	late := complete
	late.Waited = maxTakeoverWait
	for name, c := range map[string]struct {
		node      StartingNode
		standings [3]Standing
		want      NodeStep
	}{
		"replaced":                    {noData, [3]Standing{Replaced, Replaced, Overtaken}, StartNode},
		"replaced without a table":    {noTable, [3]Standing{Replaced, Replaced}, StartEmpty},
		"one says replaced":           {noTable, [3]Standing{Replaced, Secondary, Unmonitored}, AwaitOtherMaster},
		"one replies":                 {complete, [3]Standing{Replaced}, AwaitSentinels},
		"none replies":                {StartingNode{IsForming: true}, [3]Standing{}, AwaitSentinels},
		"running replica":             {complete, [3]Standing{Named, Overtaken}, AwaitTakeover},
		"no takeover":                 {late, [3]Standing{Overtaken, Overtaken}, StartNode},
		"cold start":                  {complete, [3]Standing{Named, Named}, StartNode},
		"cold start without data":     {noData, [3]Standing{Named, Named}, AwaitOtherMaster},
		"Sentinels without a state":   {complete, [3]Standing{Unmonitored, Unmonitored}, StartNode},
		"empty disks":                 {StartingNode{}, [3]Standing{Unmonitored, Unmonitored, Unmonitored}, AwaitOtherMaster},
		"forming":                     {StartingNode{IsForming: true}, [3]Standing{Unmonitored, Unmonitored}, StartNode},
		"recreated":                   {StartingNode{IsRecreated: true}, [3]Standing{Named, Named}, StartEmpty},
		"recreated, but with a table": {StartingNode{IsRecreated: true, HasTable: true}, [3]Standing{Named, Named}, AwaitOtherMaster},
		"forming, but serving":        {StartingNode{IsForming: true}, [3]Standing{Overtaken, Overtaken}, AwaitOtherMaster},
	} {
		for k, standing := range c.standings {
			report := Report{Standing: standing}
			if standing != "" && standing != Unmonitored {
				report.SentinelID, report.Voters = strconv.Itoa(k), len(c.standings)
			}
			c.node.Reports = append(c.node.Reports, report)
		}
		require.Equal(t, c.want, c.node.Next(), name)
	}
	twice := Report{SentinelID: "a", Voters: 3, Standing: Replaced}
	require.Equal(t, AwaitSentinels, StartingNode{Reports: []Report{twice, twice}}.Next())
}
