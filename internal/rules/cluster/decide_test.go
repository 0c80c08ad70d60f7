package cluster

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// outlook reads a world: for each shard how its master is (up, dead, silent), and what
// else is known of it. Lost ones have had time to be agreed on, and been silent for long.
func outlook(level Level, shards ...string) *Outlook {
	o := &Outlook{Level: level, Now: time.Hour, NodeTimeout: 2 * time.Second}
	for k, text := range shards {
		words := strings.Fields(text)
		s := Lookout{Name: fmt.Sprintf("drx/m%d", k+1), Promising: true, Answered: true}
		s.Master = map[string]Sight{"up": Up, "dead": Dead, "silent": Silent}[words[0]]
		s.Lost, s.Silent = s.Master != Up, s.Master == Silent
		if s.Master == Up {
			s.HeardAt = o.Now
		} else {
			s.SilentAt = o.Now - time.Minute
		}
		for _, word := range words[1:] {
			switch word {
			case "stranded":
				s.Stranded = true
			case "unfit":
				s.Unfit, s.Lost = true, true
			case "replaced":
				s.Replaced = true
			case "outdated":
				s.NoneCurrent = true
			case "full":
				s.CannotWrite, s.Lost = true, true
			case "linked":
				s.Linked = true
			case "doubtful":
				s.Doubtful = true
			case "mute":
				s.HeardAt = o.Now - time.Hour/2
			case "ordered":
				s.OrderedAt = o.Now - time.Second
			case "reached":
				s.Reached = true
			case "taken":
				s.Taken = "10.0.0.3:6381"
			case "hopeless":
				s.Promising = false
			case "unagreed":
				s.Lost = false
			case "unanswered":
				s.Answered = false
			case "ok":
				s.Witness = "10.0.0.2:6382"
			case "node-silent":
				s.Silent = true
			case "lately":
				s.HeardAt = o.Now - time.Second
			default:
				panic(word)
			}
		}
		o.Shards = append(o.Shards, s)
	}
	return o
}

// regrouped had the last of its masters come back that long ago.
func regrouped(o *Outlook, ago time.Duration) *Outlook {
	o.ReturnedAt = o.Now - ago
	return o
}

// The rows of CL-31, each with a world beside it in which only what it asks for is other.
//
// Rule: CL-30, CL-31, CL-32, CL-33, CL-34.
func TestDecide(t *testing.T) {
	for _, c := range []struct {
		name   string
		o      *Outlook
		of     int
		act    Act
		row    int
		always bool
	}{
		{"watch", outlook(Watch, "dead", "dead", "up"), 0, Wait, 1, false},
		{"unfit", outlook(Rescue, "up unfit", "up", "up"), 0, Force, 16, false},
		{"an unfit master votes", outlook(Rescue, "up unfit", "dead", "up"), 0, Force, 16, false},
		{"unfit masters take turns", outlook(Rescue, "up unfit", "up unfit", "up"), 1, Wait, 9, false},
		{"unfit without a majority", outlook(Rescue, "up unfit", "dead", "dead"), 0, Wait, 16, false},
		{"an unfit master delays no rescue", outlook(Rescue, "up unfit", "dead", "dead"), 1, TakeOver, 13, false},
		{"replaced", outlook(Rescue, "dead replaced", "up", "up"), 0, Force, 17, false},
		{"replaced at level watch", outlook(Watch, "dead replaced", "up", "up"), 0, Wait, 1, false},
		{"a witness counts a replaced master", outlook(Rescue, "dead replaced ok", "up"), 0, TakeOver, 13, false},
		{"a witness may reach an unresponsive master", outlook(Rescue, "dead replaced ok", "silent", "up"), 0, Wait, 8, false},
		{"no node has reported since the failure", outlook(Rescue, "dead unanswered", "dead", "up"), 0, Wait, 3, false},
		{"one of three: the cluster elects", outlook(Rescue, "dead", "up", "up"), 0, Wait, 7, false},
		{"… but not what was lost with others", outlook(Rescue, "dead stranded", "up", "up"), 0, Force, 4, false},
		{"… and not while it may be about to answer", regrouped(outlook(Rescue, "silent stranded", "up", "up"), time.Second), 0, Wait, 4, false},
		{"… if it has a process", regrouped(outlook(Rescue, "dead stranded", "up", "up"), time.Second), 0, Force, 4, false},
		{"… nor if it had the time to", regrouped(outlook(Rescue, "silent stranded", "up", "up"), 3*time.Second), 0, Force, 4, false},
		{"… and with crash it is hurried", outlook(Crash, "dead", "up", "up"), 0, Force, 5, false},
		{"… unless it is only silent", outlook(Crash, "silent", "up", "up"), 0, Wait, 7, false},
		{"… or its replica still hears it", outlook(Crash, "dead linked", "up", "up"), 0, Wait, 7, false},
		{"… which fast hurries", outlook(Fast, "silent", "up", "up"), 0, Force, 5, false},
		{"… one after the other", outlook(Crash, "dead", "dead", "up", "up", "up"), 1, Wait, 9, false},
		{"… unless the other is left to the cluster", outlook(Crash, "silent", "dead", "up", "up", "up"), 1, Force, 5, false},
		{"… or cannot be helped", outlook(Crash, "dead hopeless", "dead", "up", "up", "up"), 1, Force, 5, false},
		{"… which holds for the rest of a rescue", outlook(Rescue, "dead stranded", "silent stranded", "up", "up", "up"), 1, Wait, 9, false},
		{"two of three", outlook(Rescue, "dead", "dead", "up"), 0, TakeOver, 13, false},
		{"… of which the other may be about to die", outlook(Crash, "dead", "up doubtful", "up"), 0, Wait, 4, false},
		{"… or has said nothing since", outlook(Crash, "dead", "up mute", "up"), 0, Wait, 4, false},
		{"… of which one may have been promoted unheard", outlook(Crash, "dead", "dead ordered", "up"), 0, Wait, 11, false},
		{"… one after the other", outlook(Rescue, "dead", "dead", "up"), 1, Wait, 9, false},
		{"… never twice", outlook(Rescue, "dead taken", "dead", "up"), 0, Wait, 9, false},
		{"… for which the next does not wait", outlook(Rescue, "dead taken", "dead", "up"), 1, TakeOver, 13, false},
		{"… whose first has no replica", outlook(Rescue, "dead hopeless", "dead", "up"), 1, TakeOver, 13, false},
		{"… of which a node knows nothing yet", outlook(Rescue, "dead ok", "dead", "up"), 0, Wait, 8, false},
		{"… which crash does not wait for", outlook(Crash, "dead ok", "dead", "up"), 0, TakeOver, 13, false},
		{"… where both are dead", outlook(Crash, "dead ok", "silent", "up"), 0, Wait, 8, false},
		{"… even if the silent master is not yet ODOWN", outlook(Crash, "dead ok", "silent unagreed", "up"), 0, Wait, 8, false},
		{"… on which Sentinels do not agree", outlook(Rescue, "dead", "dead unagreed", "up"), 0, Wait, 12, false},
		{"a host with two of three, and no node of the third", outlook(Rescue, "silent", "silent", "up"), 0, TakeOver, 13, false},
		{"… that has been silent for a moment", outlook(Rescue, "silent lately", "silent", "up"), 0, Wait, 11, false},
		{"… that other nodes still reach", outlook(Rescue, "silent reached", "silent", "up"), 0, Wait, 11, false},
		{"… with a node of the third", outlook(Rescue, "silent", "silent", "up node-silent"), 0, Wait, 10, false},
		{"… that may be cut off with the third", outlook(Rescue, "silent", "dead node-silent", "up doubtful node-silent"), 0, Wait, 10, false},
		{"… that an operator knows to be gone", outlook(Rescue, "silent", "silent", "up node-silent"), 0, TakeOver, 13, true},
		{"a cluster of one shard", outlook(Rescue, "dead"), 0, TakeOver, 13, false},
		{"… whose host is silent", outlook(Rescue, "silent"), 0, Wait, 10, false},
		{"a cluster of two", outlook(Rescue, "dead", "up"), 0, TakeOver, 13, false},
	} {
		c.o.Always = c.always
		d := Decide(c.o, c.of)
		require.Equal(t, c.act, d.Act, "%s: %s", c.name, d.Because)
		require.Equal(t, c.row, d.Row, c.name)
		require.NotEmpty(t, d.Because, c.name)
		require.Equal(t, d.Row == 11 && !c.o.Shards[0].Reached || d.Row == 4 && d.Act == Wait && c.o.ReturnedAt > 0, d.Until > 0, c.name)
	}
	partial := outlook(Rescue, "silent", "silent", "up")
	partial.Partial = true
	require.Equal(t, 10, Decide(partial, 0).Row, "silent masters that need no full coverage go on")
}

// The page for 3 a.m. quotes what is said.
//
// Rule: CL-83.
func TestPageQuotes(t *testing.T) {
	var said strings.Builder
	for _, o := range []*Outlook{
		outlook(Rescue, "dead", "up", "up"), outlook(Rescue, "dead ok", "dead", "up"), outlook(Rescue, "silent lately", "silent", "up"),
		outlook(Rescue, "silent"), outlook(Rescue, "dead", "dead unagreed", "up"), outlook(Rescue, "dead taken"),
	} {
		said.WriteString(Decide(o, 0).Because + "\n")
	}
	page, err := os.ReadFile("../../../docs/guides/cluster.md")
	require.NoError(t, err)
	_, table, _ := strings.Cut(string(page), "## Troubleshooting")
	table, _, _ = strings.Cut(table, "\n## ")
	quotes := 0
	for row := range strings.Lines(table) {
		quote, _, _ := strings.Cut(strings.TrimPrefix(row, "| `"), "` |")
		if !strings.HasPrefix(row, "| `") || !strings.Contains(quote, "…") || strings.HasPrefix(quote, "maintenance") { // which is no decision
			continue
		}
		quotes++
		require.Contains(t, said.String(), strings.Trim(quote, "… "))
	}
	require.Equal(t, 6, quotes)
}

// The layout that the page begins with: pairs on three hosts, after the first has been
// away and come back.
//
// Rule: CL-81.
func TestIfLost(t *testing.T) {
	o := outlook(Rescue, "up", "up", "up")
	nodes := []int{2, 2, 2}
	redis1, redis2, redis3 := []Home{{0, false, false}, {1, false, false}}, []Home{{1, true, false}, {2, false, false}}, []Home{{2, true, false}, {0, true, false}}
	require.Equal(t, LossNothing, IfLost(o, nodes, redis1, true).Verdict)
	require.Equal(t, LossSelf, IfLost(o, nodes, redis2, true).Verdict)
	require.Equal(t, LossRescue, IfLost(o, nodes, redis3, true).Verdict)
	require.Equal(t, LossNobody, IfLost(o, nodes, redis3, false).Verdict)
	// An answer that is on its way changes nothing.
	o.Shards[1].Doubtful = true
	require.Equal(t, LossSelf, IfLost(o, nodes, redis2, true).Verdict)
	require.Equal(t, LossSelf, IfLost(o, nodes, []Home{{0, true, false}}, true).Verdict)
	require.Equal(t, LossRescue, IfLost(o, nodes, redis3, true).Verdict)
	o.Partial = true
	require.Equal(t, LossAsk, IfLost(o, nodes, redis3, true).Verdict)
	require.Equal(t, LossData, IfLost(o, []int{1, 2, 2}, redis3, true).Verdict)
	require.Equal(t, LossData, IfLost(o, nodes, []Home{{0, false, false}, {0, true, false}}, true).Verdict)
	// A replica that could not be promoted is none, yet may serve on where it is cut off.
	require.Equal(t, Loss{Verdict: LossData, Shard: 1}, IfLost(o, []int{2, 1, 2}, redis2, true))
	require.Equal(t, LossNothing, IfLost(o, []int{2, 1, 2}, []Home{{1, false, true}}, true).Verdict)
	o.Level = Watch
	require.Equal(t, LossNobody, IfLost(o, nodes, redis3, true).Verdict)
	require.Equal(t, "cluster-failover is watch", IfLost(o, nodes, redis3, true).Because)
	require.True(t, LossAsk.Worse(LossRescue))
}

// Rule: CL-47.
func TestOutdatedReplicaIsLeftToTheCluster(t *testing.T) {
	for _, level := range []Level{Crash, Fast} {
		require.Equal(t, Force, Decide(outlook(level, "dead", "up", "up"), 0).Act)
		require.Equal(t, Wait, Decide(outlook(level, "dead outdated", "up", "up"), 0).Act)
	}
	require.Equal(t, Force, Decide(outlook(Crash, "up unfit outdated", "up", "up"), 0).Act, "the cluster would never act")
}

// Rule: CL-48.
func TestMasterThatCannotWriteIsReplacedByACurrentReplica(t *testing.T) {
	require.Equal(t, Force, Decide(outlook(Rescue, "up full", "up", "up"), 0).Act)
	require.Equal(t, Wait, Decide(outlook(Watch, "up full", "up", "up"), 0).Act)
	for _, o := range []*Outlook{outlook(Crash, "up full outdated", "up", "up"), outlook(Crash, "up full", "dead", "dead")} {
		d := Decide(o, 0)
		require.Equal(t, Wait, d.Act)
		require.Contains(t, d.Because, "cannot write to its disk")
	}
}

// Rule: CL-32.
func TestNoElectionIsPromisedWithoutAReplica(t *testing.T) {
	o := outlook(Rescue, "dead", "up", "up")
	require.Contains(t, Decide(o, 0).Because, "will elect")
	o.Shards[0].NoReplica = true
	require.Contains(t, Decide(o, 0).Because, "no replica responds")
}
