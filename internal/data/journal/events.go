package journal

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"gosentinel/internal/data/datafile"
	"gosentinel/internal/proxy/catalog"
	"gosentinel/internal/rules/timeline"
	"gosentinel/internal/wire/command"
)

// Event is the commands of one name in one second and database. Each flush is an event of its own, unless a
// transaction has several.
type Event struct {
	At       timeline.Second
	Database int
	Command  string
	Key      string // the first that matched
	Count    int64  // of matching keys, or of flushes
	// Sequence orders the events by their first commands. Those of one transaction share it.
	Sequence int64

	first place // where the first command begins, or its transaction
}

// flushes change every key of a database.
var flushes = []string{"FLUSHDB", "FLUSHALL", "SWAPDB"}

// IsFlush reports whether the event has changed a whole database.
func (e Event) IsFlush() bool { return slices.Contains(flushes, e.Command) }

// Events calls visit with each flush and, unless pattern is "", with the commands that name a matching key.
// It adds damaged files to Unreadable. rename is as in datafile.Reader.
//
// Rule: M-86.
func (r *Reader) Events(ctx context.Context, pattern string, rename func([]byte) string, visit func(Event)) error {
	scan := eventScan{pattern: pattern, rename: rename, visit: visit, commands: catalog.Builtin()}
	seen := map[uint64]bool{}
	for _, p := range r.periods {
		for k := 1; k < p.Parts; k++ {
			file, info, err := openRegular(p.part(k))
			if errors.Is(err, fs.ErrNotExist) {
				continue // it has just expired
			}
			if err != nil {
				return err
			}
			if !seen[inodeOf(info)] {
				seen[inodeOf(info)] = true
				err = scan.read(ctx, inodeOf(info), io.LimitReader(file, info.Size()))
			}
			file.Close()
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			if err != nil {
				r.Unreadable = append(r.Unreadable, fmt.Errorf("%s: %w", p.part(k), err))
			}
		}
	}
	scan.endSecond()
	return nil
}

type eventScan struct {
	pattern  string
	rename   func([]byte) string
	visit    func(Event)
	commands *catalog.Catalog
	// at carries over to the next file, because a server repeats no timestamp after a rewrite.
	at       timeline.Second
	database int
	events   []Event // of that second
	// pending are the events of the entry that is being read. A transaction's time is known only at its end.
	pending []Event
	entries int64
}

func (s *eventScan) read(ctx context.Context, inode uint64, file io.Reader) error {
	entries := datafile.NewReader(file)
	entries.Rename = s.rename
	var names []string
	if s.pattern == "" {
		names = append([]string{"SELECT"}, flushes...)
	}
	entries.Visit(names, s.command)
	for start := (place{inode: inode}); ctx.Err() == nil; {
		s.pending = s.pending[:0]
		entry, err := entries.Next()
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return nil // the server may be writing the last command
		}
		if err != nil {
			return err
		}
		stamp, isStamped := entry.Timestamp()
		if isStamped {
			s.endSecond()
			s.at = timeline.Second(stamp)
		}
		s.endEntry(start)
		start.offset = entry.End
	}
	return nil
}

func (s *eventScan) endEntry(start place) {
	s.entries++
	for _, e := range s.pending {
		e.At, e.Sequence, e.first = s.at, s.entries, start
		switch {
		case s.at == 0: // it predates the journal
		case e.IsFlush(): // a second flush deletes other keys than the first
			s.visit(e)
		default:
			s.events = merge(s.events, e)
		}
	}
}

func (s *eventScan) endSecond() {
	for _, e := range s.events {
		s.visit(e)
	}
	s.events = s.events[:0]
}

func (s *eventScan) command(_ int64, args [][]byte) {
	name := strings.ToUpper(string(args[0]))
	switch {
	case name == "SELECT":
		s.database, _ = strconv.Atoi(string(args[len(args)-1])) // the server writes only valid ones
	case slices.Contains(flushes, name):
		s.add(name, nil)
	default:
		for _, key := range s.keysOf(args) {
			if command.Glob(s.pattern, key, false) {
				s.add(name, key)
			}
		}
	}
}

func (s *eventScan) keysOf(args [][]byte) [][]byte {
	known := s.commands.Find(args)
	if known == nil {
		return args[1:min(2, len(args))] // a module's command usually begins with its key
	}
	return known.Keys(args)
}

func (s *eventScan) add(name string, key []byte) {
	const maxKeyBytes = 256 // enough to recognize it
	s.pending = merge(s.pending, Event{Database: s.database, Command: name, Key: string(key[:min(len(key), maxKeyBytes)]), Count: 1})
}

func merge(events []Event, e Event) []Event {
	k := slices.IndexFunc(events, func(other Event) bool { return other.Command == e.Command && other.Database == e.Database })
	if k < 0 {
		return append(events, e)
	}
	events[k].Count += e.Count
	return events
}
