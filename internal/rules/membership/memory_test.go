package membership

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-141.
func TestHostLimit(t *testing.T) {
	all := func(smallest int64) GroupShare { return GroupShare{smallest, true} }
	for _, tc := range []struct {
		name string
		host HostMemory // in MiB
		want int64
	}{
		{"first limit", HostMemory{Share: 1024, Used: 800}, 1024},
		{"a slightly larger host", HostMemory{Share: 1030, Used: 800}, 1024},
		{"the data lacks its margin", HostMemory{Share: 1024, Used: 900, IsNewMaster: true}, 0},
		{"a cache without a limit", HostMemory{Share: 1024, Used: 10, WouldEvict: true}, 0},
		{"a full server keeps its limit", HostMemory{Share: 1024, Present: 1024, Used: 1100, IsNewMaster: true}, 1024},
		{"a master above its limit", HostMemory{Share: 1024, Present: 1024, Used: 2000}, 1024},
		{"a restore of more data", HostMemory{Share: 1024, Present: 1024, Used: 1200, IsNewMaster: true}, 1500},
		{"the memory is unknown", HostMemory{Present: 1024, Used: 10}, 1024},
		{"the memory has never been known", HostMemory{Used: 10}, 0},

		{"the hosts have grown", HostMemory{Share: 1152, Present: 1024, Used: 1024, WouldEvict: true, Group: all(1152)}, 1152},
		{"a second group has come", HostMemory{Share: 512, Present: 1024, Used: 400}, 512},
		{"the lower share is too small", HostMemory{Share: 512, Present: 1024, Used: 480}, 600},
		{"that data grows", HostMemory{Share: 512, Present: 600, Used: 590}, 600},

		{"a first limit with a smaller replica", HostMemory{Share: 4096, Used: 10, Group: all(512)}, 512},
		{"a first limit for data that exceeds its share", HostMemory{Share: 4096, Used: 800, Group: all(512)}, 1000},
		{"a smaller replica joins", HostMemory{Share: 4096, Present: 4096, Used: 10, Group: GroupShare{Smallest: 512}}, 512},
		{"it joins a full cache", HostMemory{Share: 4096, Present: 4096, Used: 4096, WouldEvict: true, Group: all(512)}, 4096},
		{"the largest host is promoted", HostMemory{Share: 4096, Present: 512, Used: 512, IsNewMaster: true, Group: all(512)}, 512},
		{"the smallest host is promoted", HostMemory{Share: 512, Present: 1000, Used: 990, IsNewMaster: true, Group: all(512)}, 1000},
		{"a server has not reported", HostMemory{Share: 4096, Present: 512, Group: GroupShare{Smallest: 4096}}, 512},
		{"no Sentinel replies", HostMemory{Share: 4096, Present: 512}, 512},

		{"the replica of a larger master", HostMemory{IsReplica: true, Share: 1024, Present: 1024, Used: 1200, MasterLimit: 1200}, 1200},
		{"a new replica of a full cache", HostMemory{IsReplica: true, Share: 1024, Used: 1024, WouldEvict: true, MasterLimit: 1024}, 1024},
		{"the replica of a master without a limit", HostMemory{IsReplica: true, Share: 1024, Present: 1024, Group: all(1024)}, 0},
		{"a replica without news of its master", HostMemory{IsReplica: true, Share: 512, Present: 1024}, 1024},
	} {
		h := tc.host
		h.Share, h.Present, h.Used = RoundShare(h.Share*mebibyte), h.Present*mebibyte, h.Used*mebibyte
		h.MasterLimit, h.Group.Smallest = h.MasterLimit*mebibyte, h.Group.Smallest*mebibyte
		require.Equal(t, tc.want*mebibyte, h.Limit(), tc.name)
	}
}

// Rule: M-141.
func TestGroupMemoryOfSentinelsThatDiffer(t *testing.T) {
	reports := []Report{{}, {MasterLimit: 7, Share: GroupShare{9, true}}, {MasterLimit: 8}, {Share: GroupShare{5, true}}}
	limit, group := GroupMemory(reports)
	require.EqualValues(t, 8, limit)
	require.Equal(t, GroupShare{5, true}, group)
	_, group = GroupMemory(append(reports, Report{Share: GroupShare{Smallest: 9}}))
	require.Equal(t, GroupShare{Smallest: 5}, group)
}
