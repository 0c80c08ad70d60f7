package bootstrap

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/rules/placement"
)

var shopHosts = []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"}

func shopGroup() Group {
	return Group{Name: "shop", ServerPort: ClusterPort, ProxyPort: 6380, SentinelPort: 26379, ProbePort: 16379}
}

func createShop(t *testing.T) (root string) {
	root = t.TempDir()
	_, err := CreateCluster(root, shopGroup(), shopHosts, 6, time.Now())
	require.NoError(t, err)
	return root
}

func deriveShop(root string) (map[string]hostplan.Files, error) {
	dir, err := Open(root)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	err = dir.Derive(nil)
	return dir.Files, err
}

// Rule: M-100, M-101.
func TestNewHostsTakeNodesWithoutARestart(t *testing.T) {
	root := createShop(t)
	before, err := deriveShop(root)
	require.NoError(t, err)
	first := before[shopHosts[0]]
	require.Equal(t, hostplan.Server{Config: "s1.conf", Probe: "127.0.0.1:18001", Shard: "s1"}, first.Servers()[0])
	require.Len(t, first.Servers(), 4)

	_, err = Add(root, "shop", []string{"10.0.0.4", "10.0.0.5", "10.0.0.6"}, time.Now())
	require.NoError(t, err)
	_, err = Remove(root, "shop", shopHosts[1:2], time.Now())
	require.NoError(t, err)
	after, err := deriveShop(root)
	require.NoError(t, err)
	require.Len(t, after["10.0.0.6"].Nodes(), 2)
	next := after[shopHosts[0]]
	require.False(t, first.Restarts(next).Any())
	require.NotEmpty(t, first.NodesMissingFrom(next))
	require.Empty(t, first.NodesMissingFrom(next.KeepingNodesOf(first)))
}

// Rule: M-100.
func TestRefusedClusters(t *testing.T) {
	witnessed, colliding := shopGroup(), shopGroup()
	witnessed.Witnesses, colliding.ProxyPort = []string{"10.0.0.4"}, 17002
	for reason, c := range map[string]struct {
		group Group
		hosts []string
	}{
		"witness":     {witnessed, shopHosts},
		"used twice":  {colliding, shopHosts},
		"give IPs":    {shopGroup(), []string{"a", "b", "c"}},
		"three hosts": {shopGroup(), shopHosts[:2]},
	} {
		root := filepath.Join(t.TempDir(), "shop")
		_, err := CreateCluster(root, c.group, c.hosts, 3, time.Now())
		require.ErrorContains(t, err, reason)
		require.NoDirExists(t, root)
	}
	_, err := Remove(createShop(t), "shop", shopHosts[:1], time.Now())
	require.ErrorContains(t, err, "three hosts")
}

// Rule: M-100, M-101.
func TestRefusedEditsOfACluster(t *testing.T) {
	for _, edit := range [][4]string{
		{"server.conf", "cluster-enabled yes", "", "needs cluster-enabled"},
		{"server.conf", "appendonly yes", "CLUSTER-DATABASES\t2", "must be 1"},
		{"sentinel.conf", "port 0", "#gosentinel sync-replicas shop 1", "no synchronous mode"},
		{"supervisor.conf", "stop-timeout 2m", "journal 24h", "no journal"},
		{groupPath, `"version": 2`, `"version": 1`, "only version 2"},
		{groupPath, `"version": 2`, `"version": 3`, "it has version 3"},
		{groupPath, "      \"10.0.0.2\"", `"10.0.0.1"`, "two different hosts"},
	} {
		root := createShop(t)
		path := filepath.Join(root, edit[0])
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(path, []byte(strings.Replace(string(text), edit[1], edit[2], 1)), 0o600))
		_, err = deriveShop(root)
		require.ErrorContains(t, err, edit[3])
	}
}

// Rule: M-100.
func TestReplacingAHostMovesOnlyItsNodes(t *testing.T) {
	var root string
	add := func(host string) {
		_, err := Add(root, "shop", []string{host}, time.Now())
		require.NoError(t, err)
	}
	remove := func(host string) {
		_, err := Remove(root, "shop", []string{host}, time.Now())
		require.NoError(t, err)
	}
	apply := func() placement.Shards {
		dir, err := Open(root)
		require.NoError(t, err)
		defer dir.Close()
		require.NoError(t, dir.Record(nil))
		return dir.Shards
	}
	requireReplaced := func(before placement.Shards, removed, added string) {
		t.Helper()
		require.Equal(t, strings.ReplaceAll(fmt.Sprint(before), removed, added), fmt.Sprint(apply()))
	}
	root = createShop(t)
	before := apply()
	add("10.0.0.4")
	remove("10.0.0.1")
	requireReplaced(before, "10.0.0.1", "10.0.0.4")

	add("10.0.0.5")
	before = apply()
	remove("10.0.0.2")
	add("10.0.0.6")
	requireReplaced(before, "10.0.0.2", "10.0.0.6")

	// An applied change is not undone.
	add("10.0.0.7")
	before = apply()
	remove("10.0.0.3")
	require.Equal(t, before.Rebalance([]string{"10.0.0.4", "10.0.0.5", "10.0.0.6", "10.0.0.7"}), apply())

	pending, edited := moves{From: placement.Shards{{"a", "b"}}, To: placement.Shards{{"a", "c"}}}, placement.Shards{{"b", "c"}}
	require.Equal(t, edited, pending.origin(edited))
}
