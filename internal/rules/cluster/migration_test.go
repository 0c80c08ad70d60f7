package cluster

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: CL-41.
func TestParseSelf(t *testing.T) {
	a, b := strings.Repeat("a", 40), strings.Repeat("b", 40)
	other := b + " 10.0.0.2:6379@16379,myself master - 0 0 2 connected 100-16383\n"
	own := a + " 10.0.0.1:6379@16379 myself,master - 0 0 1 connected 0-99 [5->-" + b + "] [200-<-" + b + "]\n"
	for _, text := range []string{other + own, own + other, strings.ReplaceAll(other+own, "\n", "\r\n")} {
		me, open, err := ParseSelf(text)
		require.NoError(t, err)
		require.Equal(t, a, me.ID)
		require.Equal(t, []Range{{0, 99}}, me.Slots)
		require.Equal(t, []Migration{{5, false, b}, {200, true, b}}, open)
		n, err := ParseLineOf(text, b)
		require.NoError(t, err)
		require.Equal(t, []Range{{100, 16383}}, n.Slots)
	}
	for _, text := range []string{"", other, own[:len(own)-1], " myself\n", strings.Replace(own, "[5", "[16384", 1), strings.Replace(own, "->-", "-?-", 1)} {
		_, _, err := ParseSelf(text)
		require.Error(t, err, "%q", text)
	}
}

// Rule: CL-42.
func TestImportedKeys(t *testing.T) {
	require.Zero(t, ImportedKeys("# Commandstats\r\ncmdstat_restore:calls=3,usec=9\r\n"))
	require.EqualValues(t, 12, ImportedKeys("# Commandstats\r\ncmdstat_restore-asking:calls=12,usec=14,usec_per_call=14.00\r\n"))
}

// Rule: CL-41.
func TestEndsOfAMigration(t *testing.T) {
	var m Map
	m.Hear([]Node{
		{ID: "source", Master: true, Myself: true, Slots: []Range{{0, 99}}},
		{ID: "target", Master: true, Slots: []Range{{100, 16383}}},
		{ID: "replica", Of: "target"},
		{ID: "empty", Master: true},
	}, 0)
	v := m.View()
	both := []string{"source", "target"}
	require.Subset(t, v.Ends("source", Migration{Slot: 5, Peer: "target"}), both)
	require.Subset(t, v.Ends("replica", Migration{Slot: 5, Importing: true, Peer: "source"}), both)
	require.Subset(t, v.Ends("target", Migration{Slot: 5, Importing: true, Peer: "replaced since"}), both)
	require.Contains(t, v.Ends("source", Migration{Slot: 5, Peer: "empty"}), "source")
	require.Nil(t, v.Ends("source", Migration{Slot: 100, Peer: "target"}), "the target owns the slot already")
}

// Rule: CL-31, CL-41.
func TestDecideHoldsUnsafeShards(t *testing.T) {
	for name, tc := range map[string]struct {
		o          *Outlook
		unsafe, of int
		want       Act
	}{
		"takeover":                     {outlook(Rescue, "dead", "dead", "up"), 0, 0, Wait},
		"takeover of another shard":    {outlook(Rescue, "dead", "dead", "up"), 1, 0, Wait},
		"rest of a rescue":             {outlook(Rescue, "dead stranded", "up", "up"), 0, 0, Wait},
		"early election":               {outlook(Fast, "silent", "up", "up"), 0, 0, Wait},
		"early election of a safe one": {outlook(Crash, "dead", "dead", "up", "up", "up"), 0, 1, Force},
	} {
		tc.o.Always = true
		require.NotEqual(t, Wait, Decide(tc.o, 0).Act, name)
		tc.o.Unpolled = "10.0.0.3:6381"
		require.Equal(t, RowUnpolled, Decide(tc.o, 0).Row, name)

		tc.o.Unpolled, tc.o.Shards[tc.unsafe].Unsafe = "", &Risk{Kind: RiskOpenSlot, Slot: 5, Source: "a:1"}
		d := Decide(tc.o, tc.of)
		require.Equal(t, tc.want, d.Act, name)
		if tc.want == Wait {
			require.Contains(t, d.Because, "slot 5 is being migrated", name)
			require.Contains(t, d.Because, "SENTINEL FAILOVER "+tc.o.Shards[tc.unsafe].Name, name)
		}
	}
}
