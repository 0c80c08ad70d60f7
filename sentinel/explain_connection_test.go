package sentinel

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/internal/connerr"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/status"
)

// endConnection ends the command connection to a port, once there is one, and returns the warnings logged.
func (w *wires) endConnection(port int, in LinkDown) []string {
	w.t.Helper()
	for w.to(port, false) == 0 {
		w.pass(10 * time.Millisecond)
	}
	in.Link = w.to(port, false)
	w.open = without(w.open, in.Link)
	effects := w.step(in)
	w.take(effects)
	return logged(effects)
}

func (w *wires) explanation() status.Explanation {
	e, _ := w.c.Explanation("mm")
	return e
}

// markServersReached records a valid PING reply for each master and replica, for tests that set the rest of the state directly.
func markServersReached(c *Core) {
	for _, m := range c.masters {
		m.link.pings.LastValidReply = c.now.Mono
		for _, r := range m.replicas {
			r.link.pings.LastValidReply = c.now.Mono
		}
	}
}

var portClosed = LinkDown{Refused: true, Reason: "Connection refused"}

// Rule: O-31a.
func TestNeverReachedMasterNamesTheCause(t *testing.T) {
	const noAuth = "NOAUTH Authentication required."
	for _, tc := range []struct {
		fault    status.ConnectionFault
		fail     func(w *wires)
		sentence string
	}{
		{status.FaultRefused, func(w *wires) { w.endConnection(6379, portClosed) }, "cannot connect to master 10.0.0.1:6379: Connection refused"},
		{status.FaultNetwork, func(w *wires) { w.endConnection(6379, LinkDown{Reason: "No route to host"}) }, "cannot connect to master 10.0.0.1:6379: No route to host"},
		{status.FaultLocal, func(w *wires) { w.endConnection(6379, LinkDown{Ours: true, Reason: "Too many open files"}) }, "cannot connect to master 10.0.0.1:6379: Too many open files"},
		{status.FaultTLS, func(w *wires) { w.endConnection(6379, LinkDown{Reason: "TLS handshake: bad"}) }, "cannot connect to master 10.0.0.1:6379: TLS handshake: bad"},
		{status.FaultClosed, func(w *wires) {
			w.up(6379, false)
			w.endConnection(6379, LinkDown{Reason: "Server closed the connection"})
		}, "cannot connect to master 10.0.0.1:6379: Server closed the connection"},
		{status.FaultAuth, func(w *wires) {
			w.up(6379, false)
			w.reply(6379, "AUTH", resp.Err("WRONGPASS hunter2 is wrong."))
			w.reply(6379, "CLIENT", resp.Err(noAuth))
			w.reply(6379, "PING", resp.Err(noAuth))
		}, "cannot authenticate to master 10.0.0.1:6379: WRONGPASS *** is wrong"},
		{status.FaultProtected, func(w *wires) {
			w.up(6379, false)
			w.reply(6379, "AUTH", resp.Err("DENIED Redis is running in protected mode. In this mode"))
			w.endConnection(6379, LinkDown{Reason: "Server closed the connection"})
		}, "master 10.0.0.1:6379 replies with an error: DENIED Redis is running in protected mode"},
	} {
		t.Run(string(tc.fault), func(t *testing.T) {
			boot := watched("mm", "10.0.0.1", 6379, 2)
			password := conf.NewSecret("hunter2")
			boot.Masters[0].AuthPass = &password
			w := newWires(t, boot)
			w.pass(tickPeriod)
			require.Equal(t, "master 10.0.0.1:6379 has not replied since monitoring began", w.explanation().Sentence)

			tc.fail(w)
			e := w.explanation()
			require.Equal(t, tc.sentence, e.Sentence)
			require.Equal(t, status.VerdictNotReady, e.Verdict)
			require.Equal(t, tc.fault, e.ConnectionErrors[0].Fault)
			require.Equal(t, tc.sentence, e.Reasons[0].Text)
			require.Contains(t, e.Reasons[0].Sub[0].Text, "no replica is known")
			require.NotContains(t, e.Text(), " ago")
		})
	}
}

// Rule: O-31a, G-9.
func TestNeverReachedMasterIsLoggedOnceAndDoesNotBlameTheQuorum(t *testing.T) {
	w := newWires(t, down(watched("mm", "10.0.0.1", 6379, 2), time.Second))
	var lines []string
	for end := w.now.Mono + 2*time.Minute; w.now.Mono < end; {
		lines = append(lines, w.endConnection(6379, portClosed)...)
	}
	require.Equal(t, []string{"Cannot connect to master mm 10.0.0.1 6379: Connection refused. It has not replied since monitoring began"}, lines)
	d, _ := w.c.Detail("mm")
	require.True(t, strings.HasPrefix(d.Why, "cannot connect to master 10.0.0.1:6379: Connection refused; SDOWN for "), d.Why)
	require.True(t, d.NeverReplied)
	require.Len(t, d.Findings, 1)
	require.Contains(t, d.Findings[0], "never-reached: ")
}

// Rule: O-31a.
func TestUnresolvedMasterNamesTheCause(t *testing.T) {
	boot := watched("mm", "redis.invalid", 6379, 2)
	boot.ResolveHostnames = true
	w := newWires(t, boot)
	w.pass(tickPeriod)
	w.put(Resolved{Host: "redis.invalid", Reason: "no such host"})
	require.Equal(t, "cannot connect to master redis.invalid:6379: its host name does not resolve", w.explanation().Sentence)
}

// Rule: O-31a.
func TestOnlyPersistentErrorsOfAWorkingMasterAreReported(t *testing.T) {
	w := newWires(t, watched("mm", "10.0.0.1", 6379, 1))
	reconnect := func() {
		w.pass(time.Second)
		w.up(6379, false)
		w.pong(6379)
	}
	reconnect()
	healthy := w.explanation().Sentence
	require.True(t, strings.HasPrefix(healthy, "up"), healthy)

	w.endConnection(6379, LinkDown{Reason: "Server closed the connection"})
	w.endConnection(6379, portClosed)
	w.pass(3 * time.Second)
	require.Empty(t, w.explanation().ConnectionErrors, "one error, however old")
	reconnect()

	w.endConnection(6379, LinkDown{Reason: "Server closed the connection"})
	w.endConnection(6379, portClosed)
	require.Empty(t, w.explanation().ConnectionErrors, "a valid reply came between the two errors")
	w.pass(connerr.PersistsAfter)
	w.endConnection(6379, portClosed)
	require.Equal(t, "cannot connect to master 10.0.0.1:6379: Connection refused", w.explanation().Sentence)
	reconnect()
	require.Empty(t, w.explanation().ConnectionErrors)
}

// Rule: O-6, O-31a.
func TestNoAgeIsComputedFromAnUnrecordedTime(t *testing.T) {
	w := newWires(t, down(around(watched("mm", "10.0.0.1", 6379, 2), 1, 1), time.Second))
	w.pass(tickPeriod)
	w.up(7000, false)
	w.pong(7000)
	e := w.explanation()
	require.Contains(t, e.Text(), "10.0.0.2:7000 rejected: it has not replied to INFO")
	w.pass(2 * time.Second)
	e = w.explanation()
	require.Contains(t, e.Text(), "has not replied since SDOWN\n")
	require.NotContains(t, e.Text(), " ago")
}

// Rule: G-9.
func TestOpenPortFollowsTheDefaultUser(t *testing.T) {
	boot := watchedNone()
	boot.HelloSecrets = []conf.Secret{conf.NewSecret("0123456789abcdef")}
	boot.HelloAuth = conf.AuthRequire
	r := newRig(t, boot)
	require.Contains(t, r.line("SENTINEL", "FINDINGS"), "open-port")
	r.step(Access{LoginRequired: true})
	require.NotContains(t, r.line("SENTINEL", "FINDINGS"), "open-port")
	r.c.globalConf.RequirePass = conf.NewSecret("overridden by the ACL file")
	r.step(Access{})
	require.Contains(t, r.line("SENTINEL", "FINDINGS"), "open-port")
}

// Rule: O-130.
func TestSuggestedCommandsQuoteNames(t *testing.T) {
	r := newRig(t, around(watched("a;$b", "10.0.0.1", 6379, 2), 1, 1))
	r.wait(diagnose.StaleAfter + time.Minute)
	d, _ := r.c.Detail("a;$b")
	findings := strings.Join(d.Findings, "\n")
	require.Contains(t, findings, "gosentinel forget sentinel --all 10.0.0.3:26379")
	require.Contains(t, findings, "gosentinel forget replica 'a;$b' 10.0.0.2:7000")
}
