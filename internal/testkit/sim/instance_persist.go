package sim

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/wire/resp"
)

// Persistence is what a server writes to its disk. A server with any value except Scripted needs
// Options.ExactReplication. It behaves like Redis 7.0, or like 6.2 with InstanceOptions.Redis6.
type Persistence uint8

// The kinds of persistence. A full sync leaves a snapshot on the replica with each of them.
const (
	Scripted      Persistence = iota // no files: the caller of StartWith chooses the data
	NoPersistence                    // save ""
	Snapshots                        // saves periodically and at a clean shutdown
	AppendOnly                       // appendonly yes; a restart ignores the snapshot
)

// String is the name that transcripts use.
func (p Persistence) String() string {
	return [...]string{"scripted", "none", "snapshots", "aof"}[p]
}

const (
	defaultSaveEvery = time.Hour

	// initialWrite is the data of a server that does not begin empty.
	initialWrite = 1 << 62

	// Approximate sizes in an append-only file. A rewritten key is smaller than the command that
	// set it, so equal copies can have files of different sizes.
	aofHeaderBytes  = 89
	aofKeyBytes     = 7
	aofCommandBytes = 27
)

// storage is the additional state of a server whose Persistence is not Scripted.
type storage struct {
	savedAt   time.Duration
	changes   int64    // rdb_changes_since_last_save
	saves     int64    // snapshots that this process has saved
	loaded    int      // keys of the last snapshot that this process has loaded
	expired   int      // keys of that snapshot that had expired
	unflushed snapshot // the append-only file's data while a diskless load has emptied the memory

	aofExists    bool
	aofHeader    bool // aof_current_size includes the header, which it does not in a new file
	aofRewritten int  // writes that the last rewrite compacted
	aofReplayed  int  // commands that were loaded at the start, which only Redis 6.2 counts as part of the base

	backlog     bool  // without a backlog, the offset does not move and no replica can continue
	backlogFrom int64 // the lowest offset from which a replica can continue
	resumable   bool  // as a replica, it offers its replication ID and offset in PSYNC
	uncounted   bool  // it holds writes that did not move its offset
}

// initStorage gives a new server its files. One that begins with data is part of a running group.
func (i *Instance) initStorage() {
	if i.opt.Persistence == Scripted {
		return
	}
	if i.opt.SaveEvery == 0 {
		i.opt.SaveEvery = defaultSaveEvery
	}
	i.store = &storage{savedAt: i.w.now, aofExists: true}
	if i.opt.Empty {
		return
	}
	i.writes = []uint64{initialWrite}
	i.store.backlog = true
	i.store.resumable = true
	i.masterHost = i.config.masterHost
	if i.opt.Persistence == Snapshots || i.masterHost != "" {
		i.Save()
	}
}

// Persistence is the server's kind of persistence.
func (i *Instance) Persistence() Persistence { return i.opt.Persistence }

// Stop shuts the server down cleanly, as SIGTERM does. It does not wait for lagging replicas.
func (i *Instance) Stop() {
	if i.up && i.opt.Persistence == Snapshots {
		i.Save()
	}
	i.Crash()
}

// Wipe kills the server if it is running and deletes its data files. Its configuration file remains.
func (i *Instance) Wipe() {
	i.Crash()
	i.saved = snapshot{}
	i.writes = nil
	i.keys = 0
	if i.store != nil {
		i.store = &storage{}
	}
}

// noteSave completes a snapshot. It has no replication ID unless the server could use that ID itself.
func (i *Instance) noteSave() {
	if i.store == nil {
		return
	}
	i.store.savedAt, i.store.changes = i.w.now, 0
	i.store.saves++
	i.changed()
	named := i.store.backlog
	if i.masterHost != "" {
		named = i.store.resumable
	}
	if !named {
		i.saved.replID = ""
		i.saved.offset = 0
	}
}

// saveIfDue applies the setting `save <SaveEvery> 1`.
func (i *Instance) saveIfDue() {
	due := i.opt.Persistence == Snapshots && i.w.now-i.store.savedAt >= i.opt.SaveEvery
	if due && i.flushedAt == 0 && !slices.Equal(i.writes, i.saved.writes) {
		i.Save()
	}
}

// onDisk is what the next start would load. An append-only file survives a kill completely.
func (i *Instance) onDisk() snapshot {
	if i.opt.Persistence != AppendOnly {
		return i.saved
	}
	if i.flushedAt > 0 {
		return i.store.unflushed
	}
	return snapshot{writes: i.writes, keys: i.keys}
}

// startFromDisk starts a stopped server with its start options and its files.
func (i *Instance) startFromDisk() {
	if i.opt.FixedStart {
		i.config.masterHost = i.opt.Master.IP
		i.config.masterPort = i.opt.Master.Port
	}
	if i.opt.StartsAsReplica {
		i.config.masterHost, i.config.masterPort = noMaster.IP, noMaster.Port
	}
	file := i.onDisk()
	header := i.store.aofHeader || i.store.aofExists && !i.opt.Redis6
	i.store = &storage{savedAt: i.w.now, aofExists: true, aofHeader: header, aofRewritten: i.store.aofRewritten}
	if i.opt.Redis6 {
		i.store.aofReplayed = max(0, len(file.writes)-i.store.aofRewritten)
	}
	i.writes = file.writes
	i.keys = file.keys
	i.store.expired = i.expireAtStart()
	i.store.loaded = i.keys
	i.flushedAt = 0
	i.offset = 0
	i.newHistory()
	switch {
	case file.replID == "":
	case i.config.masterHost != "":
		i.replID = file.replID
		i.offset = file.offset
		i.store.resumable = true
	case !i.opt.Redis6:
		i.replID2 = file.replID
		i.offset = file.offset
		i.second = file.offset + 1
		i.startBacklog(file.offset)
	}
	i.boot()
	i.w.check.copies.started(i)
}

// newHistory gives the server a replication ID that is unrelated to any other.
func (i *Instance) newHistory() {
	i.replID = i.w.hex40()
	i.replID2 = zeroID
	i.second = -1
}

func (i *Instance) startBacklog(offset int64) {
	i.store.backlog = true
	i.store.backlogFrom = offset
}

// countsOffset reports whether a command that the master executes moves its offset.
func (i *Instance) countsOffset() bool { return i.store == nil || i.store.backlog }

// cannotResume reports whether a replica has no position to offer in PSYNC.
func (i *Instance) cannotResume() bool {
	return i.flushedAt > 0 || i.store != nil && !i.store.resumable
}

// noteWrite follows a client's write on a master.
func (i *Instance) noteWrite(id uint64) {
	if i.store == nil {
		return
	}
	if !i.store.backlog {
		i.store.uncounted = true
	}
	i.w.check.copies.wrote(i, id)
}

// noteRoleChange precedes a change of the server's master. An empty host is a promotion.
func (i *Instance) noteRoleChange(host string) {
	if i.store == nil {
		return
	}
	if i.masterHost == "" {
		i.store.resumable = true
	}
	i.w.check.copies.changesRole(i, host)
}

// admitReplica reports whether a replica at offset can continue from the backlog, given whether its
// replication ID matches. If not, it prepares a full sync.
func (i *Instance) admitReplica(matches bool, offset int64) bool {
	if i.store == nil {
		return matches
	}
	if matches && i.store.backlog && offset >= i.store.backlogFrom {
		return true
	}
	if !i.store.backlog {
		i.newHistory()
		i.startBacklog(i.offset)
		i.store.uncounted = false
	}
	if i.opt.Redis6 { // its default is to send the snapshot from disk
		i.Save()
	}
	return false
}

// noteSync precedes the moment at which a replica takes the data that its master sent on c.
func (i *Instance) noteSync(c *conn, full bool) {
	if i.store == nil {
		return
	}
	sent := c.ends[1].user.(*client).snapshot
	i.store.resumable = true
	if !full {
		if !i.store.backlog {
			i.startBacklog(i.offset)
		}
		return
	}
	i.w.check.copies.overwrites(i, c)
	i.startBacklog(sent.offset)
	i.store.uncounted = false
	i.store.aofHeader = true
	i.store.aofRewritten, i.store.aofReplayed = len(sent.writes), 0
	i.store.loaded, i.store.expired = sent.keys, 0
}

// noteFlush precedes the start of a diskless load, which destroys the copy in memory.
func (i *Instance) noteFlush() {
	if i.store == nil {
		return
	}
	i.store.unflushed = snapshot{writes: i.writes, keys: i.keys}
	i.w.check.copies.overwrites(i, i.link.c)
}

// infoStorage writes the fields of INFO about the data files.
func (i *Instance) infoStorage(b *infoWriter) {
	if i.DiskFull {
		b.line("rdb_last_bgsave_status", "err")
	}
	if i.store == nil {
		return
	}
	b.number("rdb_changes_since_last_save", i.store.changes)
	b.number("rdb_last_bgsave_time_sec", min(i.store.saves, 1)-1)
	if !i.opt.Redis6 {
		b.number("rdb_saves", i.store.saves)
		b.number("rdb_last_load_keys_loaded", int64(i.store.loaded))
		b.number("rdb_last_load_keys_expired", int64(i.store.expired))
	}
	b.flag("aof_enabled", i.opt.Persistence == AppendOnly)
	if i.opt.Persistence != AppendOnly {
		return
	}
	appended := max(0, len(i.onDisk().writes)-i.store.aofRewritten)
	base := i.store.aofRewritten * aofKeyBytes
	if i.store.aofHeader {
		base += aofHeaderBytes
	}
	b.number("aof_current_size", int64(base+appended*aofCommandBytes))
	b.number("aof_base_size", int64(base+i.store.aofReplayed*aofCommandBytes))
}

// storageSettings is the reply to CONFIG GET for the settings save and appendonly.
func (i *Instance) storageSettings(names []string) resp.Value {
	if i.opt.Redis6 && len(names) > 1 {
		return resp.Err("ERR Unknown subcommand or wrong number of arguments for 'GET'. Try CONFIG HELP.")
	}
	save := ""
	if i.opt.Persistence == Snapshots {
		save = strconv.Itoa(int(i.opt.SaveEvery/time.Second)) + " 1"
	}
	var out []resp.Value
	for _, name := range names {
		switch strings.ToLower(name) {
		case "save":
			out = append(out, resp.Str(name), resp.Str(save))
		case "appendonly":
			out = append(out, resp.Str(name), resp.Str(yesNo(i.opt.Persistence == AppendOnly)))
		}
	}
	return resp.List(out...)
}
