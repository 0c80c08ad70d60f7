package proxyd

import (
	"log/slog"
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/wire/resp"
)

// Rule: P-14, P-49.
func TestRunIDsFromSentinels(t *testing.T) {
	const plain, named = "127.0.0.1:1", "db:1"
	l := newLoop(&Settings{}, &keys{}, slog.New(slog.DiscardHandler))
	report := func(s *sentinel, id string) {
		s.servers.recordMaster(map[string]string{"ip": "127.0.0.1", "port": "1", "runid": id})
		s.servers.recordReplicas(resp.Value{Elems: []resp.Value{pairsOf([][2]string{{"ip", "db"}, {"port", "1"}, {"runid", id}})}})
	}
	for _, id := range []string{"c", "b", "c", "a"} {
		s := &sentinel{conn: &net.TCPConn{}, runID: "sentinel"}
		report(s, id)
		l.sentinels = append(l.sentinels, s)
	}
	expect := func(ids ...string) {
		t.Helper()
		require.Equal(t, engine.Node{Name: named, RunIDs: ids, Incarnation: ids[0]}, l.identify(engine.Node{Name: named}))
		require.Equal(t, engine.Node{Name: plain, Incarnation: ids[0]}, l.identify(engine.Node{Name: plain}))
	}
	expect("c", "a", "b")
	report(l.sentinels[3], "") // as just after a failover
	expect("c", "a", "b")
	l.sentinels[0].conn = nil
	expect("a", "b", "c")
	l.sentinels[3].conn = nil
	expect("b", "c")
	l.sentinels[1].conn, l.sentinels[2].conn = nil, nil
	expect("c", "a", "b")
}
