package sentinel

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
	"gosentinel/sentinel/internal/disk"
)

// sickness gives the DiskSick among effects, in order.
func sickness(es []Effect) (all []DiskSick) {
	for _, e := range es {
		if s, ok := e.Action.(DiskSick); ok {
			all = append(all, s)
		}
	}
	return all
}

// A write that is under way for more than a second makes the disk sick, in time,
// and well again when it returns, at once; two slow ones in a row do not.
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

// A disk that fails under strict-durability settles nothing either, but it
// answers, and so do we; its answer to the retry makes it well.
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

// While we ourselves were stopped the write may have returned.
//
// Rule: R-18.
func TestStallIsNoSickDisk(t *testing.T) {
	r := newRig(t, around(watched("mm", "10.0.0.1", 6379, 2), 1, 1))
	r.hear(helloOf(0, 5, "10.0.0.1,6379", 0))
	r.advance(10 * time.Second)
	require.Empty(t, sickness(r.step(Tick{})))
	require.Empty(t, sickness(r.step(Persisted{Seq: 1, Took: 10 * time.Millisecond})))
}

// A connection that is renewed while the disk hangs does not keep its old socket
// until the write returns; what was to leave on it before is given up, all else
// stays in its order.
//
// Rule: E-40.
func TestHangupDoesNotWaitForASickDisk(t *testing.T) {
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

// An observer tells clients of a new master before its own write returns: the
// address is durable at the peer that announces it. Its hellos and its replies
// wait, as all that a leader tells of its own switch does. If that is superseded
// while it is being written, clients are sent from where they are.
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
		r.c.changeMaster(m)
		r.c.publishView(m)
		r.c.recordAndSaySwitch(m, r.c.text(m.addr), r.c.text(own))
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
	require.Contains(t, out, "# +switch-master mm 10.0.0.1 6379 10.0.0.2 7000", "nobody has heard of the switch before it")
	r.step(Persisted{Seq: r.c.seq})

	// A switch that promotes nobody is as secret, though it is shown with its event.
	r.c.epoch++
	m.configEpoch = r.c.epoch
	r.c.changeMaster(m)
	r.c.recordAndSaySwitch(m, r.c.text(m.addr), r.c.text(own))
	r.c.switchMaster(m, own, "")
	r.step(Tick{})
	out = told(r.step(request(1, "PUBLISH", helloChannel, helloOf(0, 30, "10.0.0.1,6379", 30))))
	require.Contains(t, out, "# +switch-master mm 10.0.0.2 7000 10.0.0.1 6379")
}
