package sim

import (
	"slices"
)

// snapshot is the data of an instance as it once was, with its name.
type snapshot struct {
	replID string // "" = there is none
	offset int64
	writes []uint64
	keys   int
}

// Save keeps a snapshot of the data for StartWith, as SAVE does. A full
// synchronisation leaves one as well.
func (i *Instance) Save() {
	i.saved = snapshot{i.replID, i.offset, slices.Clip(i.writes), i.keys}
	i.noteSave()
}

// Data is what an instance finds of its data when it starts.
type Data uint8

// What it may find. Redis reads the replication id from a snapshot, and none from
// an append-only file.
const (
	AllData    Data = iota // as if it had never been away
	NoData                 // it has lost all
	SavedData              // the last snapshot; none was made: nothing
	LoggedData             // the append-only file, which is whole
	TornData               // the append-only file without its last writes, as after a power cut
)

// Start starts the process if it does not run and its host is up. With empty
// it has lost its data.
func (i *Instance) Start(empty bool) {
	if empty {
		i.StartWith(NoData)
	} else {
		i.StartWith(AllData)
	}
}

// StartWith is Start with one kind of data. A server with a Persistence loads its files
// instead, which NoData deletes first.
func (i *Instance) StartWith(d Data) {
	if i.up || i.host.down || i.w.procs[i.addr] != process(i) {
		return
	}
	if i.store != nil {
		if d == NoData {
			i.Wipe()
		}
		i.startFromDisk()
		return
	}
	d = i.restartData(d)
	if d == AllData && i.flushedAt > 0 || d == SavedData && i.saved.replID == "" {
		d = NoData
	}
	i.flushedAt = 0
	if d != AllData {
		i.pinned, i.replID, i.replID2, i.second = false, i.w.hex40(), zeroID, -1
	}
	switch d {
	case AllData:
	case NoData:
		i.offset, i.writes, i.keys = 0, nil, 0
	case LoggedData:
		i.offset = 0
		i.expireAtStart()
	case TornData:
		i.offset = 0
		i.loseLastWrites()
	case SavedData:
		s := i.saved
		i.offset, i.writes, i.keys = s.offset, s.writes, s.keys
		if i.config.masterHost != "" {
			i.replID = s.replID // it will ask its master for what follows
		} else {
			i.replID2, i.second = s.replID, s.offset+1
		}
	}
	i.boot()
}

// flushForSync discards the data at the start of a diskless load. The replication ID
// and master_repl_offset keep their old values, as on real servers.
func (i *Instance) flushForSync() {
	if i.FlushesEarly && i.flushedAt == 0 {
		i.noteFlush()
		i.writes, i.keys, i.flushedAt = nil, 0, max(i.w.now, 1)
	}
}

// psyncID is the replication ID that the instance offers its master: none after a flush.
func (i *Instance) psyncID() string {
	if i.cannotResume() {
		return "?"
	}
	return i.replID
}

// copyFrom takes over the data of a master as they were when it answered PSYNC,
// and what it has streamed since.
func (i *Instance) copyFrom(master *Instance, offset int64, writes int) {
	if i.pinned {
		i.keys = master.keys
		return
	}
	writes = min(len(master.writes), writes+i.link.streamed)
	i.offset, i.writes, i.keys = max(offset, 0)+int64(i.link.streamed), master.writes[:writes:writes], master.keys
	if !i.w.opt.OldSync {
		i.keys -= len(master.writes) - writes
	}
}

// Write is a write by a client on the instance itself: it reports whether it
// was taken.
func (i *Instance) Write(id uint64) bool {
	if !i.up || i.paused || i.masterHost != "" || i.holdsWrites() || i.w.now < i.loadUntil || i.lacksReplicas() || i.DiskFull {
		return false
	}
	if i.node != nil && i.node.refuses(id) != "" {
		return false
	}
	if i.countsOffset() {
		i.offset++
	}
	i.hold(id)
	i.noteWrite(id)
	i.stream(msg{kind: msgStream, num: int64(id)})
	if i.node != nil {
		i.w.check.shards.wrote(i)
	}
	return true
}

// hold adds a write to the data.
func (i *Instance) hold(id uint64) {
	i.writes = append(i.writes, id)
	i.keys = i.w.keysAfter(i.keys, id)
	if i.store != nil {
		i.store.changes++
	}
	i.changed()
}

// Writes are the writes that it holds, oldest first; not to be changed.
func (i *Instance) Writes() []uint64 { return i.writes }
