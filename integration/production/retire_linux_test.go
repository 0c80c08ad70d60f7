package production

import (
	"io"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// Rule: M-133, P-151, P-152.
func TestRetirementOfAPasswordInUse(t *testing.T) {
	tier.Gate(t)
	t.Run("group", func(t *testing.T) {
		s := newGroup(t)
		s.writer.Stop() // it would keep the first password
		s.checkRetirement("mymaster")
	})
	t.Run("cluster", func(t *testing.T) {
		t.Parallel()
		fixture.NeedsRedis(t)
		s := initShop(t, fixture.Programs)
		s.run(applyShop)
		s.checkRetirement("shop")
	})
}

func (s *site) checkRetirement(group string) {
	t, apply, embedded, local := s.t, "gosentinel apply "+group, s.hosts[1], s.hosts[3]
	connect := func() (net.Conn, *testbed.Client) {
		conn, err := s.dialerOf(group)(net.JoinHostPort(embedded.IP, "6380"))
		require.NoError(t, err)
		t.Cleanup(func() { conn.Close() })
		c := testbed.NewClient(conn)
		c.Timeout = patience
		require.NoError(t, c.Login("app", strings.TrimSpace(read(t, s.bed.Dir+"/"+group+"/clients/app.pass"))))
		return conn, c
	}
	requireRefusal := func(user string, h *host) {
		out, err := s.try(apply + " --retire " + user + " --timeout 5s 2>&1")
		require.Error(t, err, out)
		require.Regexp(t, "of "+user+" is still in use at the proxy on "+regexp.QuoteMeta(h.IP)+`\. .*No host was changed`, out)
	}
	s.installProxy(group)
	first, firstClient := connect()
	s.run(apply + " --rotate app,local-proxy")
	requireRefusal("local-proxy", local)
	requireRefusal("app", embedded)
	_, err := firstClient.Do("BLPOP", "queue", "0.01")
	require.NoError(t, err)

	// The pooled connections with the old password outlive its last client.
	leaked, _ := connect()
	first.Close()
	s.installProxy(group)
	require.NotContains(t, s.run(apply+" --retire app,local-proxy"), "Warning: cannot tell")

	s.run(apply + " --rotate app")
	_, moved := connect()
	require.NotContains(t, s.run(apply+" --revoke app"), "may keep idle clients")
	require.NoError(t, leaked.SetReadDeadline(time.Now().Add(5*time.Second)))
	_, err = leaked.Read(make([]byte, 1))
	require.ErrorIs(t, err, io.EOF, "the proxy closes an idle client with the leaked password")
	_, err = moved.Do("SET", "greeting", "hello")
	require.NoError(t, err)
}
