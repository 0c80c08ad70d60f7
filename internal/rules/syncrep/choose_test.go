package syncrep

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

func listed(n int, state string, offset int64) string {
	return fmt.Sprintf("slave0:ip=%s,port=6379,state=%s,offset=%d,lag=0\r\n", addr(n).IP, state, offset)
}

// Rule: SY-3.
func TestCommitted(t *testing.T) {
	for _, c := range []struct {
		name string
		k    int
		info string
		want int64
	}{
		{"the fastest member", 1, listed(1, "online", 10) + listed(2, "online", 20), 20},
		{"the second fastest", 2, listed(1, "online", 10) + listed(2, "online", 20), 10},
		{"too few", 2, listed(1, "online", 10), -1},
		{"not a member", 1, listed(1, "online", 10) + listed(9, "online", 99), 10},
		{"the master's own address", 1, listed(0, "online", 10), -1},
		{"another port", 1, strings.Replace(listed(1, "online", 10), "6379", "6380", 1), -1},
		{"in a full sync", 1, listed(1, "send_bulk", 10), -1},
		{"another replica has a member's address", 1, listed(1, "online", 20) + listed(1, "online", 10), 10},
		{"one of those two is in a full sync", 1, listed(1, "send_bulk", 0) + listed(1, "online", 20), -1},
		{"two connections of one member", 2, listed(1, "online", 10) + listed(1, "online", 20), -1},
	} {
		r := record(3, c.k)
		require.Equal(t, c.want, r.Committed(c.info), c.name)
	}
}

// Rule: SY-3.
func TestServesAndOnline(t *testing.T) {
	r, master := record(3, 1), group(10, 10, -1, 10)[0].Info
	require.True(t, r.Serves(master))
	require.Equal(t, 1, r.Online(master), "one member is offline, and one replica is not a member")
	require.False(t, r.Serves(&replication.Info{Role: replication.Master, ReplID: "restarted", ReplID2: history}))
	require.False(t, r.Serves(&replication.Info{Role: replication.Replica, ReplID: history}))
}

// Rule: SY-4.
func TestStanding(t *testing.T) {
	for name, c := range map[string]struct {
		change   func(s *Server)
		standing Standing
		offset   int64
	}{
		"in sync":         {func(*Server) {}, Valid, 100},
		"another address": {func(s *Server) { s.Addr = addr(9) }, Valid, 100},
		"unreachable":     {func(s *Server) { s.Info = nil }, Unreachable, -1},
		"loading":         {func(s *Server) { s.Info.Loading = true }, Loading, -1},
		"restarted":       {func(s *Server) { s.Info.RunID = "new" }, Restarted, 100},
		"flushed":         {func(s *Server) { s.Discarded = true }, Discarded, -1},
		"foreign":         {func(s *Server) { s.Info.ReplID = "other" }, OtherHistory, -1},
		"promoted":        {func(s *Server) { s.Info.ReplID, s.Info.ReplID2, s.Info.SecondOffset = "new", history, 81 }, Valid, 80},
		"divergent tail":  {func(s *Server) { s.Info.ReplID = "former" }, Valid, 70},
		"not yet moved":   {func(s *Server) { s.Info.ReplID, s.Info.MasterOffset = "former", 60 }, Valid, 60},
	} {
		r, servers := record(2, 1), group(100, 100)
		r.Inherited = replication.Position{ReplID: "former", Offset: 70}
		c.change(&servers[1])
		require.Equal(t, Report{c.standing, 1, c.offset}, r.Assess(servers).Reports[1], name)
	}
}

// Rule: SY-5.
func TestRequiredOffset(t *testing.T) {
	for _, c := range []struct {
		name            string
		k               int
		offsets         []int64
		inherited, want int64
	}{
		{"both replicas", 1, []int64{-1, 10, 20}, 0, 20},
		{"one replica is not enough", 1, []int64{-1, 10, -1}, 0, -1},
		{"each replica has every write", 2, []int64{-1, 10, -1}, 0, 10},
		{"the master's unconfirmed tail", 1, []int64{30, 10, 20}, 0, 20},
		{"the master alone", 1, []int64{30, -1, -1}, 0, 30},
		{"inherited writes", 1, []int64{-1, 10, 20}, 25, 25},
		{"inherited writes without a quorum", 1, []int64{-1, -1, 30}, 25, -1},
	} {
		r := record(3, c.k)
		r.Inherited = replication.Position{ReplID: "former", Offset: c.inherited}
		a := r.Assess(group(c.offsets...))
		require.Equal(t, c.want, a.Required, c.name)
		for n, offset := range c.offsets {
			require.Equal(t, c.want >= 0 && offset >= c.want, a.Complete(n), "%s: server %d", c.name, n)
		}
	}
}

// Whatever fails after a commit, each server that may be promoted has the write, and one exists
// if at most k members failed.
//
// Rule: SY-3, SY-4, SY-5.
func TestCommitAndElectionOverlap(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 20000 {
		n := 2 + random.IntN(6)
		r, offsets, info := record(n, 1+random.IntN(n-1)), []int64{20}, ""
		for i := 1; i <= n; i++ { // the last one is not a member
			offsets = append(offsets, random.Int64N(21))
			info += listed(i, "online", random.Int64N(offsets[i]+1))
		}
		committed, servers, failed := r.Committed(info), group(offsets...), 0
		for i := range n {
			if random.IntN(3) > 0 {
				continue
			}
			failed++
			offsets[i] = -1
			switch s := &servers[i]; random.IntN(4) {
			case 0:
				s.Info = nil
			case 1:
				s.Info.RunID, s.Info.MasterOffset = fmt.Sprint("restarted", i), 0
			case 2:
				s.Discarded = true
			case 3:
				s.Info.ReplID, s.Info.MasterOffset = "other", 99
			}
		}
		a, promotable := r.Assess(servers), false
		for i := range servers {
			if a.Complete(i) && (i == n || offsets[i] < committed) {
				t.Fatalf("k=%d, offsets %v: server %d may lack the write at %d", r.Replicas, offsets, i, committed)
			}
			promotable = promotable || a.Complete(i)
		}
		if failed <= r.Replicas && !promotable {
			t.Fatalf("k=%d, offsets %v: no server may be promoted", r.Replicas, offsets)
		}
	}
}

// Rule: SY-6.
func TestSelectionKept(t *testing.T) {
	selection := Select(group(100, 100)[1].Info)
	for name, change := range map[string]func(in *replication.Info){
		"":           func(*replication.Info) {},
		"restarted":  func(in *replication.Info) { in.RunID = "new" },
		"loading":    func(in *replication.Info) { in.Loading = true },
		"flushed":    func(in *replication.Info) { in.Empty = true },
		"less data":  func(in *replication.Info) { in.SecondOffset = 100 },
		"other data": func(in *replication.Info) { in.ReplID2 = "other" },
	} {
		in := &replication.Info{RunID: "run1", Role: replication.Master, ReplID: "new", ReplID2: history, MasterOffset: 100, SecondOffset: 101}
		change(in)
		require.Equal(t, name == "", selection.Kept(in), name)
	}
}

// Rule: SY-6.
func TestPromoted(t *testing.T) {
	r, s := record(3, 1), &group(-1, 10, 20)[2]
	s.Info.ReplID = "new"
	want := Record{6, 1, "new", replication.Position{ReplID: history, Offset: 20}, []Member{member(2), member(0), member(1)}}
	require.Equal(t, want, r.Promoted(6, s, 20))

	s.Info.RunID = "restarted"
	want.Inherited, want.Members[0].RunID = replication.Position{}, "restarted"
	require.Equal(t, want, r.Promoted(6, s, -1), "it replaces the member at its address, and inherits nothing")
}
