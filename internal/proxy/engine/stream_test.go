package engine_test

import (
	"fmt"
	"slices"
	"strings"

	"gosentinel/internal/proxy/commit"
	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/rules/syncrep"
)

const (
	barrierInfo    = "INFO replication"
	barrierPublish = "PUBLISH " + syncrep.Channel + " "
	replicaHost    = "127.0.0.2"
)

// stream is the replication stream of a scripted master in synchronous mode.
type stream struct {
	replID    string
	offset    int64
	lastWrite int64 // where the data ends; only barriers have added to the stream since
	k         int
	replicas  []*streamReplica
	// waitBlocks makes a barrier's WAIT, and the INFO behind it, calls. Otherwise WAIT times out immediately.
	waitBlocks bool
}

type streamReplica struct {
	acknowledged int64
	member       bool
	stalled      bool // it ignores requests for an acknowledgement
	unlisted     bool // it has no link

	// The rest is set by serveReplicas.
	server  *server
	of      *stream
	applied int64 // its own offset at the latest query
}

// synchronize makes s a synchronous master with k = 1. Only its first replica is a member.
func (s *server) synchronize() *server {
	s.stream = &stream{replID: fmt.Sprintf("%040d", s.epoch), offset: 100, k: 1, replicas: []*streamReplica{{member: true}, {}, {}}}
	return s
}

// changeMembers is an election that keeps the master. The arguments are indexes of replicas.
func (s *server) changeMembers(members ...int) {
	s.epoch += 100 // the epochs in between are those of other servers
	for i, r := range s.stream.replicas {
		r.member = slices.Contains(members, i)
	}
}

// syncMode returns what the Sentinels report about s.
func (s *server) syncMode() *engine.Sync {
	record := syncrep.Record{Epoch: s.epoch, Replicas: s.stream.k, ReplID: s.stream.replID, Members: []syncrep.Member{{RunID: "master"}}}
	var replicas []engine.Replica
	for i, r := range s.stream.replicas {
		if r.member {
			member := syncrep.Member{RunID: fmt.Sprint("replica", i)}
			if r.server != nil {
				member.RunID, replicas = r.server.addr, append(replicas, r.forEngine())
			}
			member.Addr.Host, member.Addr.Port = replicaHost, firstPort+i
			record.Members = append(record.Members, member)
		}
	}
	return &engine.Sync{Record: record, Replicas: replicas, Lineage: commit.Lineage{Addr: s.addr, ReplID: record.ReplID}}
}

func (st *stream) write() {
	st.offset += 30
	st.lastWrite = st.offset
}

// committed returns the offset that k members have.
func (st *stream) committed() int64 {
	var offsets []int64
	for _, r := range st.replicas {
		if r.member {
			offsets = append(offsets, max(r.acknowledged, r.applied))
		}
	}
	slices.Sort(offsets)
	return offsets[len(offsets)-st.k]
}

func isBarrierCommand(text string) bool {
	return slices.Contains([]string{barrierInfo, barrierPublish, "WAIT 1 100", "WAIT 2 100"}, text)
}

// receive returns the reply to a command of a barrier, or "" if the command blocks.
func (st *stream) receive(c *call) string {
	behindWait := len(c.conn.pending) > 1
	if st.waitBlocks && (behindWait || c.args[0] == "WAIT") {
		return ""
	}
	return st.execute(c.text)
}

func (st *stream) execute(command string) string {
	switch command {
	case barrierInfo:
		return bulk(st.info())
	case barrierPublish:
		st.offset += int64(len(encode(command)))
		return integer(0)
	}
	responding := st.acknowledge()
	// An acknowledgement excludes the command that requested it.
	st.offset += int64(len(encode("REPLCONF GETACK *")))
	return integer(responding)
}

// acknowledge lets each replica that is not stalled report the current offset, and returns their number.
func (st *stream) acknowledge() (responding int) {
	for _, r := range st.replicas {
		if !r.stalled {
			r.acknowledged = st.offset
			responding++
		}
	}
	return responding
}

func (st *stream) info() string {
	var text strings.Builder
	fmt.Fprintf(&text, "# Replication\r\nrole:master\r\nconnected_slaves:%d\r\n", len(st.replicas))
	for i, r := range st.replicas {
		if r.unlisted {
			continue
		}
		fmt.Fprintf(&text, "slave%d:ip=%s,port=%d,state=online,offset=%d,lag=0\r\n", i, replicaHost, firstPort+i, r.acknowledged)
	}
	fmt.Fprintf(&text, "master_replid:%s\r\nmaster_repl_offset:%d\r\n", st.replID, st.offset)
	return text.String()
}
