package outages

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
)

// A pop that stays blocked on the master after its proxy's host is lost would take the next element.
//
// Rule: M-68.
func TestMasterDropsThePopsOfALostProxy(t *testing.T) {
	g := startWatched(t, site.Hardware{})
	awaitPop := func(want bool) {
		// With the servers' default tcp-keepalive, the pop would stay for ten minutes.
		fixture.Until(t, site.Patience, func() error {
			if strings.Contains(g.master.Admin("CLIENT", "LIST").Str, "cmd=blpop") != want {
				return fmt.Errorf("the master has a blocked pop: %v", !want)
			}
			return nil
		})
	}
	worker, err := g.replicas[1].Connect()
	require.NoError(t, err)
	defer worker.Close()
	require.NoError(t, worker.Send("BLPOP", "jobs", "0"))
	awaitPop(true)

	g.PowerOff(g.replicas[1])
	awaitPop(false)
	_, err = g.master.Do(g.master.ProxyAddr, "app", "RPUSH", "jobs", "job")
	require.NoError(t, err)
	require.EqualValues(t, 1, g.master.Admin("LLEN", "jobs").Int)
}
