package health

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func resourcesOf(fields string) *Resources {
	return ReadResources(strings.ReplaceAll(" "+fields+" used_memory:100000000 maxmemory:100000000 maxmemory_policy:noeviction ", " ", "\r\n"))
}

// Rule: M-53.
func TestOnlyAServerThatCannotEvictIsFull(t *testing.T) {
	const volatile = "maxmemory_policy:volatile-lru db0:keys=9,expires=0,avg_ttl=0"
	for _, fields := range []string{"", "used_memory:99950000", volatile} {
		require.True(t, resourcesOf(fields).IsFull(), fields)
	}
	for _, fields := range []string{"maxmemory:0", "maxmemory_policy:allkeys-lru", "mem_not_counted_for_evict:20000000", volatile + " db1:keys=9,expires=1,avg_ttl=5"} {
		require.False(t, resourcesOf(fields).IsNearlyFull(), fields)
	}
	require.True(t, resourcesOf("used_memory:90000000").IsNearlyFull())
	require.False(t, resourcesOf("used_memory:90000000").IsFull())
}

// Rule: M-53.
func TestPersistenceErrorsAndProgress(t *testing.T) {
	require.Equal(t, "snapshot", resourcesOf("rdb_last_bgsave_status:err").PersistenceError)
	require.Equal(t, "append-only file", resourcesOf("aof_enabled:1 aof_last_write_status:err").PersistenceError)
	require.Empty(t, resourcesOf("aof_enabled:0 aof_last_bgrewrite_status:err").PersistenceError)
	require.Contains(t, resourcesOf("master_sync_in_progress:1 master_sync_read_bytes:3145728").Progress, "3 MiB")
	require.Contains(t, resourcesOf("master_sync_in_progress:1 loading:1 loading_loaded_perc:41.5").Progress, "41%")
}
