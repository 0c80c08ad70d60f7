package syncrep

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

const history = "history"

func addr(n int) replication.Addr {
	ip := fmt.Sprint("10.0.0.", n)
	return replication.Addr{Host: ip, IP: ip, Port: 6379}
}

func member(n int) Member { return Member{addr(n), fmt.Sprint("run", n)} }

// record has the members 0 to n-1.
func record(n, k int) Record {
	r := Record{Epoch: 5, Replicas: k, ReplID: history}
	for i := range n {
		r.Members = append(r.Members, member(i))
	}
	return r
}

// group returns a master and its replicas at the given offsets. A server at -1 does not respond.
func group(offsets ...int64) []Server {
	var servers []Server
	master := &replication.Info{Role: replication.Master}
	for n, offset := range offsets {
		in := master
		if n > 0 {
			in = &replication.Info{Role: replication.Replica, LinkUp: true}
			master.Replicas = append(master.Replicas, replication.Reported{Host: addr(n).IP, Port: 6379, Online: offset >= 0})
		}
		in.RunID, in.ReplID, in.MasterOffset, in.Offset, in.Priority, in.SecondOffset = member(n).RunID, history, offset, offset, 100, -1
		if offset < 0 {
			in = nil
		}
		servers = append(servers, Server{Addr: addr(n), Info: in})
	}
	return servers
}

const encoded = "5 1 history former,70 10.0.0.0,10.0.0.0,6379,run0 10.0.0.1,10.0.0.1,6379,run1"

// Rule: SY-2.
func TestRecordEncoding(t *testing.T) {
	inherited, named := record(2, 1), record(2, 1)
	inherited.Inherited = replication.Position{ReplID: "former", Offset: 70}
	named.Members[0].Addr, named.Members[1].Addr = replication.Addr{Host: "redis-0", Port: 1}, replication.Addr{Host: "::1", IP: "::1", Port: 65535}
	require.Equal(t, encoded, inherited.String())
	for _, r := range []Record{{}, {Epoch: 9}, inherited, named, record(MaxMembers, MaxReplicas)} {
		parsed, err := Parse(r.String())
		require.NoError(t, err)
		require.Equal(t, r, parsed)
	}
}

var malformed = map[string]string{
	"5":                                "epoch",
	"0 0":                              "epoch",
	"9223372036854775808 0":            "epoch",
	"5 -1":                             "replica count",
	"5 32":                             "replica count",
	"5 1":                              "number of members",
	"5 0 history":                      "number of members",
	"5 1 history ,0 a,,1,x":            "number of members",
	record(MaxMembers+1, 1).String():   "number of members",
	"5 1 bad\nid ,0 a,,1,x b,,1,y":     "replication ID",
	"5 1 history former a,,1,x b,,1,y": "inherited",
	"5 1 history ,-1 a,,1,x b,,1,y":    "inherited",
	"5 1 history ,0 a,,1,x b,,1,x":     "member 2",
	"5 1 history ,0 a,,0,x b,,1,y":     "member 1",
	"5 1 history ,0 a,,1,x b,,65536,y": "member 2",
	"5 1 history ,0 a,,1,x ,,1,y":      "member 2",
	"5 1 history ,0 a,,1,x b,1,y":      "member 2",
	strings.Repeat("5", maxTextSize+1): "too long",
}

// Rule: SY-2.
func TestParseRejects(t *testing.T) {
	for text, want := range malformed {
		_, err := Parse(text)
		require.ErrorContains(t, err, want, "%.80q", text)
	}
}

func FuzzParse(f *testing.F) {
	f.Add(encoded)
	for text := range malformed {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		r, err := Parse(text)
		if err != nil {
			return
		}
		again, err := Parse(r.String())
		require.NoError(t, err)
		require.Equal(t, r, again)
		require.Equal(t, r.On(), r.Quorum() > 0)
		require.EqualValues(t, -1, r.Committed(""))
		require.EqualValues(t, -1, r.Assess(nil).Required)
	})
}

// Rule: SY-9.
func TestNoticeEncoding(t *testing.T) {
	for _, n := range []Notice{
		{RunID: "a"},
		{RunID: "a", Setting: Setting{2, true}, Record: record(3, 2), Voted: 7},
		{RunID: "a", Candidate: true},
		{RunID: "a", Enforcing: true},
		{RunID: "a", Repair: "b"},
		{RunID: "a", Repaired: []Repaired{{"b", 1}, {"c", 20}}},
	} {
		parsed, err := ParseNotice(append(n.Words(), "a later field"))
		require.NoError(t, err)
		require.Equal(t, n, parsed)
	}
	for repaired, isValid := range map[string]bool{"b": false, ":1": false, strings.Repeat("b:1 ", MaxMembers): true, strings.Repeat("b:1 ", MaxMembers+1): false} {
		_, err := ParseNotice(append((&Notice{RunID: "a"}).Words(), "", repaired))
		require.Equal(t, isValid, err == nil, repaired)
	}
	valid := Notice{RunID: "a"}
	_, err := ParseNotice(valid.Words()[:NoticeWords-1])
	require.Error(t, err)
	for k, bad := range []string{"", "32", "2", "5 1", "-1", "yes", ""} {
		words := valid.Words()
		words[k] = bad
		_, err := ParseNotice(words)
		require.Error(t, err, "field %d", k)
	}
}

// Rule: SY-7, SY-13.
func TestNoticeEarnsAndConfirms(t *testing.T) {
	own := record(3, 1)
	for _, c := range []struct {
		name            string
		record, voted   uint64
		candidate       bool
		earns, confirms bool
	}{
		{"candidate with the same record", 5, 7, true, true, false},
		{"candidate with a newer record", 6, 7, true, true, false},
		{"candidate with an older record", 4, 7, true, false, false},
		{"earlier candidacy", 5, 6, true, false, false},
		{"voted for another Sentinel", 5, 7, false, false, false},
		{"no vote since the record", 5, 5, false, false, true},
		{"older record without a vote", 4, 4, false, false, false},
		{"no notice", 0, 0, false, false, false},
	} {
		n := Notice{Record: Record{Epoch: c.record}, Voted: c.voted, Candidate: c.candidate}
		require.Equal(t, c.earns, n.Earns(&own, 7), c.name)
		require.Equal(t, c.confirms, n.Confirms(&own), c.name)
		require.True(t, n.Earns(&Record{Epoch: 5}, 7), "the mode is off")
	}
}
