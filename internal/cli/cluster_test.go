package cli

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/status"
)

// sharded is a Sentinel that watches a Redis Cluster of two shards and a master.
func sharded(t *testing.T) *fakes {
	t.Helper()
	f := newFakes(t)
	row := func(words ...any) resp.Value {
		var all []resp.Value
		for _, w := range words {
			switch w := w.(type) {
			case string:
				all = append(all, resp.Str(w))
			case int:
				all = append(all, resp.Int(int64(w)))
			case resp.Value:
				all = append(all, w)
			}
		}
		return resp.List(all...)
	}
	table := map[string][]resp.Value{
		"ping": {resp.Status("PONG")}, "info": {resp.Str("redis_version:7.2.4\r\ngosentinel_version:0.2.0\r\nsentinel_tilt:0\r\n")},
		"sentinel myid": {resp.Str("3e620621aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa")}, "sentinel clusters": {row("drx")},
		"sentinel cluster drx": {row("name", "drx", "state", "up", "masters-up", 2, "masters-needed", 2, "slots-covered", 16384, "slots-open", 0,
			"shards", row(row("name", "drx/m1"), row("name", "drx/m2")), "nodes", row(row("state", "up"), row("state", "silent"), row("state", "up")),
			"hosts", row(row("host", "10.0.0.51", "masters", 2, "if-lost", string(cluster.LossNobody)), row("host", "10.0.0.52", "masters", 0, "if-lost", "nothing")))},
		"sentinel explain drx": {resp.Str("drx: up; 2 of 2 masters up, 2 needed\ndrx/m1: up, ready\n")},
	}
	var masters []resp.Value
	var shards []status.Explanation
	for _, name := range []string{"drx/m1", "drx/m2", "plain"} {
		e := explained(name, "10.0.0.51:6381", status.VerdictReady, "up, ready to fail over to 10.0.0.52:6381", "10.0.0.52:6381 would be promoted")
		fields := pairs("name=" + name + " ip=10.0.0.51 port=6381 flags=master config-epoch=1 quorum=2 num-slaves=1 num-other-sentinels=2")
		masters, shards = append(masters, fields), append(shards, e)
		table["sentinel master "+name], table["sentinel explain "+name+" json"] = []resp.Value{fields}, []resp.Value{asJSON(t, e)}
	}
	table["sentinel masters"], table["sentinel explain drx json"] = []resp.Value{resp.List(masters...)}, []resp.Value{asJSON(t, shards[:2])}
	f.serve(t, "10.0.0.11:26379", table)
	return f
}

// A Redis Cluster has a line above its shards, and its name stands for all of them.
//
// Rule: CL-6, CL-81, O-60.
func TestClusters(t *testing.T) {
	f := sharded(t)
	code, out, errs := f.call(t, "status", "-h", "10.0.0.11", "--color=never")
	require.Equal(t, 0, code, errs)
	golden(t, "cluster.txt", out)
	code, out, _ = f.call(t, "status", "-h", "10.0.0.11", "drx", "-o", "json")
	require.Equal(t, 0, code)
	var p picture
	require.NoError(t, json.Unmarshal([]byte(out), &p))
	require.Len(t, p.Masters, 2)
	require.Equal(t, []any{2, 3, 2, 16384}, []any{len(p.Clusters[0].Shards), p.Clusters[0].Nodes, p.Clusters[0].NodesUp, p.Clusters[0].Covered})
	_, out, _ = f.call(t, "status", "-h", "10.0.0.11", "plain", "-o", "json")
	require.NotContains(t, out, "clusters")

	code, out, _ = f.call(t, "explain", "-h", "10.0.0.11", "drx")
	require.Equal(t, 0, code)
	require.Equal(t, "drx: up; 2 of 2 masters up, 2 needed\ndrx/m1: up, ready\n", out)
	_, out, _ = f.call(t, "explain", "-h", "10.0.0.11", "drx", "-o", "json")
	var shards []status.Explanation
	require.NoError(t, json.Unmarshal([]byte(out), &shards))
	require.Len(t, shards, 2)
}

// A cluster that no Sentinel reports on is neither healthy nor missing.
//
// Rule: CL-80, O-60.
func TestUnknownCluster(t *testing.T) {
	f := newFakes(t)
	row := func(words ...string) resp.Value {
		all := make([]resp.Value, len(words))
		for k, w := range words {
			all[k] = resp.Str(w)
		}
		return resp.List(all...)
	}
	f.serve(t, "10.0.0.11:26379", map[string][]resp.Value{
		"ping": {resp.Status("PONG")}, "info": {resp.Str("redis_version:7.2.4\r\ngosentinel_version:0.2.0\r\n")}, "sentinel masters": {resp.List()}, "sentinel proxy": {resp.List()},
		"sentinel clusters": {row("drx")}, "sentinel cluster drx": {row("name", "drx", "state", "unknown")},
		"sentinel explain drx": {resp.Str("drx: unknown; no node has answered yet\n")}, "sentinel explain drx json": {resp.Str("[]")},
	})
	for _, args := range [][]string{{"status"}, {"status", "drx"}} {
		status, out, errs := f.call(t, append(args, "-h", "10.0.0.11", "--color=never")...)
		require.Equal(t, 1, status)
		require.Empty(t, errs)
		require.Contains(t, out, "x drx      unknown  0/0 (0)      0    0/0  unknown: no node has returned the topology\n")
	}
	status, out, errs := f.call(t, "explain", "drx", "-h", "10.0.0.11")
	require.Equal(t, 1, status, errs)
	require.Equal(t, "drx: unknown; no node has answered yet\n", out)
}
