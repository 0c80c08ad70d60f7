package names

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

// Rule: C-60, B-1122, K-2.3.
func TestIndex(t *testing.T) {
	type master struct{ addr replication.Addr }
	var x Index[*master]
	x.Init()
	at := func(host, ip string, port int) *master {
		m := &master{}
		m.addr = replication.Addr{Host: host, IP: ip, Port: port}
		x.Add(m, m.addr)
		return m
	}
	a := at("10.0.0.1", "10.0.0.1", 1)
	b := at("10.0.0.1", "10.0.0.1", 1)
	n := at("DB.example", "", 1)
	find := func(host, ip string, port int) *master {
		return x.Find(replication.Addr{Host: host, IP: ip, Port: port})
	}
	require.Same(t, a, find("x", "10.0.0.1", 1))
	require.Nil(t, find("x", "10.0.0.1", 2))
	require.Nil(t, find("x", "", 1))
	require.Same(t, n, find("db.EXAMPLE", "", 1))
	x.Remove(a, a.addr)
	require.Same(t, b, find("x", "10.0.0.1", 1), "the other one of that address")
	old := n.addr
	n.addr.IP, n.addr.Port = "10.0.0.7", 2
	x.Remove(n, old)
	x.Add(n, n.addr)
	require.Nil(t, find("db.example", "", 1))
	require.Same(t, n, find("y", "10.0.0.7", 2))
	x.Remove(b, b.addr)
	x.Remove(n, n.addr)
	require.Empty(t, x.byHost)
	require.Empty(t, x.byIP)
}
