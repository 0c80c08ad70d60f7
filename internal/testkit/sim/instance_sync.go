package sim

import (
	"slices"
	"strconv"
	"time"

	"gosentinel/internal/wire/resp"
)

// The parts of a server that only runs with Options.ExactReplication use.

// noMaster is the closed port that a server is pointed to with --replicaof.
var noMaster = Addr{"127.0.0.1", 1}

// getAckMessage is the num of a REPLCONF GETACK in the replication stream.
const getAckMessage = -1

// blockedWait is a WAIT that has not returned yet.
type blockedWait struct {
	offset int64
	until  time.Duration
}

// propagate streams a command that changes no data. It still takes up room in the stream.
func (i *Instance) propagate(m msg) {
	if i.w.opt.ExactReplication && i.countsOffset() {
		i.offset++
		i.changed()
	}
	i.stream(m)
}

// applyExactly executes one command of the master, or buffers it behind the snapshot.
func (i *Instance) applyExactly(m *msg) {
	if i.link.state == linkSyncing {
		i.link.buffered = append(i.link.buffered, *m)
		return
	}
	i.offset++
	i.changed()
	switch {
	case m.text != "":
		i.publish(m.text)
	case m.num == getAckMessage:
		i.acknowledge()
	case m.num != 0:
		i.hold(uint64(m.num))
	}
	i.stream(*m)
}

// RejectCommand counts a replicated command that failed. The data stays the same, as after a lone EXEC.
func (i *Instance) RejectCommand() {
	i.rejected++
	i.changed()
}

// loadExactly takes the data that the master had when it replied to PSYNC on c.
func (i *Instance) loadExactly(c *conn) {
	s, buffered := c.ends[1].user.(*client).snapshot, i.link.buffered
	i.offset, i.writes, i.keys, i.link.buffered = s.offset, s.writes, s.keys, nil
	i.dropReplicas()
	for k := range buffered {
		i.applyExactly(&buffered[k])
	}
}

// blocksInWait reports whether cmd is a WAIT that lacks replicas and has time left.
func (i *Instance) blocksInWait(cl *client, cmd []string) bool {
	if cmd[0] != "WAIT" || i.masterHost != "" {
		cl.wait = nil
		return false
	}
	if cl.wait == nil {
		ms, _ := strconv.Atoi(cmd[2])
		wait, life := &blockedWait{i.offset, i.w.now + time.Duration(ms)*time.Millisecond}, i.life
		cl.wait = wait
		i.propagate(msg{kind: msgStream, num: getAckMessage})
		i.w.At(wait.until, func() {
			if i.life == life && cl.wait == wait {
				i.do(func() { i.goOn(cl) })
			}
		})
	}
	if wanted, _ := strconv.Atoi(cmd[1]); i.replicasAt(cl.wait.offset) >= wanted || i.w.now >= cl.wait.until {
		cl.wait = nil
	}
	return cl.wait != nil
}

func (i *Instance) replicasAt(offset int64) (n int) {
	for _, cl := range i.clients {
		n += b2i(cl.replica != nil && cl.online && cl.acked >= offset)
	}
	return n
}

// retryWaits lets each blocked WAIT count the replicas again.
func (i *Instance) retryWaits() {
	if !i.w.opt.ExactReplication {
		return
	}
	for _, cl := range slices.Clone(i.clients) {
		if cl.wait != nil {
			i.goOn(cl)
		}
	}
}

// restartData applies the start options, and returns the data that a restart really finds.
func (i *Instance) restartData(d Data) Data {
	if i.opt.StartsAsReplica {
		i.config.masterHost, i.config.masterPort = noMaster.IP, noMaster.Port
	}
	switch {
	case i.opt.FsyncAlways:
		d = LoggedData
	case d == AllData && i.w.opt.ExactReplication: // a shutdown that saved
		i.Save()
		d = SavedData
	}
	i.appendOnly = (d == LoggedData || d == TornData) && i.w.opt.ExactReplication
	return d
}

// durabilitySettings is the reply to CONFIG GET of a server with appendfsync always.
func durabilitySettings() resp.Value {
	return resp.List(resp.Str("appendfsync"), resp.Str("always"), resp.Str("no-appendfsync-on-rewrite"), resp.Str("no"))
}
