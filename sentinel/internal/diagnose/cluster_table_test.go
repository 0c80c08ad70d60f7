package diagnose

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/cluster"
	"gosentinel/sentinel/status"
)

// redis-cli --cluster fix can lose keys of an open slot, so it is never advised while there is one.
//
// Rule: CL-82.
func TestSlotFindingsAndTheirRemedies(t *testing.T) {
	open := []int{9, 4}
	for _, tc := range []struct {
		unassigned int
		migrations Migrations
		codes      []Code
		first      string
	}{
		{1, Migrations{}, []Code{CodeSlotsLost}, `^1 slot not .*--cluster fix`},
		{1, Migrations{OpenSlots: open, IsInterrupted: true}, []Code{CodeSlotsLost}, `^1 slot not .*finish-migration c`},
		{0, Migrations{OpenSlots: open, UnchangedFor: StaleAfter}, []Code{CodeSlotsMoving}, `starting at slot 4`},
		{0, Migrations{OpenSlots: open, UnchangedFor: StaleAfter + 1}, []Code{CodeSlotsLost}, `finish-migration c`},
		{0, Migrations{Atomic: []string{"a:1"}, UnchangedFor: StaleAfter + 1}, []Code{CodeSlotsMoving}, `running on a:1`},
	} {
		c := Cluster{Name: "c", View: &cluster.View{Covered: cluster.Slots - tc.unassigned}, Migrations: tc.migrations}
		var found List
		c.Find(&found)
		require.Equal(t, tc.codes, codesIn(found), tc.first)
		assert.Regexp(t, tc.first, found[0].Text())
	}
}

// Rule: CL-82.
func TestMastersArePiledUpIfTheRestIsNoMajority(t *testing.T) {
	// Each letter is the host of one master, and the first master could move.
	for hosts, want := range map[string][]Code{
		"ab":    nil,
		"aab":   {CodeMastersPiledUp},
		"aabc":  {CodeMastersPiledUp},
		"aabcd": nil,
		"aaabc": {CodeMastersPiledUp},
	} {
		c := Cluster{RestoresRoles: true, Moves: []cluster.Move{{Shard: 0, To: "z:1"}}}
		for _, host := range hosts {
			c.Shards = append(c.Shards, PlacedShard{Name: "s", Host: string(host)})
		}
		var found List
		c.Find(&found)
		assert.Equal(t, want, codesIn(found), hosts)
	}
}

// Rule: CL-83.
func TestClusterExplanationLines(t *testing.T) {
	known := status.ClusterOverview{Name: "c", Shards: []string{"s1", "s2"}, Up: 1, Needed: 2}
	for _, tc := range []struct {
		explanation ClusterExplanation
		want        string
	}{
		{ClusterExplanation{IsUnknown: true}, `; no node has replied yet\n$`},
		{ClusterExplanation{IsUnknown: true, SeedError: "NOAUTH"}, `; NOAUTH\n$`},
		{
			ClusterExplanation{Overview: known, Sentences: []string{"up", "down"}, Refusing: []Subject{{Master: "s1", Host: "a", Port: 1}}},
			`^c: .*1 of 2 masters up, 2 needed.*\na:1, the master of s1, rejects.*\ns1: up\ns2: down\n$`,
		},
	} {
		assert.Regexp(t, tc.want, tc.explanation.Text())
	}
}

// Rule: CL-83.
func TestOnlyADeadMasterIsSaidToHaveStopped(t *testing.T) {
	for _, tc := range []struct {
		shard cluster.Lookout
		want  string
	}{
		{cluster.Lookout{Name: "s1", Master: cluster.Dead}, `has stopped; last reply: 2 s ago$`},
		{cluster.Lookout{Name: "s2", Master: cluster.Dead}, `has stopped; no valid reply`},
		{cluster.Lookout{Name: "s1", Master: cluster.Dead, Replaced: true}, `lost its address`},
	} {
		outlook := &cluster.Outlook{Shards: []cluster.Lookout{{Master: cluster.Up}, tc.shard, {Master: cluster.Up}}}
		c := ClusterMasters{Cluster: "c", Outlook: outlook, LastReply: map[string]string{"s1": "2 s ago"}}
		r := c.Reason()
		assert.Contains(t, r.Text, "2 of 3 masters of c up, 2 needed")
		require.Len(t, r.Sub, 1)
		assert.Regexp(t, tc.want, r.Sub[0].Text)
	}
}
