package outages

import (
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
)

// A worker behind a local proxy keeps its connection and its blocked pop when a replica's host is lost.
//
// Rule: M-67.
func TestBlockedPopOutlastsTheHostOfAReplica(t *testing.T) {
	g := startWatched(t, site.Hardware{})
	proxy := g.StartLocalProxy()
	producer, err := proxy.Connect()
	require.NoError(t, err)
	defer producer.Close()
	worker, err := proxy.Connect()
	require.NoError(t, err)
	defer worker.Close()
	require.NoError(t, worker.Send("BLPOP", "jobs", "0"))
	g.Await(func() error {
		if !strings.Contains(g.master.Admin("CLIENT", "LIST").Str, "cmd=blpop") {
			return errors.New("the master has no blocked pop")
		}
		return nil
	})

	g.PowerOff(g.replicas[1])
	_, err = producer.Do("RPUSH", "jobs", "job")
	require.NoError(t, err)
	popped, err := worker.Receive()
	require.NoError(t, err)
	require.Equal(t, []string{"jobs", "job"}, testbed.Texts(popped))
}
