package hostplan

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-140.
func TestLimit(t *testing.T) {
	const mb = mebibyte
	uses := func(g *MemoryGroup, bytes int64) { g.Hosts[0].Used[""] = bytes }
	for name, tc := range map[string]struct {
		edit          func(g *MemoryGroup, small *MemoryHost)
		want          int64
		warning, risk string
	}{
		"smallest host":  {func(*MemoryGroup, *MemoryHost) {}, 500, "", ""},
		"unit's cgroup":  {func(_ *MemoryGroup, h *MemoryHost) { h.PerServer = 300 * mb }, 150, "", ""},
		"several shards": {func(_ *MemoryGroup, h *MemoryHost) { h.Servers = 4 }, 125, "", ""},
		"other group":    {func(_ *MemoryGroup, h *MemoryHost) { h.Neighbors = []Neighbor{{"x", 1, 250 * mb}} }, 250, "", ""},
		"older group":    {func(_ *MemoryGroup, h *MemoryHost) { h.Neighbors = []Neighbor{{"x", 1, 500 * mb}} }, 250, "the group x", ""},
		"own limit":      {func(g *MemoryGroup, h *MemoryHost) { g.Present, g.Hosts[0].HasOwnLimit, h.HasOwnLimit = mb, true, true }, 0, "", ""},
		"data fits":      {func(g *MemoryGroup, _ *MemoryHost) { uses(g, 400*mb) }, 500, "", ""},
		"no margin":      {func(g *MemoryGroup, _ *MemoryHost) { uses(g, 401*mb) }, 0, "the data needs", ""},
		"full":           {func(g *MemoryGroup, _ *MemoryHost) { g.Present = 500 * mb; uses(g, 500*mb) }, 500, "", ""},
		"full, larger":   {func(g *MemoryGroup, _ *MemoryHost) { g.Present = 450 * mb; uses(g, 450*mb) }, 500, "", ""},
		"another kernel": {func(g *MemoryGroup, _ *MemoryHost) { g.Present = 503 * mb }, 503, "", ""},
		"shrunk":         {func(g *MemoryGroup, _ *MemoryHost) { g.Present = 900 * mb }, 500, "", ""},
		"shrunk too far": {func(g *MemoryGroup, _ *MemoryHost) { g.Present = 900 * mb; uses(g, 600*mb) }, 900, "stays at 900", ""},
		"small new host": {func(g *MemoryGroup, h *MemoryHost) { g.Present, h.IsNew = 900*mb, true; uses(g, 600*mb) }, 900, "", "Use a larger host"},
		"policy":         {func(_ *MemoryGroup, h *MemoryHost) { h.Evicts = true }, 0, "evict", ""},
		"new cache":      {func(g *MemoryGroup, h *MemoryHost) { g.IsNew, h.Evicts = true, true }, 500, "", ""},
		"later policy":   {func(g *MemoryGroup, h *MemoryHost) { g.Present, h.Evicts = 500*mb, true }, 500, "", ""},
		"stopped":        {func(g *MemoryGroup, _ *MemoryHost) { g.Hosts[0].Used = nil }, 0, "no running server", ""},
		"stopped shard":  {func(_ *MemoryGroup, h *MemoryHost) { h.Stored = []string{"s1"} }, 0, "no running server", ""},
		"new":            {func(g *MemoryGroup, _ *MemoryHost) { g.IsNew, g.Hosts[0].Used = true, nil }, 500, "", ""},
		"old data files": {func(g *MemoryGroup, h *MemoryHost) { g.IsNew, g.Hosts[0].Used, h.Stored = true, nil, []string{""} }, 0, "no running server", ""},
		"skipped":        {func(g *MemoryGroup, _ *MemoryHost) { g.IsPartial = true }, 0, "skipped", ""},
		"skipped, small": {func(g *MemoryGroup, _ *MemoryHost) { g.IsPartial, g.Present = true, 100*mb }, 100, "", ""},
		"none reports":   {func(g *MemoryGroup, _ *MemoryHost) { g.IsPartial, g.Present, g.Hosts = true, 100*mb, nil }, 100, "", ""},
	} {
		g := MemoryGroup{Hosts: []MemoryHost{
			{Name: "large", Servers: 1, Memory: Memory{Total: 4000 * mb, Used: map[string]int64{"": mb}}},
			{Name: "small", Servers: 1, Memory: Memory{Total: 1000*mb + 5}},
		}}
		tc.edit(&g, &g.Hosts[1])
		limit := g.Limit()
		require.Equal(t, tc.want*mb, limit.Bytes, name)
		require.Equal(t, [2]bool{tc.warning == "", tc.risk == ""}, [2]bool{len(limit.Warnings) == 0, limit.Risk == ""}, name)
		require.Contains(t, strings.Join(limit.Warnings, ""), tc.warning, name)
		require.Contains(t, limit.Risk, tc.risk, name)
	}
}

// Rule: M-140.
func TestOwnLimitWins(t *testing.T) {
	for config, want := range map[string]int64{
		"maxmemory-policy noeviction\n# maxmemory 4gb": 7 * mebibyte, "MAXMEMORY\t0": 0, "include /etc/gosentinel/m/own.conf": 0,
	} {
		f := Files{"server.conf": []byte(config), "own.conf": []byte("maxmemory 1gb")}
		f.AddLimit(7 * mebibyte)
		require.Equal(t, want, f.DerivedLimit(), config)
		require.True(t, strings.HasSuffix(string(f["server.conf"]), config))
	}
}
