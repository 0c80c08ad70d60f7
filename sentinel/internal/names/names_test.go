package names

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

func newCache() *Cache[struct{}] {
	c := new(Cache[struct{}])
	c.Init()
	return c
}

// Rule: B-1124.
func TestEviction(t *testing.T) {
	c := newCache()
	c.Pin(c.Add("pinned"))
	c.Add("recent")
	c.Add("oldest")
	c.Add("RECENT")
	c.Add("pinned")
	for k := range MaxIdle - 1 {
		c.Add(fmt.Sprint("host", k))
	}
	require.NotNil(t, c.Find("pinned"))
	require.NotNil(t, c.Find("recent"))
	require.Nil(t, c.Find("oldest"))
	require.Len(t, c.Entries(), MaxIdle+1)
}

// Rule: B-1125, M-7.
func TestSetIPs(t *testing.T) {
	e := newCache().Add("db")
	for _, step := range []struct {
		reply, want, former string
		moved               bool
	}{
		{"a b", "a b", "", true},
		{"b a", "a b", "", false},
		{"c", "c", "a", true},
		{"a c", "c a", "", false},
	} {
		require.Equal(t, step.moved, e.SetIPs(strings.Fields(step.reply)), step.reply)
		require.Equal(t, strings.Fields(step.want), e.IPs)
		require.Equal(t, step.former, e.FormerIP, step.reply)
	}
}

// Rule: G-87.
func TestZoneMatch(t *testing.T) {
	c := newCache()
	e := c.Add("db")
	require.True(t, e.StartLookup(0))
	require.False(t, e.StartLookup(0))
	require.True(t, c.AwaitsFirstLookup("db"))
	e.FinishLookup(1, []string{"10.0.0.1"})
	require.False(t, c.AwaitsFirstLookup("db"))
	for key, want := range map[string]int{"db": math.MaxInt, "10.0.0.1": math.MaxInt, "10.0.0.0/24": 24, "10.1.0.0/24": -1, "other": -1} {
		require.Equal(t, want, c.ZoneMatch(key, replication.Addr{Host: "10.0.0.1", IP: "10.0.0.1"}), key)
	}
}
