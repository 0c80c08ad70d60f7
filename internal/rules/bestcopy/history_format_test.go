package bestcopy

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

// storedVersion1 is a word as files contain it. Later versions must still read it, so do not edit it.
const storedVersion1 = "1;10.0.0.1:6379;4096;1;" +
	"aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa1," +
	"bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb2@1500," +
	"ccccccccccccccccccccccccccccccccccccccc3@900@aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa1;" +
	"10.0.0.2:6379,[2001:db8::3]:6379;ddddddddddddddddddddddddddddddddddddddd4"

// Rule: D-3.
func TestStoredVersion1(t *testing.T) {
	a, b, c := strings.Repeat("a", 39)+"1", strings.Repeat("b", 39)+"2", strings.Repeat("c", 39)+"3"
	want := History{
		Branches: []Branch{{ID: a}, {b, a, 1500}, {c, a, 900}}, Pending: 1, Keys: 4096,
		Volatile: []string{"10.0.0.2:6379", "[2001:db8::3]:6379"}, RunID: strings.Repeat("d", 39) + "4",
	}
	h, master, err := ParseHistory(storedVersion1)
	require.NoError(t, err)
	require.Equal(t, want, h)
	require.Equal(t, "10.0.0.1:6379", master)
	require.Equal(t, storedVersion1, want.Format("10.0.0.1:6379"))
}

// Rule: D-3.
func TestHistoryRoundTrip(t *testing.T) {
	for word, h := range map[string]History{
		"1;m:1;0;0;a;;":       {Branches: []Branch{{ID: "a"}}},
		"1;m:1;0;1;a;;run":    {Branches: []Branch{{ID: "a"}}, Pending: 1, RunID: "run"},
		"1;m:1;7;0;a,b;r:1;":  {Branches: []Branch{{ID: "a"}, {ID: "b"}}, Keys: 7, Volatile: []string{"r:1"}},
		"1;m:1;0;0;a,b@0;;":   {Branches: []Branch{{ID: "a"}, {"b", "a", 0}}},
		"1;m:1;0;0;b@5@old;;": {Branches: []Branch{{"b", "old", 5}}},
	} {
		require.Equal(t, word, h.Format("m:1"))
		parsed, master, err := ParseHistory(word)
		require.NoError(t, err, word)
		require.Equal(t, h, parsed)
		require.Equal(t, "m:1", master)
	}
}

// Rule: D-3.
func TestEmptyHistoryHasNoWord(t *testing.T) {
	require.Empty(t, new(History).Format("m:1"))
	h, master, err := ParseHistory("")
	require.NoError(t, err)
	require.Zero(t, h)
	require.Empty(t, master)
}

// Rule: D-3.
func TestFormatOmitsWhatCannotBeRead(t *testing.T) {
	h := History{Branches: []Branch{{ID: "a"}}, RunID: "a;b", Volatile: []string{"r:1", "r 2", "r,3", `r"4`}}
	require.Equal(t, "1;m:1;0;0;a;r:1;", h.Format("m:1"))
	require.Len(t, h.Volatile, 4)
	require.Empty(t, h.Format("m;1"))
}

// Rule: D-2, D-3.
func TestLargestHistoryRoundTrips(t *testing.T) {
	h := History{Keys: math.MaxInt64, Pending: maxPending, RunID: strings.Repeat("f", 40)}
	for k := range 8 {
		h.Branches = append(h.Branches, Branch{fmt.Sprintf("a%039d", k), fmt.Sprintf("b%039d", k), math.MaxInt64})
	}
	for k := range 32 {
		h.Volatile = append(h.Volatile, fmt.Sprintf("%0*d", maxNameBytes, k))
	}
	parsed, _, err := ParseHistory(h.Format(strings.Repeat("m", maxNameBytes)))
	require.NoError(t, err)
	require.Equal(t, h, parsed)
}

// Rule: D-3.
func TestInvalidHistory(t *testing.T) {
	longName := strings.Repeat("n", maxNameBytes+1)
	for message, words := range map[string][]string{
		"it is longer than 32768 bytes":              {strings.Repeat("1", 32769)},
		"its version is not 1":                       {"2;m:1;0;0;a;;", ";m:1;0;0;a;;", "2;another layout", strings.Repeat("1", 16384)},
		"it has 6 fields instead of 7":               {"1;m:1;0;0;a;"},
		"it has 9 fields instead of 7":               {"1;m:1;0;0;a;;;;"},
		"its list of incomplete replicas is invalid": {"1;m:1;0;0;a;;;a,,b"},
		"its master address is invalid":              {"1;;0;0;a;;", "1;m 1;0;0;a;;", "1;" + longName + ";0;0;a;;"},
		"its key count is invalid":                   {"1;m:1;;0;a;;", "1;m:1;-1;0;a;;", "1;m:1;x;0;a;;", "1;m:1;9223372036854775808;0;a;;"},
		"its run ID is invalid":                      {"1;m:1;0;0;a;;a-b", "1;m:1;0;0;a;;" + strings.Repeat("a", 41)},
		"its replication ID number 9 is invalid":     {"1;m:1;0;0;a,b,c,d,e,f,g,h,i;;"},
		"its replication ID number 1 is invalid": {
			"1;m:1;0;0;;;", "1;m:1;0;0;a-b;;", "1;m:1;0;0;a@5;;", "1;m:1;0;0;" + replication.NoReplID + ";;",
			"1;m:1;0;0;" + strings.Repeat("a", 41) + ";;",
		},
		"its replication ID number 2 is invalid": {
			"1;m:1;0;0;a,;;", "1;m:1;0;0;a,b@;;", "1;m:1;0;0;a,b@-1;;", "1;m:1;0;0;a,b@x;;", "1;m:1;0;0;a,b@5@;;", "1;m:1;0;0;a,b@5@a@a;;",
		},
		"its number of pending replication IDs is invalid": {
			"1;m:1;0;;a;;", "1;m:1;0;-1;a;;", "1;m:1;0;2;a;;", "1;m:1;0;5;a,b,c,d,e,f;;",
		},
		"its list of servers without persistence is invalid": {
			"1;m:1;0;0;a;r:1,;", "1;m:1;0;0;a;r 1;", "1;m:1;0;0;a;" + longName + ";", "1;m:1;0;0;a;" + strings.Repeat("r,", 32) + "r;",
		},
	} {
		for _, word := range words {
			h, master, err := ParseHistory(word)
			require.EqualError(t, err, message, "%.80s", word)
			require.Zero(t, h)
			require.Empty(t, master)
		}
	}
}

// Any word is either rejected, or yields a history that can be stored, used and extended.
//
// Rule: D-3.
func FuzzParseHistory(f *testing.F) {
	for _, word := range []string{storedVersion1, "", "1;m;0;0;a@1@a;;", "1;m;0;2;a@1@b,b@2,a;r;run"} {
		f.Add(word)
	}
	f.Fuzz(func(t *testing.T, word string) {
		h, master, err := ParseHistory(word)
		if err != nil || word == "" {
			require.Zero(t, h)
			return
		}
		g := newGroup()
		g.History = &h
		g.masterFails()
		requireWellFormed(t, &g.Group, Request{}, Decide(&g.Group, Request{}))
		for _, id := range []string{"a", "new", "newer"} {
			parsed, _, err := ParseHistory(h.Format(master))
			require.NoError(t, err)
			require.Equal(t, h.Branches, parsed.Branches)
			require.Equal(t, h.Format(master), parsed.Format(master))
			h.Observe(started(id), Restart)
		}
	})
}

// Rule: D-3, SY-15.
func TestIncompleteReplicasAreStored(t *testing.T) {
	h := History{Branches: []Branch{{ID: "a"}}}
	require.True(t, h.SetIncomplete("r:1", true))
	require.False(t, h.SetIncomplete("r:1", true))
	require.Equal(t, "1;m:1;0;0;a;;;r:1", h.Format("m:1"))
	parsed, _, err := ParseHistory(h.Format("m:1"))
	require.NoError(t, err)
	require.Equal(t, h, parsed)
	require.True(t, h.SetIncomplete("r:1", false))
	require.Equal(t, "1;m:1;0;0;a;;", h.Format("m:1"))
}
