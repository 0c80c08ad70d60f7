package serverd

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/survey"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// formCluster lets an empty node start.
func (h *host) formCluster() {
	h.options.Master, h.options.FormingFile = "shop/s1", h.path("forming")
	h.write("forming", "version 1\n")
	h.report("role master standing named", h.sentinels...)
}

// realNode is a supervised cluster node on loopback.
type realNode struct {
	*host
	port, bus int
	lines     string
}

func newRealNode(t *testing.T) *realNode {
	bed, err := testbed.New(testbed.Programs{})
	require.NoError(t, err)
	t.Cleanup(func() { bed.Close() })
	n := &realNode{host: newHost(t), port: bed.Port(), bus: bed.Port()}
	n.socket += ".real"
	n.formCluster()
	n.lines = fmt.Sprintf("%sbind 127.0.0.1\nlogfile server.log\ncluster-enabled yes\ncluster-port %d\n", withNothing, n.bus)
	return n
}

func (n *realNode) useTLS() {
	cert, key, err := testbed.Certificate(n.dir)
	require.NoError(n.t, err)
	n.lines += fmt.Sprintf("tls-port %d\ntls-cluster yes\ntls-cert-file %s\ntls-ca-cert-file %[2]s\ntls-key-file %s\n", n.port, cert, key)
}

// await makes a change, and waits for a further log line with a text.
func (n *realNode) await(text string, change func()) {
	before := strings.Count(n.log.String(), text)
	change()
	require.Eventually(n.t, func() bool { return strings.Count(n.log.String(), text) > before }, patience, time.Millisecond, "%s", &n.log)
}

func (n *realNode) edit(lines string) {
	n.await("reloaded the configuration", func() { n.configure(n.lines + lines) })
}

func (n *realNode) setting(name string) string {
	client := survey.New(survey.Options{})
	defer client.Close()
	answer, err := client.Ask(n.t.Context(), n.socket, "CONFIG", "GET", name)
	require.NoError(n.t, err)
	return survey.FieldsOf(answer)[name]
}

// requireClosedBus takes new sessions, with which only the client port must serve.
func (n *realNode) requireClosedBus() []*testbed.TLSSession {
	address := fmt.Sprint("127.0.0.1:", n.port)
	sessions, err := testbed.TakeTLSSessions(address)
	require.NoError(n.t, err)
	for _, s := range sessions {
		require.NoError(n.t, s.Ping(address))
	}
	n.requireUseless(sessions)
	return sessions
}

func (n *realNode) requireUseless(sessions []*testbed.TLSSession) {
	for _, s := range sessions {
		isOpen, err := s.OpensBus(fmt.Sprint("127.0.0.1:", n.bus))
		require.NoError(n.t, err)
		require.False(n.t, isOpen, "the bus admits a client without a certificate")
	}
}

// Rule: M-106.
func TestBusStaysClosedThroughReloads(t *testing.T) {
	tier.Slow(t)
	needServer(t)
	n := newRealNode(t)
	n.useTLS()
	n.configure(n.lines + "tls-auth-clients no\n")
	n.run()
	n.requireClosedBus()
	n.await("reloaded TLS certificates", func() {
		_, _, err := testbed.Certificate(n.dir)
		require.NoError(t, err)
	})
	n.requireClosedBus()
	n.edit("tls-auth-clients optional\ntls-session-caching yes\ntls-session-cache-size 99\n")
	require.Equal(t, "99", n.setting("tls-session-cache-size"))
	require.Contains(t, n.log.String(), "overriding a setting")
	sessions := n.requireClosedBus()

	// Alone, this change would leave the earlier sessions valid.
	n.edit("tls-auth-clients yes\n")
	require.Equal(t, "yes", n.setting("tls-session-caching"), "clients with a certificate could not resume their sessions")
	n.requireUseless(sessions)
}

// Rule: M-106.
func TestBusIsClosedDespiteTheOperatorsSettings(t *testing.T) {
	needServer(t)
	n := newRealNode(t)
	n.useTLS()
	n.options.Argv = append(n.options.Argv, "--tls-session-caching", "yes")
	n.configure(n.lines + "tls-auth-clients optional\ntls-session-caching yes\n")
	n.run()
	n.requireClosedBus()

	running, err := ReadSettings(n.options.Argv)
	require.NoError(t, err)
	n.configure(n.lines + "tls-auth-clients optional\ntls-session-caching yes\ncluster-enabled no\n")
	edited, err := ReadSettings(n.options.Argv)
	require.NoError(t, err)
	require.Empty(t, edited.config.busOptions(), "a server without a bus keeps its settings")
	change, err := edited.ChangeFrom(t.Context(), running, nil)
	require.NoError(t, err)
	require.Empty(t, change.Live, "the running node still has its bus")
}

// Rule: M-107.
func TestPlainBusIsPermittedOnlyWhereTheServerAsksForIt(t *testing.T) {
	// The script stands in for Redis 8.12. As a temporary server, it leaves the replies to the fake.
	for _, tc := range []struct {
		settings, config string
		isPermitted      bool
	}{
		{protectedBusSetting + " yes", "cluster-enabled yes", true},
		{"maxmemory 0", "cluster-enabled yes", false},
		{protectedBusSetting + " yes", "cluster-enabled yes\ntls-cluster yes", false},
		{protectedBusSetting + " yes", "cluster-enabled yes\n" + protectedBusSetting + " yes", false},
		{protectedBusSetting + " yes", "", false},
	} {
		h := newHost(t)
		h.server.set("CONFIG GET", listReply(tc.settings))
		h.useScript(`case "$*" in *trial.sock*) ln -s ` + h.socket + ` trial.sock; exec sleep 60;; esac; echo "$*" >` + h.path("arguments"))
		h.socket += ".real"
		h.formCluster()
		h.configure(withNothing + tc.config)
		_, err := Run(h.options)
		require.NoError(t, err)
		require.Equal(t, tc.isPermitted, strings.Contains(h.read("arguments"), "--"+protectedBusSetting+" no"), "%+v", tc)
	}
}

// Rule: M-107.
func TestPlainNodeSurvivesTheUpgradeOfItsServer(t *testing.T) {
	t.Run("redis-8.12", func(t *testing.T) {
		newest, found := testbed.FindAtLeast(testbed.ProductRedis, 8, 12)
		if !found {
			tier.NotApplicable(t, "GOSENTINEL_TEST_SERVERS has no Redis 8.12 or later")
		}
		needServer(t)
		n := newRealNode(t)
		n.configure(n.lines + fmt.Sprintln("port", n.port))
		require.Zero(t, n.run()())
		n.options.Argv[0] = newest.Redis
		n.run()
		n.edit(fmt.Sprintln("maxmemory 99999999\nport", n.port))
		require.Equal(t, "99999999", n.setting("maxmemory"))
	})
}
