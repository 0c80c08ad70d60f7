package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/rules/health"
	"gosentinel/internal/wire/reply"
	"gosentinel/replication"
)

// owner is a master that receives keys.
//
// Rule: M-87.
type owner struct {
	*server
	// minReplicas must confirm the writes even if fewer are in sync.
	minReplicas   int64
	maxValueBytes int64
	nodeTimeout   time.Duration // 0 outside a cluster
	// growth is the memory that the keys will add, of which persistentGrowth has no expiry time.
	growth, persistentGrowth int64
	evictedBefore            int64
	missing                  int64         // the written keys that it no longer has, although they have not expired
	longestStall             time.Duration // to load slowestKey; 0 if no key is large
	slowestKey               string

	conn         *pipeline    // or nil
	database     int          // of conn
	pending      []writtenKey // the keys whose replies are outstanding
	unreplicated int64        // bytes
}

// replicationWindow keeps the copy far below any limit on a replica's output buffer, and keeps the
// writes of synchronous clients from queueing behind it.
const replicationWindow = 4 << 20

// prepare verifies that the master can take keys from a server of that version.
func (o *owner) prepare(ctx context.Context, source replication.Version) error {
	settings, err := o.settings(ctx)
	if err != nil {
		return err
	}
	o.maxValueBytes = min(settings.Number("proto-max-bulk-len"), settings.Number("client-query-buffer-limit"))
	o.evictedBefore = o.info.Number("evicted_keys")
	if o.info["cluster_enabled"] == "1" {
		o.nodeTimeout = time.Duration(settings.Number("cluster-node-timeout")) * time.Millisecond
	}
	connected := o.info.Number("connected_slaves")
	switch {
	case !replication.VersionOf(o.info).CanFollow(source):
		return fmt.Errorf("%s runs %s, which cannot read the values of %s; run the command on its host", o.address, replication.VersionOf(o.info), source)
	case connected < o.minReplicas:
		return fmt.Errorf("%s has %s connected and needs %d to confirm the writes; start a replica, or forget the dead ones", o.address, plural.Count(int(connected), "replica"), o.minReplicas)
	}
	return o.awaitReplication(ctx)
}

// use connects to a database.
func (o *owner) use(ctx context.Context, database int) (err error) {
	if o.conn != nil && o.database == database {
		return nil
	}
	o.disconnect()
	o.database = database
	o.conn, err = o.openPipeline(ctx, database)
	return err
}

func (o *owner) disconnect() {
	if o.conn != nil {
		o.conn.Close()
		o.conn = nil
	}
}

// checkMemory returns a warning if the server must evict keys, and an error if that cannot make enough room.
func checkMemory(ctx context.Context, o *owner) (warning string, err error) {
	limit := cmp.Or(o.info.Number("maxmemory"), o.info.Number("total_system_memory"))
	free := max(0, limit-o.info.Number("used_memory")+o.info.Number("mem_not_counted_for_evict"))
	// The server's tables grow in steps, and the copy's own connections need buffers.
	const tableShare, bufferBytes = 20, 128 << 10
	needed := o.growth + o.growth/tableShare + bufferBytes
	if limit == 0 || o.growth <= 0 || needed <= free {
		return "", nil
	}
	shortage := fmt.Sprintf("the keys need %s on %s, which has %s left", Megabytes(needed), o.address, Megabytes(free))
	policy := o.info["maxmemory_policy"]
	fits := o.info.Number("maxmemory") > 0 && policy != "noeviction" && float64(o.growth) <= float64(limit)*(1+memoryTolerance)
	// Otherwise the server would run out of keys to evict, and reject all writes.
	if fits && strings.HasPrefix(policy, "volatile") {
		fits, err = o.canEvict(ctx, o.persistentGrowth-free)
	}
	if !fits {
		return "", cmp.Or(err, errors.New("too little memory: "+shortage+"; raise maxmemory"))
	}
	return shortage + ", so it may evict keys", nil
}

// canEvict reports whether the keys with an expiry time take that much memory. It reads only as many as it needs.
func (o *owner) canEvict(ctx context.Context, bytes int64) (bool, error) {
	errEnough := errors.New("enough")
	defer o.disconnect()
	for _, database := range o.databases() {
		err := o.use(ctx, database)
		if err != nil {
			return false, err
		}
		err = o.scanKeys(ctx, database, "*", func(keys []string) error {
			volatile, err := o.volatileBytes(keys)
			bytes -= volatile
			if err == nil && bytes <= 0 {
				return errEnough
			}
			return err
		})
		if err != nil && !errors.Is(err, errEnough) {
			return false, err
		}
	}
	return bytes <= 0, nil
}

func (o *owner) volatileBytes(keys []string) (bytes int64, err error) {
	for _, key := range keys {
		o.conn.send("PTTL", key)
		o.conn.send("MEMORY", "USAGE", key)
	}
	for range keys {
		ttl, ttlErr := o.conn.number()
		size, sizeErr := o.conn.number()
		err = cmp.Or(err, ttlErr, sizeErr)
		if ttl >= 0 {
			bytes += max(size, 0)
		}
	}
	return bytes, err
}

// countReplicas returns the replicas that are in sync, and those of them that have acknowledged an offset.
func (s *server) countReplicas(offset int64) (inSync, confirmed int64) {
	for k := range s.info.Number("connected_slaves") {
		line := s.info["slave"+strconv.FormatInt(k, 10)]
		replica := reply.InfoFields(strings.NewReplacer(",", "\r\n", "=", ":").Replace(line))
		isCurrent := time.Duration(replica.Number("lag"))*time.Second <= health.MaxLag
		// Port 0 is a backup's connection.
		if replica["state"] != "online" || replica["port"] == "0" || !isCurrent {
			continue
		}
		inSync++
		if replica.Number("offset") >= offset {
			confirmed++
		}
	}
	return inSync, confirmed
}

// awaitReplication waits until every in-sync replica has all of the master's writes so far. It compares
// offsets, because WAIT would not cover the keys that an interrupted run has written.
func (o *owner) awaitReplication(ctx context.Context) error {
	runID, deadline := o.info["run_id"], time.Now().Add(stallLimit)
	for offset := int64(-1); ; {
		err := o.refresh(ctx)
		if err != nil {
			return err
		}
		if offset < 0 {
			offset = o.position().offset
		}
		inSync, confirmed := o.countReplicas(offset)
		required := max(inSync, o.minReplicas)
		switch {
		case !o.isMaster(), o.info["run_id"] != runID:
			return errors.New(o.address + " has restarted or is no longer the master")
		case confirmed >= required:
			o.unreplicated = 0
			return nil
		case time.Now().After(deadline):
			return fmt.Errorf("only %d of %d replicas of %s have confirmed the writes", confirmed, required, o.address)
		}
		// A WAIT that cannot be met makes the master request acknowledgements immediately.
		err = o.do(ctx, "WAIT", strconv.FormatInt(o.info.Number("connected_slaves")+1, 10), "1")
		if err != nil {
			return err
		}
	}
}

// groupOwner returns the master of a group that is serving.
func (g *Group) groupOwner(ctx context.Context) (*owner, error) {
	err := g.checkMaster(ctx)
	if err != nil {
		return nil, err
	}
	mode, _ := g.sentinelFields(ctx, "SYNC") // Redis Sentinel has no such mode
	if mode["state"] != "" && mode["state"] != "off" && mode["state"] != "active" {
		return nil, fmt.Errorf("synchronous mode is %s: %s", mode["state"], mode["reason"])
	}
	return &owner{server: g.master(), minReplicas: max(min(int64(len(g.servers)-1), 1), mode.Number("replicas"))}, nil
}
