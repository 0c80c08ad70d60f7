package sim

import (
	"math"
	"strconv"
	"time"

	"gosentinel/replication"
)

// infoWriter writes the lines of INFO.
type infoWriter []byte

func (b *infoWriter) line(key, value string) {
	*b = append(*b, key...)
	*b = append(*b, ':')
	*b = append(*b, value...)
	*b = append(*b, "\r\n"...)
}

func (b *infoWriter) number(key string, n int64) { b.line(key, strconv.FormatInt(n, 10)) }

func (b *infoWriter) flag(key string, on bool) { b.line(key, strconv.Itoa(b2i(on))) }

// info is the text of INFO, as far as a Sentinel looks at it.
func (i *Instance) info() string {
	down, loading := i.masterHost != "" && i.link.state != linkUp, i.w.now < i.loadUntil
	if i.infoText != "" && i.exitsAt == 0 && !down && i.secondsSince(i.infoAt) == 0 && loading == (i.infoAt < i.loadUntil) {
		return i.infoText
	}
	b := make(infoWriter, 0, 1024)
	i.infoServer(&b)
	b = append(b, "\r\n# Persistence\r\n"...)
	b.flag("loading", loading)
	i.infoStorage(&b)
	if i.FsyncHangs {
		i.hasStalled = true
		b.number("aof_pending_bio_fsync", 1)
		b.number("aof_delayed_fsync", int64(i.w.now/(2*time.Second)))
	}
	if i.appendOnly {
		b.flag("aof_enabled", true)
		b.number("aof_current_size", int64(aofHeaderBytes+len(i.writes)*aofCommandBytes))
		b.number("aof_base_size", aofHeaderBytes)
	}
	if i.rejected > 0 {
		b.number("unexpected_error_replies", i.rejected)
	}
	b = append(b, "\r\n# Replication\r\n"...)
	if i.masterHost == "" {
		b.line("role", "master")
	} else {
		i.infoReplica(&b, down)
	}
	i.infoReplicas(&b)
	b.line("master_failover_state", max(i.hand.state, replication.NoFailover).String())
	b.line("master_replid", i.replID)
	b.line("master_replid2", i.replID2)
	b.number("master_repl_offset", i.offset)
	b.number("second_repl_offset", i.second)
	if i.store != nil {
		b.flag("repl_backlog_active", i.store.backlog)
	}
	if i.store != nil && i.store.backlog {
		b.number("repl_backlog_size", math.MaxInt32) // the model never trims it
		b.number("repl_backlog_first_byte_offset", i.store.backlogFrom+1)
		b.number("repl_backlog_histlen", i.offset-i.store.backlogFrom)
	}
	if i.node != nil {
		b = append(b, "\r\n# Cluster\r\ncluster_enabled:1\r\n"...)
	}
	b = append(b, "\r\n# Keyspace\r\n"...)
	if i.keys > 0 && (!loading || i.w.opt.OldSync) {
		b.line("db0", "keys="+strconv.Itoa(i.keys)+",expires=0,avg_ttl=0")
	}
	i.infoText, i.infoAt = string(b), i.w.now
	return i.infoText
}

func (i *Instance) infoServer(b *infoWriter) {
	*b = append(*b, "# Server\r\n"...)
	version := "7.2.4"
	if i.opt.Redis6 {
		version = "6.2.14"
	}
	b.line("redis_version", version)
	if i.node != nil {
		b.line("redis_mode", "cluster")
	}
	b.line("run_id", i.runID)
	b.number("tcp_port", int64(i.addr.Port))
	b.number("uptime_in_seconds", int64((i.w.now-i.bootedAt)/time.Second))
	if i.exitsAt != 0 {
		b.number("shutdown_in_milliseconds", (i.exitsAt - i.w.now).Milliseconds())
	}
	if i.opt.Zone != "" {
		b.line("availability_zone", i.opt.Zone)
	}
}

// secondsSince is an age as Redis tells it, by whole seconds of its clock.
func (i *Instance) secondsSince(t time.Duration) int64 {
	return int64(i.w.now/time.Second - t/time.Second)
}

// infoReplica writes what only a replica says.
func (i *Instance) infoReplica(b *infoWriter, down bool) {
	b.line("role", "slave")
	b.line("master_host", i.masterHost)
	b.number("master_port", int64(i.masterPort))
	status, heard := "up", i.secondsSince(i.link.lastIO)
	if down {
		status, heard = "down", -1
	}
	b.line("master_link_status", status)
	b.number("master_last_io_seconds_ago", heard)
	b.flag("master_sync_in_progress", i.link.state == linkSyncing)
	offset := i.offset
	if i.cannotResume() {
		offset = 1
	}
	b.number("slave_repl_offset", offset)
	if down {
		since := int64(-1)
		if i.link.downSince >= 0 {
			since = int64((i.w.now - i.link.downSince) / time.Second)
		}
		b.number("master_link_down_since_seconds", since)
	}
	b.number("slave_priority", int64(max(i.opt.Priority, 0)))
	b.line("slave_read_only", "1")
	b.flag("replica_announced", !i.opt.Hidden)
}

// infoReplicas lists the replicas.
func (i *Instance) infoReplicas(b *infoWriter) {
	b.number("connected_slaves", int64(i.replicas()))
	if i.opt.MinReplicas > 0 {
		b.number("min_slaves_good_slaves", int64(i.goodReplicas()))
	}
	n := 0
	for _, cl := range i.clients {
		r := cl.replica
		if r == nil {
			continue
		}
		state, lag := "wait_bgsave", int64(0)
		if cl.online {
			state, lag = "online", i.secondsSince(cl.ackedAt)
		}
		b.line("slave"+strconv.Itoa(n), "ip="+r.IP+",port="+strconv.Itoa(r.Port)+",state="+state+
			",offset="+strconv.FormatInt(cl.acked, 10)+",lag="+strconv.FormatInt(lag, 10))
		n++
	}
}

func (i *Instance) replicas() int {
	n := 0
	for _, cl := range i.clients {
		n += b2i(cl.replica != nil)
	}
	return n
}

// minReplicasMaxLag is min-replicas-max-lag, the server's default, in seconds.
const minReplicasMaxLag = 10

// goodReplicas counts those that min-replicas-to-write counts.
func (i *Instance) goodReplicas() int {
	n := 0
	for _, cl := range i.clients {
		n += b2i(cl.replica != nil && cl.online && i.secondsSince(cl.ackedAt) <= minReplicasMaxLag)
	}
	return n
}

// lacksReplicas reports whether min-replicas-to-write forbids writes.
func (i *Instance) lacksReplicas() bool {
	return i.opt.MinReplicas > 0 && i.goodReplicas() < i.opt.MinReplicas
}

func b2i(b bool) int {
	if b {
		return 1
	}
	return 0
}
