package survey

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/resp"
)

// says is a Sentinel that answers from a table: the command in lower case, and its
// replies.
func says(table map[string]resp.Value) testbed.Answers {
	return func(args []string) []resp.Value {
		v, ok := table[strings.ToLower(strings.Join(args, " "))]
		if !ok {
			v = resp.Err("ERR No such master with that name")
		}
		return []resp.Value{v}
	}
}

func pairs(text string) resp.Value {
	var all []resp.Value
	for _, word := range strings.Fields(text) {
		name, value, _ := strings.Cut(word, "=")
		all = append(all, resp.Str(name), resp.Str(value))
	}
	return resp.List(all...)
}

// node is a Sentinel that watches mm at an address and knows two others.
func node(id, version, master string, epoch int, others ...string) map[string]resp.Value {
	mm := pairs(fmt.Sprintf("name=mm ip=%s port=6379 flags=master config-epoch=%d quorum=2 num-other-sentinels=%d last-ok-ping-reply=61 down-after-milliseconds=1000",
		master, epoch, len(others)))
	peers := make([]resp.Value, len(others))
	for i, other := range others {
		peers[i] = pairs("ip=" + other + " port=26379 runid=" + other + " flags=sentinel voted-leader=" + id + " voted-leader-epoch=" + fmt.Sprint(epoch))
	}
	return map[string]resp.Value{
		"info": resp.Str(version + "\r\nsentinel_tilt:0\r\n"), "sentinel myid": resp.Str(id),
		"sentinel masters": resp.List(mm), "sentinel master mm": mm, "sentinel sentinels mm": resp.List(peers...),
		"sentinel replicas mm": resp.List(
			pairs("ip=10.0.0.2 port=6379 flags=slave slave-priority=100 slave-repl-offset=5 runid=b"),
			pairs("ip=10.0.0.3 port=6379 flags=slave slave-priority=100 slave-repl-offset=7 runid=c"),
			pairs("ip=10.0.0.4 port=6379 flags=slave slave-priority=0 slave-repl-offset=9 runid=d")),
		"sentinel ckquorum mm": resp.Status("OK 3 usable Sentinels. Quorum and failover authorization can be reached"),
	}
}

func network(t *testing.T, nodes map[string]map[string]resp.Value) *Asker {
	t.Helper()
	net, err := testbed.NewScripted()
	require.NoError(t, err)
	t.Cleanup(func() { net.Close() })
	for address, table := range nodes {
		require.NoError(t, net.Serve(address, says(table)))
	}
	a := New(Options{Dial: net.Dial})
	t.Cleanup(a.Close)
	return a
}

// One Sentinel leads to the others; who cannot be asked and who says otherwise
// than most stand in the table, too.
//
// Rule: O-12, O-26.
func TestSurvey(t *testing.T) {
	a := network(t, map[string]map[string]resp.Value{
		"one:26379":   node("one", "redis_version:7.2.4\r\ngosentinel_version:0.2.0", "10.0.0.1", 5, "two", "three", "four"),
		"two:26379":   node("two", "redis_version:7.0.15", "10.0.0.1", 5, "one", "three", "four"),
		"three:26379": node("three", "redis_version:7.0.15", "10.0.0.9", 4, "one", "two", "four"),
	})
	s, err := a.Survey(t.Context(), "one:26379", Query{Deep: true, Explain: true})
	require.NoError(t, err)
	var seen []string
	for i := range s.Sentinels {
		seen = append(seen, fmt.Sprint(s.Sentinels[i].Address, " ", s.Sentinels[i].Kind(), " ", s.Sentinels[i].Version(), " ", s.Sentinels[i].Err))
	}
	require.Equal(t, []string{"one:26379 gosentinel 0.2.0 <nil>", "four:26379   four:26379: connection refused",
		"three:26379 original 7.0.15 <nil>", "two:26379 original 7.0.15 <nil>"}, seen)

	tables := s.Tables()
	require.Len(t, tables, 1)
	require.Equal(t, "10.0.0.1:6379", tables[0].Address)
	require.EqualValues(t, 5, tables[0].Epoch)
	v := s.Views("mm")
	require.Equal(t, []bool{false, false, true, false}, []bool{v.Sentinels[0].Disagrees, v.Sentinels[1].Disagrees, v.Sentinels[2].Disagrees, v.Sentinels[3].Disagrees})
	require.Equal(t, "connection refused", v.Sentinels[1].Error)
	require.Equal(t, "one", v.Sentinels[3].Vote)
	require.EqualValues(t, 4, *v.Sentinels[2].ConfigEpoch)
	require.Nil(t, v.Sentinels[1].ConfigEpoch)
	require.Len(t, v.Sentinels[0].Instances, 7)

	e := s.Sentinels[3].Masters[0].Explanation
	require.Equal(t, "up, ready to fail over to 10.0.0.3:6379", e.Sentence)
	require.True(t, e.Ready)
	require.Contains(t, e.Text(), `
  + a replica can be promoted
    . 10.0.0.3:6379 would be promoted
    . 10.0.0.2:6379 eligible: 10.0.0.3:6379 is 2 bytes ahead
    . 10.0.0.4:6379 rejected: priority 0
  . two:26379 (redis 7.0.15) did not provide an explanation; this one is derived from its flags and counters
`)
}

// A shard is one master, whatever each Sentinel calls it; a master of its own is what it is called.
//
// Rule: CL-5, O-12.
func TestShardsHaveOneName(t *testing.T) {
	watches := func(names ...string) Sentinel {
		var s Sentinel
		for k, name := range names {
			s.Masters = append(s.Masters, Master{Name: name, Fields: Fields{"ip": "10.0.0.1", "port": fmt.Sprint(6379 + k)}})
		}
		return s
	}
	s := &Survey{Sentinels: []Sentinel{watches("a/x", "drx/m1", "drx/m2"), {}, watches("a/y", "drx/0", "drx/8192"), watches("a/x", "drx/m2", "drx/m1")}}
	s.align([]string{"drx"})
	var all []string
	for _, table := range s.Tables() {
		all = append(all, table.Master)
	}
	require.Equal(t, []string{"a/x", "a/y", "drx/m1", "drx/m2"}, all)
	require.Equal(t, "drx/8192", s.Sentinels[2].Master("drx/m2").Called)
	require.Equal(t, "drx/m2", s.Sentinels[3].Master("drx/m1").Called)
	require.Empty(t, s.Sentinels[0].Master("drx/m1").Called)
}

// All nodes are queried, even if there are more than the connection limit.
//
// Rule: O-12.
func TestConnectionsAreBounded(t *testing.T) {
	nodes := map[string]map[string]resp.Value{}
	var addresses []string
	for i := range 3 * MaxConnections {
		addresses = append(addresses, fmt.Sprintf("s%d:26379", i))
		nodes[addresses[i]] = node(addresses[i], "redis_version:7.0.15", "10.0.0.1", 5)
	}
	a := network(t, nodes)
	for _, s := range each(addresses, func(address string) Sentinel { return a.Sentinel(t.Context(), address, Query{}) }) {
		require.NoError(t, s.Err)
		require.Equal(t, s.Address, s.RunID)
	}
	require.LessOrEqual(t, len(a.lines), MaxConnections)
}

// An error reply has a code. A missing reply has none, and ends the remaining queries.
//
// Rule: O-63.
func TestErrors(t *testing.T) {
	a := network(t, map[string]map[string]resp.Value{"one:26379": {"info": resp.Err("NOAUTH Authentication required."), "ping": resp.Status("PONG")}})
	answers := a.AskAll(t.Context(), "one:26379", [][]string{{"INFO"}, {"PING"}})
	require.Equal(t, "NOAUTH", Code(answers[0].Err))
	require.Equal(t, "NOAUTH Authentication required.", Reason(answers[0].Err))
	require.Equal(t, "PONG", answers[1].Text())
	answers = a.AskAll(t.Context(), "two:26379", [][]string{{"INFO"}, {"PING"}})
	require.Len(t, answers, 2)
	require.EqualError(t, answers[1].Err, "two:26379: connection refused")
	require.Empty(t, Code(answers[1].Err))

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := a.Ask(ctx, "one:26379", "PING")
	require.ErrorIs(t, err, context.Canceled)
}

// Rule: R-2.
func TestValkeyFieldsDoNotHideGosentinel(t *testing.T) {
	s := &Sentinel{Info: Fields{"redis_version": "7.2.4", "valkey_version": "9.1.0"}}
	require.True(t, viewOf(s).Valkey)
	s.Info["gosentinel_version"] = "0.3.0"
	require.False(t, viewOf(s).Valkey)
	require.Equal(t, "gosentinel 0.3.0", s.Program())
}

// A query about one master finds the Sentinels through the others too, and through peers of peers.
//
// Rule: O-12.
func TestSurveyLooksThroughAllMasters(t *testing.T) {
	nodes := map[string]map[string]resp.Value{}
	for id, peers := range map[string][]string{"one": {"two"}, "two": {"one", "three", "dead"}, "three": {"two", "four"}, "four": {"three"}} {
		table := node(id, "redis_version:7.0.15", "10.0.0.1", 5, peers...)
		if id != "two" {
			second := pairs("name=second ip=10.0.0.7 port=6379 flags=master")
			table["sentinel master second"], table["sentinel masters"] = second, resp.List(table["sentinel master mm"], second)
		}
		nodes[id+":26379"] = table
	}
	a := network(t, nodes)
	addresses := func(q Query) (all []string) {
		s, err := a.Survey(t.Context(), "one:26379", q)
		require.NoError(t, err)
		for _, x := range s.Sentinels {
			all = append(all, strings.TrimSuffix(x.Address, ":26379"))
		}
		require.Len(t, s.table("second").Rows, 3, "a Sentinel with other masters does not disagree")
		return all
	}
	require.Equal(t, []string{"one", "dead", "four", "three"}, addresses(Query{Masters: []string{"second"}}))
	require.Equal(t, []string{"one", "dead", "four", "three", "two"}, addresses(Query{}))
}
