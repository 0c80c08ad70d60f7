package membership

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-141.
func TestHostLimit(t *testing.T) {
	for _, tc := range []struct {
		name string
		host HostMemory // in MiB
		want int64
	}{
		{"first limit", HostMemory{Share: 1024, Used: 800}, 1024},
		{"a slightly larger host", HostMemory{Share: 1030, Used: 800}, 1024},
		{"the data lacks its margin", HostMemory{Share: 1024, Used: 900, HasJustLoaded: true}, 0},
		{"a cache without a limit", HostMemory{Share: 1024, Used: 10, WouldEvict: true}, 0},
		{"a full server keeps its limit", HostMemory{Share: 1024, Present: 1024, Used: 1100, HasJustLoaded: true}, 1024},
		{"a master above its limit", HostMemory{Share: 1024, Present: 1024, Used: 2000}, 1024},
		{"a restore of more data", HostMemory{Share: 1024, Present: 1024, Used: 1200, HasJustLoaded: true}, 1501},
		{"the replica of a larger master", HostMemory{Share: 1024, Present: 1024, Used: 1200, MasterLimit: 1200}, 1200},
		{"a new replica of a full cache", HostMemory{Share: 1024, Used: 1024, WouldEvict: true, MasterLimit: 1024}, 1024},
		{"the host has grown", HostMemory{Share: 1152, Present: 1024, Used: 1024, WouldEvict: true}, 1152},
		{"a second group has come", HostMemory{Share: 512, Present: 1024, Used: 400}, 512},
		{"the lower share is too small", HostMemory{Share: 512, Present: 1024, Used: 450}, 1024},
	} {
		h := tc.host
		h.Share, h.Present, h.Used = h.Share*mebibyte, h.Present*mebibyte, h.Used*mebibyte
		h.MasterLimit *= mebibyte
		require.Equal(t, tc.want*mebibyte, h.Limit(), tc.name)
	}
}
