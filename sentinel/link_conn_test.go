package sentinel

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/event"
)

// A local error, such as a lack of descriptors, never causes SDOWN, and is logged once a minute. Silence counts from
// the next attempt that can be made.
//
// Rule: B-310.
func TestWantOfDescriptorsIsNoSignOfDeath(t *testing.T) {
	boot := watched("mm", "10.0.0.1", 6379, 1)
	boot.Masters[0].DownAfter = 500 * time.Millisecond
	r := newRig(t, boot)
	m := r.c.masters[0]
	warnings := 0
	lack := func(es []Effect) {
		// The failure of one connection can be followed by the next attempt in the same step.
		for pending := slices.Clone(es); len(pending) > 0; pending = pending[1:] {
			switch a := pending[0].Action.(type) {
			case Dial:
				pending = append(pending, r.step(LinkDown{Link: a.Link, Ours: true, Reason: "Too many open files"})...)
			case Emit:
				if strings.Contains(a.Event.Payload, "Too many open files") && a.Event.Level == event.LevelWarning {
					warnings++
				}
			}
		}
	}
	for range 300 {
		lack(r.wait(100 * time.Millisecond))
		require.False(t, m.sdown)
	}
	require.Equal(t, 1, warnings)

	r.wait(3 * time.Second) // the attempts are now made, and get no response
	require.True(t, m.sdown)
	down := m.sdownSince

	r.step(LinkDown{Link: m.link.cmd.id, Reason: "Connection timed out"})
	lack(r.wait(10 * time.Second))
	require.True(t, m.sdown, "what is down does not come up by it")
	require.Equal(t, down, m.sdownSince)
}

// The count of needed connections follows the masters, replicas and peers. A peer of two masters needs one.
//
// Rule: C-76.
func TestConnectionsAreCounted(t *testing.T) {
	r := newRig(t, around(watched("mm", "10.0.0.1", 6379, 2), 2, 3))
	require.Equal(t, 2*(1+2)+3, r.c.Connections())
	r.do("sentinel", "monitor", "other", "10.0.0.9", "6379", "2")
	require.Equal(t, 2*(1+2+1)+3, r.c.Connections())
	r.hear("10.0.0.3,26379," + peerID(0) + ",0,other,10.0.0.9,6379,0")
	require.Equal(t, 2*(1+2+1)+3, r.c.Connections())
	r.hear(helloOf(0, 3, "10.0.0.2,7000", 3)) // the replica is the master now
	require.Equal(t, 2*(1+2+1)+3, r.c.Connections())
	r.hear(helloOf(0, 4, "10.0.0.8,7000", 4)) // one that was not known
	require.Equal(t, 2*(1+3+1)+3, r.c.Connections())
	r.do("sentinel", "remove", "mm")
	require.Equal(t, 2+1, r.c.Connections())
	r.do("sentinel", "remove", "other")
	require.Zero(t, r.c.Connections())
}
