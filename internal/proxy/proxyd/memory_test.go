package proxyd

import (
	"math"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func parseWith(options string) (Settings, error) {
	return Parse(strings.Fields("--listen 127.0.0.1:1 --master m --sentinel 127.0.0.1:2 " + options))
}

// Rule: P-92, P-119.
func TestBufferLimitOptions(t *testing.T) {
	for text, want := range map[string]int64{"65536": 65536, "64KB": 64 << 10, "2m": 2e6, "3mb": 3 << 20, "1024gb": 1 << 40} {
		s, err := parseWith("--client-buffer-limit " + text + " --total-buffer-limit " + text)
		require.NoError(t, err)
		require.Equal(t, []int64{want, want}, []int64{s.ClientBuffer, s.TotalBuffer})
	}
	for _, text := range []string{"0", "63kb", "1025gb", "mb", "-1mb", "1,5gb", "2tb", "17179869185gb"} {
		_, err := parseWith("--total-buffer-limit " + text)
		require.ErrorContains(t, err, "--total-buffer-limit: expected a size from 64kb to 1024gb", text)
	}
}

// Rule: P-92.
func TestMemoryBudget(t *testing.T) {
	for _, tc := range []struct {
		options          string
		available, total int64
	}{
		{"", math.MaxInt64, 1 << 30},
		{"", 8 << 30, 1 << 30},
		{"", 200 << 20, 100 << 20},
		{"--total-buffer-limit 3gb", 4 << 30, 3 << 30},
	} {
		s, err := parseWith(tc.options)
		require.NoError(t, err)
		limits, soft := memoryBudget(&s, tc.available)
		require.Equal(t, []int64{256 << 20, tc.total}, []int64{limits.ClientBuffer, limits.TotalBuffer})
		require.Greater(t, soft, tc.total)
		require.Less(t, soft, min(tc.available, 2*tc.total))
	}
}

func TestCgroupMemoryLimit(t *testing.T) {
	const v2, v1 = "sys/fs/cgroup/", "sys/fs/cgroup/memory/"
	for name, tc := range map[string]struct {
		groups string
		files  map[string]string
		want   int64
	}{
		"none":      {"", nil, math.MaxInt64},
		"unlimited": {"0::/\n", map[string]string{v2 + "memory.max": "max\n"}, math.MaxInt64},
		"ancestor":  {"0::/a/b\n", map[string]string{v2 + "a/b/memory.max": "900\n", v2 + "a/memory.max": "500\n"}, 500},
		"version 1": {"3:cpu:/x\n2:memory:/docker/id\n0::/\n", map[string]string{v1 + "memory.limit_in_bytes": "700\n", v2 + "x/memory.max": "1\n"}, 700},
	} {
		root := fstest.MapFS{"proc/self/cgroup": {Data: []byte(tc.groups)}}
		for path, text := range tc.files {
			root[path] = &fstest.MapFile{Data: []byte(text)}
		}
		require.Equal(t, tc.want, cgroupMemoryLimit(root), name)
	}
}
