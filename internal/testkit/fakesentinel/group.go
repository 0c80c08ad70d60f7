package fakesentinel

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/admin"
	"gosentinel/internal/survey"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/resp"
)

// Replies maps commands, in lower case, to replies. A command that changes something is looked up
// by its first two words. The prefix "1: " limits an entry to Sentinel 1, where it takes precedence.
type Replies map[string]resp.Value

// Group is Sentinels 0 to 2, at 10.0.0.11 to 13, that monitor master m. It is safe for concurrent use.
type Group struct {
	*testbed.Scripted
	mu      sync.Mutex
	replies Replies
	effects []Replies
	changes []string
}

// Start runs the first Sentinels of the three until the test ends. Later replies override earlier ones.
func Start(t *testing.T, running int, replies ...Replies) *Group {
	t.Helper()
	network, err := testbed.NewScripted()
	require.NoError(t, err)
	t.Cleanup(func() { _ = network.Close() })
	g := &Group{Scripted: network, replies: Replies{
		"ping": resp.Status("PONG"), "sentinel proxy": resp.List(), "sentinel settings": resp.Err("NOPERM denied"),
		"info": resp.Str("redis_version:7.2.4\r\ngosentinel_version:0.2.0\r\n"), "sentinel master m": Master(""),
		"sentinel set": resp.OK, "sentinel forget": resp.OK, "sentinel config get *": resp.List(), "sentinel findings": resp.List(),
	}}
	for i := range running {
		g.Reply("sentinel myid", resp.Str(RunID(i)), i)
		g.Reply("sentinel sentinels m", resp.List(Peer((i+1)%3, ""), Peer((i+2)%3, "")), i)
		require.NoError(t, g.Serve(fmt.Sprintf("10.0.0.%d:26379", 11+i), func(args []string) []resp.Value { return []resp.Value{g.answer(i, args)} }))
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, more := range replies {
		maps.Copy(g.replies, more)
	}
	return g
}

func (g *Group) answer(i int, args []string) resp.Value {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !isChange(args) {
		return g.lookUp(i, strings.ToLower(strings.Join(args, " ")))
	}
	g.changes = append(g.changes, fmt.Sprintf("%d: %s", i, strings.Join(args[1:], " ")))
	reply := g.lookUp(i, "sentinel "+strings.ToLower(args[1]))
	if len(g.effects) > 0 {
		maps.Copy(g.replies, g.effects[0])
		g.effects = g.effects[1:]
	}
	return reply
}

func isChange(args []string) bool {
	isVerb := func(word string) bool {
		return slices.Contains([]string{"SET", "FORGET", "MAINTENANCE", "FAILOVER"}, word)
	}
	return len(args) > 3 && slices.ContainsFunc(args[1:4], isVerb) && args[len(args)-1] != "DRYRUN"
}

func (g *Group) lookUp(i int, command string) resp.Value {
	for _, key := range []string{fmt.Sprintf("%d: %s", i, command), command} {
		if reply, ok := g.replies[key]; ok {
			return reply
		}
	}
	if command == "sentinel masters" {
		return resp.List(g.lookUp(i, "sentinel master m"))
	}
	return resp.Err("ERR unknown subcommand")
}

// Reply sets the reply to a command on the given Sentinels, or on all.
func (g *Group) Reply(command string, reply resp.Value, only ...int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for i := range 3 {
		if len(only) == 0 || slices.Contains(only, i) {
			g.replies[fmt.Sprintf("%d: %s", i, command)] = reply
		}
	}
}

// AfterChanges applies one set of replies after each of the next changes, on whichever Sentinel they arrive.
func (g *Group) AfterChanges(effects ...Replies) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.effects = effects
}

// Changes returns the changes since the previous call, in the form "0: SET m quorum 2".
func (g *Group) Changes() (changes []string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	changes, g.changes = g.changes, nil
	return changes
}

// Client returns a client of Sentinel 0 whose timeout is long enough for a busy machine.
func (g *Group) Client(t *testing.T) *admin.Client {
	asker := survey.New(survey.Options{Dial: g.Dial}).Patient(time.Minute)
	t.Cleanup(asker.Close)
	return &admin.Client{Asker: asker, First: "10.0.0.11:26379", Program: "gosentinel", Progress: func(string) {}}
}

// RequireError fails the test unless err is an admin.Error of that kind that contains text.
func RequireError(t *testing.T, err error, kind admin.Kind, text string) {
	t.Helper()
	var typed *admin.Error
	require.ErrorAs(t, err, &typed, text)
	require.ErrorContains(t, err, text)
	require.Equal(t, kind, typed.Kind, err)
}

// Results returns a report's result for each Sentinel, separated by spaces.
func Results(report *admin.Report) string {
	var all []string
	for _, r := range report.Sentinels {
		all = append(all, r.Result)
	}
	return strings.Join(all, " ")
}
