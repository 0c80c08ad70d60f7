package sentinel

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
)

// The forger's name resolves to the promoted replica now, and could lead to its own listener later.
//
// Rule: G-103.
func TestConfirmedHelloDoesNotSetTheMastersName(t *testing.T) {
	w := newWires(t, named())
	m := w.c.masters[0]
	for host, ip := range map[string]string{"db1": "10.0.0.1", "db2": "10.0.0.2", "db3": "10.0.0.3"} {
		w.put(Resolved{Host: host, IPs: []string{ip}})
	}
	w.pass(tickPeriod)
	w.up(6379, false)
	w.up(6379, true)
	w.up(7001, false)
	w.reply(7001, "INFO", resp.Str("role:master\r\n"))
	w.put(Hello{Link: w.to(6379, true), Payload: []byte("10.0.0.9,26379," + peerID(0) + ",1,mm,forger,7001,1")})
	w.put(Resolved{Host: "forger", IPs: []string{"10.0.0.3"}})
	require.Equal(t, "db1", m.addr.Host, "the master still serves")

	w.reply(6379, "INFO", resp.Str("role:slave\r\nmaster_host:db3\r\nmaster_port:7001\r\n"))
	require.Equal(t, "db3", m.addr.Host)
	require.EqualValues(t, 1, m.configEpoch)
}
