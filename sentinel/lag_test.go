package sentinel

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/status"
)

// lagRig is a master that is written at lagRate, with one replica. Both reply to INFO when the core queries them.
type lagRig struct {
	*rig
	m       *master
	start   time.Duration
	applied func(written int64) int64 // the replica's offset
	frozen  bool                      // the replica does not reply
}

const lagRate = 1_000_000 // bytes per second

func newLagRig(t *testing.T) *lagRig {
	boot := around(watched("mm", "10.0.0.1", 6379, 2), 1, 0)
	boot.Masters[0].Options.MaxLag = lagRate / 10
	r := &lagRig{rig: newRig(t, boot), applied: func(written int64) int64 { return written }}
	r.m, r.start = r.c.byName["mm"], r.now.Mono
	r.m.link.cmd.state, r.m.replicas[0].link.cmd.state = connUp, connUp
	r.m.replicas[0].infoRetryAt = r.start + 3*time.Second // the periodic queries are out of phase
	return r
}

func (r *lagRig) written() int64 { return int64(r.c.now.Mono-r.start) * lagRate / int64(time.Second) }

// run advances the clock and calls each after every tenth of a second.
func (r *lagRig) run(d time.Duration, each func(d status.Detail)) {
	for range d / (100 * time.Millisecond) {
		r.c.now.Mono += 100 * time.Millisecond
		// The replica comes first, so its reply to a query that the master's reply triggers takes one step.
		for _, i := range []*instance{&r.m.replicas[0].instance, &r.m.instance} {
			i.link.pings.LastOK = r.c.now.Mono
			r.c.sendInfoIfDue(i, r.c.now.Mono)
			text := fmt.Sprintf("role:master\nmaster_replid:a\nmaster_repl_offset:%d\n", r.written())
			if i.replica != nil {
				text = fmt.Sprintf("role:slave\nmaster_replid:a\nmaster_host:10.0.0.1\nmaster_port:6379\nmaster_link_status:up\nslave_repl_offset:%d\n", r.applied(r.written()))
			}
			if i.infoPoll.isAwaited && (i.replica == nil || !r.frozen) {
				r.c.infoReply(i, resp.Str(text), i.infoQueriedAt)
			}
		}
		if each != nil {
			d, _ := r.c.Detail("mm")
			each(d)
		}
	}
}

// Rule: O-22, G-45.
func TestCurrentReplicaHasNoLagUnderLoad(t *testing.T) {
	r := newLagRig(t)
	r.run(11*time.Second, nil)
	r.run(30*time.Second, func(d status.Detail) {
		require.Zero(t, *d.ReplicaList[0].LagBytes)
		require.Equal(t, 1, d.Promotable, d.ReplicaList[0].Because)
		require.Zero(t, *d.LagBytes)
	})
	x, _ := r.c.Explanation("mm")
	for _, reason := range x.Reasons {
		if reason.Code == "replicas" {
			require.Equal(t, int64(0), reason.Sub[0].Data["lag_bytes"])
		}
	}
}

// Rule: O-22, G-45.
func TestRealLagIsReportedUntilItEnds(t *testing.T) {
	for name, fault := range map[string]func(r *lagRig){
		"half a second behind": func(r *lagRig) { r.applied = func(written int64) int64 { return written - lagRate/2 } },
		"stalled link": func(r *lagRig) {
			stuck := r.written() - lagRate
			r.applied = func(int64) int64 { return stuck }
		},
		"frozen process": func(r *lagRig) { r.frozen = true },
	} {
		t.Run(name, func(t *testing.T) {
			r := newLagRig(t)
			r.run(15*time.Second, nil)
			fault(r)
			r.run(12*time.Second, nil)
			r.run(20*time.Second, func(d status.Detail) {
				require.GreaterOrEqual(t, *d.ReplicaList[0].LagBytes, int64(lagRate*4/10))
				require.Zero(t, d.Promotable)
			})
			r.applied, r.frozen = func(written int64) int64 { return written }, false
			r.run(1500*time.Millisecond, nil)
			r.run(time.Second, func(d status.Detail) { require.Zero(t, *d.ReplicaList[0].LagBytes) })
		})
	}
}
