package sim

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel"
)

// handOver is a FAILOVER that a master was sent: it holds writes back, waits
// till a replica has acknowledged all that it has, makes itself a replica of that
// one and asks it to take over. The zero handOver is none.
type handOver struct {
	state replication.FailoverState
	to    Addr          // the zero Addr: whichever replica has all first
	last  time.Duration // when it was last in one
	force bool          // at the timeout it goes on with what the replica has
	round uint64
}

// failoverCron is how often a server's timer checks the progress of a FAILOVER.
const failoverCron = 100 * time.Millisecond

func (i *Instance) handingOver() bool { return i.hand.state > replication.NoFailover }

// handLater calls f after d, unless the hand-over is another one by then.
func (i *Instance) handLater(d time.Duration, f func()) {
	life, round := i.life, i.hand.round
	i.w.after(d, call(func() {
		if i.life != life {
			return
		}
		i.do(func() {
			if i.hand.round == round {
				f()
			}
		})
	}), 0)
}

const notInteger = "ERR value is not an integer or out of range"

// failover runs FAILOVER.
func (i *Instance) failover(cmd []string) resp.Value {
	if i.node != nil {
		return resp.Err("ERR FAILOVER not allowed in cluster mode. Use CLUSTER FAILOVER command instead.")
	}
	if len(cmd) == 2 && strings.EqualFold(cmd[1], "ABORT") {
		if !i.handingOver() {
			return resp.Err("ERR No failover in progress.")
		}
		i.giveUp()
		return resp.OK
	}
	hand, timeout, why := parseFailover(cmd[1:])
	if why == "" {
		why = i.cannotHandOver(hand, timeout)
	}
	if why != "" {
		return resp.Err(why)
	}
	hand.state, hand.round, hand.last = replication.WaitingForSync, i.hand.round+1, i.hand.last
	i.hand = hand
	i.changed()
	i.handLater(0, i.seekSynced) // after the answer
	if timeout > 0 {
		end := (i.w.now + timeout + failoverCron - 1) / failoverCron * failoverCron
		i.handLater(end-i.w.now, i.timedOut)
	}
	return resp.OK
}

// parseFailover reads the options of FAILOVER; why is the error.
func parseFailover(args []string) (hand handOver, timeout time.Duration, why string) {
	for len(args) > 0 {
		word := strings.ToUpper(args[0])
		switch {
		case word == "TIMEOUT" && len(args) > 1 && timeout == 0:
			ms, ok := integer(args[1])
			if !ok {
				return hand, 0, notInteger
			}
			if ms <= 0 {
				return hand, 0, "ERR FAILOVER timeout must be greater than 0"
			}
			timeout, args = time.Duration(ms)*time.Millisecond, args[2:]
		case word == "TO" && len(args) > 2 && hand.to == Addr{}:
			port, ok := integer(args[2])
			if !ok {
				return hand, 0, notInteger
			}
			hand.to, args = Addr{args[1], int(port)}, args[3:]
		case word == "FORCE" && !hand.force:
			hand.force, args = true, args[1:]
		default:
			return hand, 0, "ERR syntax error"
		}
	}
	return hand, timeout, ""
}

// integer reads a number as Redis does: no sign +, no leading zeros.
func integer(s string) (int64, bool) {
	n, err := strconv.ParseInt(s, 10, 64)
	return n, err == nil && strconv.FormatInt(n, 10) == s
}

// cannotHandOver is the error of a FAILOVER that makes no sense now, or "".
func (i *Instance) cannotHandOver(hand handOver, timeout time.Duration) string {
	target := slices.IndexFunc(i.clients, func(cl *client) bool { return cl.replica != nil && *cl.replica == hand.to })
	switch {
	case i.handingOver():
		return "ERR FAILOVER already in progress."
	case i.masterHost != "":
		return "ERR FAILOVER is not valid when server is a replica."
	case i.replicas() == 0:
		return "ERR FAILOVER requires connected replicas."
	case hand.force && (timeout == 0 || hand.to == Addr{}):
		return "ERR FAILOVER with force option requires both a timeout and target HOST and IP."
	case hand.to == Addr{}:
		return ""
	case target < 0:
		return "ERR FAILOVER target HOST and PORT is not a replica."
	case !i.clients[target].online:
		return "ERR FAILOVER target replica is not online."
	}
	return ""
}

// seekSynced hands over if a replica that is meant has acknowledged all.
func (i *Instance) seekSynced() {
	if i.hand.state != replication.WaitingForSync {
		return
	}
	for _, cl := range i.clients {
		if r := cl.replica; r != nil && !cl.closing && cl.acked == i.offset && (i.hand.to == Addr{} || i.hand.to == *r) {
			i.yieldTo(*r)
			return
		}
	}
}

// timedOut is the end of the time that a replica was given to catch up.
func (i *Instance) timedOut() {
	switch {
	case i.hand.state != replication.WaitingForSync: // nothing limits what follows
	case i.hand.force:
		i.yieldTo(i.hand.to)
	default:
		i.giveUp()
	}
}

// yieldTo makes the master a replica of the one that is to take over. Its other
// replicas stay.
func (i *Instance) yieldTo(target Addr) {
	i.hand.state = replication.FailoverInProgress
	i.masterHost, i.masterPort = target.IP, target.Port
	i.lastMaster, i.pinned, i.link.downSince = i.w.now, false, -1
	i.changed()
	i.connect()
}

// greetTarget sends the next message to the one that is to take over. It is
// asked last: one that hangs has not been asked when it goes on.
func (i *Instance) greetTarget(c *conn, answered int) {
	greetings := [][]string{
		{"PING"},
		{"REPLCONF", i.addr.IP, strconv.Itoa(i.addr.Port)},
		{"PSYNC", i.replID, strconv.FormatInt(i.offset, 10), "FAILOVER"},
	}
	c.send(0, msg{kind: msgRequest, tag: sentinel.Tag(answered + 1), cmds: greetings[answered : answered+1]})
}

// targetAnswers takes what the one that is to take over says.
func (i *Instance) targetAnswers(c *conn, m *msg) {
	refused := m.value.Kind == resp.Error
	switch {
	case m.tag < 3 && !refused:
		i.greetTarget(c, int(m.tag))
	case m.tag == 3 && !refused:
		i.hand.state = replication.NoFailover
		i.dropReplicas() // what they have has another name now
		i.psynced(c, *m)
		i.handLater(0, i.releaseWriters)
	case m.tag == 3 && strings.HasPrefix(m.value.Str, "ERR"):
		i.giveUp()
	default:
		i.dropLink() // it loads, say: again in a moment
	}
}

// giveUp ends a hand-over without another master.
func (i *Instance) giveUp() {
	i.hand.state, i.hand.last = replication.NoFailover, i.w.now
	if i.masterHost != "" {
		i.slaveOf("", 0)
	}
	i.changed()
	i.handLater(0, i.releaseWriters)
}

// takeOver makes a replica a master because its master asks it to, by PSYNC …
// FAILOVER; it says why not.
func (i *Instance) takeOver(cl *client, replID string) string {
	switch {
	case i.masterHost == "":
		return "ERR PSYNC FAILOVER can't be sent to a master."
	case replID != i.replID:
		return "ERR PSYNC FAILOVER replid must match my replid."
	}
	asks, linked := cl.replica, i.link.state == linkUp || i.link.downSince >= 0
	cl.replica = nil // it is the first of the new ones
	i.slaveOf("", 0)
	cl.replica = asks
	if !linked { // since its start: it has no backlog, and its data a new name
		i.replID2, i.second = zeroID, -1
	}
	return ""
}

// acknowledge tells the master how far i is, as replicas do every second and
// when they are asked to.
func (i *Instance) acknowledge() {
	c := i.link.c
	// TCP would bring it after an outage, when there is another already.
	if i.link.state != linkUp || c == nil || i.w.blocked(i.host, c.ends[1].host) {
		return
	}
	i.w.after(i.w.opt.Latency, c, uint64(i.offset)<<opBits|opAck)
}

// acknowledged: a replica has all up to offset.
func (i *Instance) acknowledged(cl *client, offset int64) {
	cl.online, cl.acked, cl.ackedAt = true, offset, i.w.now
	i.changed()
	i.retryWaits()
	i.seekSynced()
}

// parks reports whether a command waits for the end of a hand-over: one that
// writes, and PUBLISH. A replica refuses writes at once.
func (i *Instance) parks(cl *client, cmd []string) bool {
	if !i.holdsWrites() || !cl.authed || i.Busy {
		return false
	}
	name := i.renamed(cmd[0])
	if slices.Contains(i.Denied, name) {
		return false
	}
	if name == "EXEC" {
		return slices.ContainsFunc(cl.queued, func(q []string) bool { return i.parksAlone(i.renamed(q[0])) })
	}
	return i.parksAlone(name)
}

func (i *Instance) parksAlone(name string) bool {
	return name == "PUBLISH" || name == "SET" && i.masterHost == ""
}

// whenWritable calls f, which writes, now or at the end of a hand-over.
func (i *Instance) whenWritable(f func()) {
	if i.parksWrites() {
		i.parked = append(i.parked, f)
		return
	}
	f()
}

func (i *Instance) parksWrites() bool {
	return i.holdsWrites() && (i.masterHost == "" || i.node != nil) // a replica rejects a write even while paused
}

// releaseWriters ends the pause of a FAILOVER. A CLIENT PAUSE outlasts it, except on Redis 6.2.
func (i *Instance) releaseWriters() {
	if i.opt.Redis6 {
		i.pausedTill = 0
	}
	if i.w.now >= i.pausedTill {
		i.unpark()
	}
}

// unpark lets what had to wait go on, in the order in which it came.
func (i *Instance) unpark() {
	if i.handingOver() { // FAILOVER holds them after a CLIENT PAUSE has ended
		return
	}
	waiting := i.parked
	i.parked = nil
	for _, goOn := range waiting {
		goOn()
	}
}
