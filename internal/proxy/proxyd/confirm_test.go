package proxyd

import (
	"io"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/rules/cluster"
)

// Rule: P-73.
func TestConfirmationWaitsForMastersThatRespond(t *testing.T) {
	l := newShards(&Settings{}, &keys{}, slog.New(slog.DiscardHandler))
	polled := func(master bool) *clusterNode {
		return &clusterNode{nodes: []cluster.Node{{Myself: true, Master: master}}, polledAt: engine.Now()}
	}
	first, second, replica, discovered := polled(true), polled(true), polled(false), &clusterNode{}
	l.nodes = []*clusterNode{first, second, replica, discovered}
	calls := 0
	l.confirm(func() { calls++ })

	later := engine.Now() + time.Second
	for _, step := range []func(){
		func() { first.polledAt = later },
		func() { second.err = io.EOF },
		func() { discovered.polledAt = later },
	} {
		l.completeConfirmations()
		require.Zero(t, calls)
		step()
	}
	l.completeConfirmations()
	l.completeConfirmations()
	require.Equal(t, 1, calls)
}
