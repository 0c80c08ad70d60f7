package sentinel

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
	"gosentinel/sentinel/internal/disk"
)

// sickness returns the DiskSick effects, in order.
func sickness(es []Effect) (all []DiskSick) {
	for _, e := range es {
		if s, ok := e.Action.(DiskSick); ok {
			all = append(all, s)
		}
	}
	return all
}

// A write counts as stalled after one second, and the stall ends as soon as it returns. Two consecutive slow writes
// are not a stall.
//
// Rule: R-8.
func TestWriteThatDoesNotReturn(t *testing.T) {
	r := newRig(t, around(watched("mm", "10.0.0.1", 6379, 2), 1, 1))
	r.hear(helloOf(0, 5, "10.0.0.1,6379", 0)) // a newer epoch: written
	require.Empty(t, sickness(r.wait(900*time.Millisecond)))
	r.do("sentinel", "set", "mm", "parallel-syncs", "3") // will be written after that
	require.Empty(t, sickness(r.step(Persisted{Seq: 1, Took: 900 * time.Millisecond})))
	require.Empty(t, sickness(r.wait(disk.StallAfter)))
	require.Equal(t, r.now.Mono+1, r.c.diskDue())
	require.LessOrEqual(t, r.c.NextDeadline(), r.c.diskDue())
	require.Equal(t, []DiskSick{{On: true, Silent: true}}, sickness(r.wait(time.Millisecond)))
	require.Empty(t, sickness(r.wait(time.Minute)))
	require.Equal(t, []DiskSick{{}}, sickness(r.step(Persisted{Seq: 2, Took: time.Minute})))
	require.Empty(t, sickness(r.wait(time.Minute)), "nothing is written")
}

// Under strict-durability, a failed write releases no effects, but the Sentinel keeps replying. A successful retry
// ends that state.
//
// Rule: E-43, R-8.
func TestStrictDiskThatFailsForLong(t *testing.T) {
	boot := around(watched("mm", "10.0.0.1", 6379, 2), 1, 1)
	boot.StrictDurability = true
	r := newRig(t, boot)
	r.hear(helloOf(0, 5, "10.0.0.1,6379", 0))
	require.Empty(t, sickness(r.step(Persisted{Seq: 1, Reason: "No space left on device"})))
	require.Equal(t, []DiskSick{{On: true}}, sickness(r.wait(disk.StallAfter+time.Millisecond)))
	require.Equal(t, []DiskSick{{On: true}}, sickness(r.step(Persisted{Seq: 1, Reason: "No space left on device"})))
	require.Equal(t, []DiskSick{{}}, sickness(r.step(Persisted{Seq: 1})))
}

// This process's own stall does not count against a write, which may have returned meanwhile.
//
// Rule: R-18.
func TestOwnStallIsNoDiskStall(t *testing.T) {
	r := newRig(t, around(watched("mm", "10.0.0.1", 6379, 2), 1, 1))
	r.hear(helloOf(0, 5, "10.0.0.1,6379", 0))
	r.advance(10 * time.Second)
	require.Empty(t, sickness(r.step(Tick{})))
	require.Empty(t, sickness(r.step(Persisted{Seq: 1, Took: 10 * time.Millisecond})))
}

// A connection that is replaced while a write hangs closes its old socket immediately. Its waiting commands are
// dropped, and all other effects keep their order.
//
// Rule: E-40.
func TestHangupDoesNotWaitForAStalledDisk(t *testing.T) {
	r := newRig(t, around(watched("mm", "10.0.0.1", 6379, 2), 1, 1))
	m := r.c.masters[0]
	r.hear(helloOf(0, 5, "10.0.0.1,6379", 0))
	hangups := func(es []Effect) (held, now int) {
		for _, e := range es {
			if _, ok := e.Action.(Hangup); ok && e.After > 0 {
				held++
			} else if ok {
				now++
			}
		}
		return held, now
	}
	renew := func() (held, now int) {
		r.step(Tick{})
		r.c.closeLink(m.link)
		return hangups(r.step(Tick{}))
	}
	r.c.touch(m.link)
	r.wait(10 * time.Millisecond)
	held, now := renew()
	require.Equal(t, [2]int{2, 0}, [2]int{held, now})
	r.wait(2 * time.Second)
	held, now = renew()
	require.Equal(t, [2]int{0, 2}, [2]int{held, now})
}

// An observer announces a new master to clients before its own write returns, because the peer has already saved the
// address. Its hellos and replies wait, as do a leader's announcements of its own switch. If that switch is superseded
// while it is being written, the event starts from the address that clients know.
//
// Rule: E-40, S-6, B-432.
func TestObserverDoesNotWaitForItsDisk(t *testing.T) {
	r := newRig(t, around(watched("mm", "10.0.0.1", 6379, 2), 2, 1))
	m := r.c.masters[0]
	out := told(r.step(request(1, "PUBLISH", helloChannel, helloOf(0, 3, "10.0.0.2,7000", 3))))
	require.Contains(t, out, "show mm 10.0.0.2 7000")
	require.Contains(t, out, "# +switch-master mm 10.0.0.1 6379 10.0.0.2 7000")
	require.Contains(t, told(r.do("sentinel", "get-master-addr-by-name", "mm")), "reply *2\r\n$8\r\n10.0.0.2\r\n$4\r\n7000 *")
	r.step(Persisted{Seq: r.c.seq})

	own := replication.Addr{Host: "10.0.0.2", IP: "10.0.0.2", Port: 7001}
	switchOver := func() []Effect {
		r.c.epoch++
		m.configEpoch = r.c.epoch
		r.c.markMasterChanged(m)
		r.c.publishView(m)
		r.c.recordAndPublishSwitch(m, r.c.announcedEndpoint(m.addr), r.c.announcedEndpoint(own))
		r.c.switchMaster(m, own, "")
		return r.step(Tick{})
	}
	out = told(switchOver())
	require.Contains(t, out, "# +switch-master mm 10.0.0.2 7000 10.0.0.2 7001 *")
	require.Contains(t, out, "show mm 10.0.0.2 7001 *")
	out = told(r.step(request(1, "PUBLISH", helloChannel, helloOf(0, 9, "10.0.0.2,7001", 9))))
	require.Contains(t, out, "# +switch-master mm 10.0.0.2 7000 10.0.0.2 7001", "it is durable at a peer now")
	require.Contains(t, out, "show mm 10.0.0.2 7001")
	out = told(r.step(request(1, "PUBLISH", helloChannel, helloOf(0, 10, "10.0.0.1,6379", 10))))
	require.Contains(t, out, "# +switch-master mm 10.0.0.2 7001 10.0.0.1 6379")
	r.step(Persisted{Seq: r.c.seq})

	switchOver()
	out = told(r.step(request(1, "PUBLISH", helloChannel, helloOf(0, 20, "10.0.0.2,7000", 20))))
	require.Contains(t, out, "# +switch-master mm 10.0.0.1 6379 10.0.0.2 7000", "the previous switch was never announced")
	r.step(Persisted{Seq: r.c.seq})

	// A switch without a promotion also waits for its write, although its view is published with its event.
	r.c.epoch++
	m.configEpoch = r.c.epoch
	r.c.markMasterChanged(m)
	r.c.recordAndPublishSwitch(m, r.c.announcedEndpoint(m.addr), r.c.announcedEndpoint(own))
	r.c.switchMaster(m, own, "")
	r.step(Tick{})
	out = told(r.step(request(1, "PUBLISH", helloChannel, helloOf(0, 30, "10.0.0.1,6379", 30))))
	require.Contains(t, out, "# +switch-master mm 10.0.0.2 7000 10.0.0.1 6379")
}
