package commit

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/syncrep"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
)

const (
	replID      = "1111111111111111111111111111111111111111"
	otherReplID = "2222222222222222222222222222222222222222"

	fullCommands = "INFO PUBLISH WAIT INFO"
)

// The sizes are computed independently of ownTraffic, so that the tests check that constant.
var (
	publishSize = int64(len(resp.AppendCommand(nil, "PUBLISH", syncrep.Channel, "")))
	getAckSize  = int64(len(resp.AppendCommand(nil, "REPLCONF", "GETACK", "*")))
)

// recordOf returns a record whose master has the host "m".
func recordOf(epoch uint64, k int, replicas ...string) *syncrep.Record {
	record := &syncrep.Record{Epoch: epoch, Replicas: k, ReplID: replID}
	for _, host := range append([]string{"m"}, replicas...) {
		record.Members = append(record.Members, syncrep.Member{Addr: replication.Addr{Host: host, Port: 6379}, RunID: host})
	}
	return record
}

// replica is a line of the master's INFO.
type replica struct {
	host    string
	offset  int64
	stalled bool // it ignores GETACK
	syncing bool
}

// group is a Barrier with the master that executes its commands.
type group struct {
	Barrier
	flight Flight
	t      *testing.T
	now    time.Duration

	role, replID string
	offset       int64
	replicas     []replica
	errors       map[string]string // by command
}

// newGroup returns an idle group with k = 1 and the member replica "a".
func newGroup(t *testing.T) *group {
	g := &group{t: t, now: time.Hour, role: "master", replID: replID, offset: 1000, replicas: []replica{{host: "a", offset: 1000}}}
	g.Follow(recordOf(1, 1, "a"))
	return g
}

func (g *group) infoText() string {
	text := fmt.Sprintf("# Replication\r\nrole:%s\r\nconnected_slaves:%d\r\n", g.role, len(g.replicas))
	for i, r := range g.replicas {
		state := "online"
		if r.syncing {
			state = "wait_bgsave"
		}
		text += fmt.Sprintf("slave%d:ip=%s,port=6379,state=%s,offset=%d,lag=0\r\n", i, r.host, state, r.offset)
	}
	return text + fmt.Sprintf("master_replid:%s\r\nmaster_repl_offset:%d\r\n", g.replID, g.offset)
}

// execute passes the replies to commands to the Barrier, and reports whether that finished it.
func (g *group) execute(commands ...[]string) (finished bool) {
	for _, command := range commands {
		require.False(g.t, finished, "the barrier finished before its last reply")
		text, failed := g.errors[command[0]]
		switch {
		case failed:
		case command[0] == "INFO":
			text = g.infoText()
		case command[0] == "PUBLISH":
			g.offset += publishSize
		default:
			g.requestAcknowledgements()
		}
		finished = g.Reply(&g.flight, g.now, text, failed)
	}
	return finished
}

func (g *group) requestAcknowledgements() {
	for i := range g.replicas {
		if !g.replicas[i].stalled {
			g.replicas[i].offset = g.offset
		}
	}
	g.offset += getAckSize
}

// run executes a whole barrier and returns the names of its commands.
func (g *group) run() (names string) {
	commands := g.Begin(&g.flight, g.now)
	require.True(g.t, g.execute(commands...))
	for _, command := range commands {
		names += " " + command[0]
	}
	return names[1:]
}

// write returns the ticket for the reply to a write that the master has just executed.
func (g *group) write() Ticket {
	g.offset += 30
	return g.Await(nil)
}

func (g *group) stall() {
	for i := range g.replicas {
		g.replicas[i].stalled = true
	}
}

func (g *group) expect(want Verdict, ticket Ticket, why ...any) {
	g.t.Helper()
	require.Equal(g.t, want, g.Release(ticket, nil, true), why...)
}
