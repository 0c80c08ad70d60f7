package sentinel

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
	"gosentinel/sentinel/internal/connerr"
	"gosentinel/sentinel/internal/problems"
	"gosentinel/sentinel/status"
)

// Rule: O-32, G-9.
func TestImpairedMasterIsNotReady(t *testing.T) {
	r := newRig(t, around(watched("mm", "10.0.0.1", 6379, 2), 2, 2))
	r.wait(time.Second)
	m := r.c.byName["mm"]
	markServersReached(r.c)
	m.infoAt, m.role = r.c.now.Mono, replication.Master
	detail := func() status.Detail {
		d, _ := r.c.Detail("mm")
		return d
	}

	m.link.openProblems.Begin(r.c.now.Mono, problems.State, "LOADING")
	require.Equal(t, status.VerdictNotReady, detail().Verdict)
	require.Equal(t, "the master is loading its data set and rejects commands (LOADING)", detail().Why)
	require.Equal(t, []string{"master-loading: " + detail().Why}, detail().Findings, "the replicas are not blamed")
	m.link.openProblems.End(r.c.now.Mono, problems.State, "LOADING")

	m.info.MinReplicas = true
	require.Contains(t, detail().Why, "NOREPLICAS")
	m.replicas[0].infoAt, m.replicas[0].info.LinkUp = m.infoAt+1, true
	require.NotContains(t, detail().Why, "NOREPLICAS", "a replica has connected since the master's INFO")
	m.info.Replicas = []replication.Reported{{Online: true}}
	require.Contains(t, detail().Why, "NOREPLICAS", "the connected replica lags")
}

// Rule: O-31, W-32.
func TestTLSFailureIsNamedWhileItLasts(t *testing.T) {
	w := newWires(t, watched("mm", "10.0.0.1", 6379, 2))
	w.pass(tickPeriod)
	fail := func(reason string) string {
		id := w.to(6379, false)
		w.open = without(w.open, id)
		w.take(w.step(LinkDown{Link: id, Reason: reason}))
		w.pass(time.Second)
		o, _ := w.c.Overview("mm")
		return o.Why
	}
	require.Contains(t, fail("TLS handshake: bad"), "cannot connect to master 10.0.0.1:6379: TLS handshake: bad")
	require.NotContains(t, fail("Connection refused"), "TLS")

	long := "TLS handshake: " + strings.Repeat("x", problems.MaxText) + "; renew it"
	require.Contains(t, fail(long), long)
	require.NotContains(t, fail(connerr.HandshakeTimeout), "cannot connect", "a hung server has no connection error")
	fail("Connection reset by peer" + connerr.InHandshake)
	require.Equal(t, status.FaultClosed, w.c.byName["mm"].link.failure.Fault)
}
