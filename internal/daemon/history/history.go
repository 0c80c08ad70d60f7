package history

import (
	"slices"
	"strings"
	"sync"

	"gosentinel/sentinel/status"
)

// Bounds of what is in memory.
//
// Rule: O-41, O-42.
const (
	maxReports = 1000
	maxBytes   = 8 << 20
)

// Store keeps reports. Its methods may be called from any goroutine, and none of
// them waits for the disk.
type Store struct {
	mu      sync.Mutex
	entries []entry // the oldest first
	bytes   int
	file    *file // nil = in memory only
}

// entry is a report with the length of its line of JSON.
type entry struct {
	report *status.Report
	size   int
	lossy  bool // an earlier version wrote it, with U+FFFD for each byte that was not UTF-8
}

// about reports whether the entry belongs to the master or cluster that q names.
func (e entry) about(q *Query) bool {
	name := e.report.Master
	if q.Cluster {
		name, _, _ = strings.Cut(name, "/") // a shard is named <cluster>/<label>
	}
	return name == q.Master || e.lossy && name == string([]rune(q.Master))
}

// New makes a Store that keeps nothing on disk.
func New() *Store { return &Store{} }

// Keep takes a report, in place of an earlier one with the same ID. It must not be
// changed any more.
func (s *Store) Keep(r *status.Report) {
	s.put(entry{report: r, size: len(r.JSON())})
	if s.file != nil {
		s.file.write(r)
	}
}

// put files an entry by when it began.
func (s *Store) put(e entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if at := slices.IndexFunc(s.entries, func(o entry) bool { return o.report.ID == e.report.ID }); at >= 0 {
		s.bytes += e.size - s.entries[at].size
		s.entries[at] = e
	} else {
		at := len(s.entries)
		for at > 0 && s.entries[at-1].report.Began > e.report.Began {
			at--
		}
		s.entries = slices.Insert(s.entries, at, e)
		s.bytes += e.size
	}
	for len(s.entries) > maxReports || s.bytes > maxBytes && len(s.entries) > 1 {
		s.bytes -= s.entries[0].size
		s.entries = slices.Delete(s.entries, 0, 1)
	}
}

// Query says which reports are wanted; the zero Query all.
type Query struct {
	Master  string        // "" = of all masters
	Cluster bool          // Master is the name of a Redis Cluster, and selects all its shards
	Result  string        // "" = any
	Since   status.Moment // that began then or later
	Limit   int           // at most; 0 = all that are kept
}

// List gives the reports that q wants, the newest first.
func (s *Store) List(q Query) (found []*status.Report) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := len(s.entries) - 1; i >= 0 && (q.Limit == 0 || len(found) < q.Limit); i-- {
		r := s.entries[i].report
		if (q.Master == "" || s.entries[i].about(&q)) && (q.Result == "" || r.Result == q.Result) && r.Began >= q.Since {
			found = append(found, r)
		}
	}
	return found
}

// Find gives the report with an ID, nil if there is none.
func (s *Store) Find(id string) *status.Report {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.entries {
		if e.report.ID == id {
			return e.report
		}
	}
	return nil
}
