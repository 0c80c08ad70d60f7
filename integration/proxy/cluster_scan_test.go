package proxy

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// In each case the keys leave the last master just after the scan has reached it. The scan ends
// before the proxy's next regular poll.
//
// Rule: P-73.
func TestClusterScanDuringASlotMigration(t *testing.T) {
	t.Parallel()
	const slot, tag, keys = "15495", "{a}", 300 // on the third master
	for _, tc := range []struct {
		name               string
		finished, slotless bool
	}{
		{name: "open"},
		{name: "finished", finished: true},
		{name: "target without slots", slotless: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			bed := fixture.Bed(t)
			nodes := shards(t, bed, 1, slowFailureDetection, "cluster-allow-replica-migration no")
			source, target := nodes[2], nodes[0] // the proxy scans nodes[0] first
			if tc.slotless {
				target = nodes[3]
				makeEmptyMaster(t, target, source)
			}
			sourceID, targetID := must(t)(source.Do("CLUSTER", "MYID")).Str, must(t)(target.Do("CLUSTER", "MYID")).Str
			c := openCluster(t, bed, "--cluster", source.Addr(), "--hold", longest).client(t)
			for n := range keys {
				text(t, c, "SET", tag+strconv.Itoa(n), "x")
			}

			seen, cursor := map[string]bool{}, "0"
			page := func(count string) {
				v := must(t)(c.Do("SCAN", cursor, "COUNT", count))
				cursor = v.Elems[0].Str
				for _, key := range testbed.Texts(v.Elems[1]) {
					seen[key] = true
				}
			}
			for len(seen) == 0 {
				page("1")
			}
			must(t)(target.Do("CLUSTER", "SETSLOT", slot, "IMPORTING", sourceID))
			must(t)(source.Do("CLUSTER", "SETSLOT", slot, "MIGRATING", targetID))
			moved := testbed.Texts(must(t)(source.Do("CLUSTER", "GETKEYSINSLOT", slot, strconv.Itoa(keys))))
			must(t)(source.Do(append([]string{"MIGRATE", target.Host, strconv.Itoa(target.Port), "", "0", "60000", "KEYS"}, moved...)...))
			if tc.finished {
				must(t)(target.Do("CLUSTER", "SETSLOT", slot, "NODE", targetID))
				must(t)(source.Do("CLUSTER", "SETSLOT", slot, "NODE", targetID))
			}
			for cursor != "0" {
				page("1000")
			}
			require.Equal(t, keys, len(seen))

			require.EqualValues(t, keys, must(t)(c.Do("DBSIZE")).Int)
			text(t, c, "FLUSHALL")
			require.Zero(t, must(t)(target.Do("DBSIZE")).Int)
		})
	}
}

// makeEmptyMaster turns a replica into a master without slots, like a node that was just added.
func makeEmptyMaster(t *testing.T, node, member *testbed.Redis) {
	t.Helper()
	id := must(t)(node.Do("CLUSTER", "MYID")).Str
	nodes := func() string { return must(t)(member.Do("CLUSTER", "NODES")).Str }
	busPort := regexp.MustCompile(`@(\d+)\S* myself`).FindStringSubmatch(nodes())[1]
	must(t)(node.Do("CLUSTER", "RESET", "SOFT"))
	must(t)(node.Do("CLUSTER", "MEET", member.Host, strconv.Itoa(member.Port), busPort))
	fixture.Until(t, patience, func() error {
		if !regexp.MustCompile(`(?m)^` + id + ` \S+ master`).MatchString(nodes()) {
			return fmt.Errorf("%s does not list %s as a master", member.Name, node.Name)
		}
		if info := must(t)(node.Do("CLUSTER", "INFO")).Str; !strings.Contains(info, "cluster_state:ok") {
			return fmt.Errorf("%s has not joined the cluster: %s", node.Name, info)
		}
		return nil
	})
}
