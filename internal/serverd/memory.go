package serverd

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/rules/membership"
	"gosentinel/internal/sys/readlimit"
)

// This file derives maxmemory for files from apply --local, which cannot measure the hosts. The limit
// takes the place of a line in the configuration, so a reload delivers it, with the buffers that it sizes.
//
// Rule: M-141.

const (
	limitFile    = "maxmemory.gosentinel"
	limitVersion = 1
	// measureInterval is how soon the limit follows a resized host or another group.
	measureInterval = 10 * time.Second
)

// limitRecord lets a server keep its limit through a restart, although it is too full to get a first one.
type limitRecord struct {
	Version int   `json:"version"`
	Bytes   int64 `json:"bytes"`
}

// hostLimit is the state of followMemory.
type hostLimit struct {
	system     fs.FS // has proc and sys
	bytes      int64 // 0 means no limit
	share      int64 // 0 if the host's memory is unknown
	measuredAt time.Time
	wasMaster  bool // at the last decision
	// ofMaster and group are from the Sentinels' latest replies.
	ofMaster int64
	group    membership.GroupShare
}

func (c *serverConfig) wantsHostLimit() bool {
	return c.value("maxmemory") == "" && slices.Contains(c.lines, membership.HostLimitLine)
}

func (c *serverConfig) addHostLimit(bytes int64) {
	if bytes == 0 || !c.wantsHostLimit() {
		return
	}
	value := strconv.FormatInt(bytes, 10)
	c.lines[slices.Index(c.lines, membership.HostLimitLine)] = "maxmemory " + value
	c.set("maxmemory", []string{value})
}

// recordedLimit returns 0 if the record is missing or unreadable.
func (c *serverConfig) recordedLimit() int64 {
	const maxBytes = 1 << 10
	var record limitRecord
	text, _ := readlimit.File(c.resolve(limitFile), maxBytes)
	err := json.Unmarshal(text, &record)
	if err != nil || record.Version != limitVersion {
		return 0
	}
	return max(record.Bytes, 0)
}

// ownShare returns the maxmemory for which this host has room.
func (s *supervisor) ownShare() int64 {
	l := &s.hostLimit
	if time.Since(l.measuredAt) >= measureInterval {
		l.share, l.measuredAt = membership.RoundShare(memoryShare(l.system, serversBeside(s.Argv[1]))), time.Now()
	}
	return l.share
}

// reportedShare is "" if the operator has chosen this server's limit, so that it does not restrict the others.
func (s *supervisor) reportedShare() string {
	isDerived := s.hostLimit.bytes > 0 || s.config.wantsHostLimit()
	if !isDerived || s.ownShare() == 0 {
		return ""
	}
	return strconv.FormatInt(s.ownShare(), 10)
}

// followMemory adds the derived limit to a configuration that has just been read.
func (s *supervisor) followMemory(config *serverConfig) {
	l, info := &s.hostLimit, s.data.lastInfo
	if config.value("maxmemory") != "" {
		// Once that value is in effect, the data may outgrow the derived one.
		if config.value("maxmemory") == s.config.value("maxmemory") {
			s.setHostLimit(0)
		}
		return
	}
	// A replica that awaits its full sync does not show how large the data is.
	isMaster := info["role"] == "master"
	hasData := info["loading"] == "0" && (isMaster || info["master_link_status"] == "up")
	if config.wantsHostLimit() && hasData {
		hasKeys := false
		for _, value := range info {
			hasKeys = hasKeys || strings.HasPrefix(value, "keys=")
		}
		memory := membership.HostMemory{
			Share: s.ownShare(), Present: l.bytes, Used: info.Number("used_memory") - info.Number("mem_not_counted_for_evict"),
			WouldEvict: hasKeys && !strings.EqualFold(cmp.Or(config.value("maxmemory-policy"), "noeviction"), "noeviction"),
			IsReplica:  !isMaster, IsNewMaster: isMaster && !l.wasMaster, MasterLimit: l.ofMaster, Group: l.group,
		}
		l.wasMaster = isMaster
		s.setHostLimit(memory.Limit())
	}
	config.addHostLimit(l.bytes)
}

func (s *supervisor) setHostLimit(bytes int64) {
	if bytes == s.hostLimit.bytes {
		return
	}
	s.hostLimit.bytes = bytes
	file := s.config.resolve(limitFile)
	var err error
	if bytes == 0 {
		err = os.Remove(file)
	} else {
		s.Log.Info("derived maxmemory from the hosts' memory or the master's limit", "bytes", bytes,
			"own_share", s.hostLimit.share, "smallest_share", s.hostLimit.group.Smallest)
		text, _ := json.Marshal(limitRecord{limitVersion, bytes}) // it has only numbers
		err = saveDurably(file, append(text, '\n'))
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.Log.Warn("cannot record the derived maxmemory for the next start", "error", err)
	}
}

// serversBeside counts the servers of all groups whose directories are next to that of a configuration file.
func serversBeside(file string) (servers int) {
	file, _ = filepath.Abs(file) // it has just been read
	groups := os.DirFS(filepath.Dir(filepath.Dir(file)))
	supervised, _ := fs.Glob(groups, "*/supervisor.conf") // the patterns are valid
	for _, name := range supervised {
		nodes, _ := fs.Glob(groups, path.Dir(name)+"/s[0-9]*.conf")
		servers += max(len(nodes), 1)
	}
	return max(servers, 1)
}

// memoryShare returns 0 if the host's memory is unknown.
func memoryShare(system fs.FS, servers int) int64 {
	text, _ := fs.ReadFile(system, "proc/meminfo")
	var kilobytes int64
	_, err := fmt.Sscanf(string(text), "MemTotal: %d", &kilobytes)
	if err != nil {
		return 0
	}
	total, own := kilobytes<<10, kilobytes<<10
	text, _ = fs.ReadFile(system, "proc/self/cgroup")
	for line := range strings.Lines(string(text)) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controller, group, _ := strings.Cut(rest, ":")
		if (controller != "" && controller != "memory") || !path.IsAbs(group) {
			continue
		}
		// The root has a limit only in a container, whose servers share it like those of a slice.
		mount := path.Join("sys/fs/cgroup", controller)
		own = cgroupLimit(system, path.Join(mount, group), own)
		for isRoot := false; !isRoot; isRoot = group == "/" {
			group = path.Dir(group)
			total = cgroupLimit(system, path.Join(mount, group), total)
		}
	}
	return membership.MemoryShare(total, own, servers)
}

// cgroupLimit lowers a limit to those of a cgroup of version 1 or 2.
func cgroupLimit(system fs.FS, dir string, limit int64) int64 {
	for _, name := range []string{"memory.max", "memory.high", "memory.limit_in_bytes"} {
		text, _ := fs.ReadFile(system, path.Join(dir, name))
		bytes, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
		if err == nil && bytes > 0 {
			limit = min(limit, bytes)
		}
	}
	// Version 1 also reveals the limits of ancestors that are outside a container.
	text, _ := fs.ReadFile(system, path.Join(dir, "memory.stat"))
	_, rest, _ := strings.Cut(string(text), "hierarchical_memory_limit ")
	var inherited int64
	_, err := fmt.Sscan(rest, &inherited)
	if err == nil && inherited > 0 {
		limit = min(limit, inherited)
	}
	return limit
}
