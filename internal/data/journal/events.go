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

// Event is the commands of one name in one second and database.
type Event struct {
	At       timeline.Second
	Database int
	Command  string
	Key      string // the first that matched
	Count    int64  // of matching keys, or of flushes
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
				err = scan.read(ctx, io.LimitReader(file, info.Size()))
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
}

func (s *eventScan) read(ctx context.Context, file io.Reader) error {
	entries := datafile.NewReader(file)
	entries.Rename = s.rename
	var names []string
	if s.pattern == "" {
		names = append([]string{"SELECT"}, flushes...)
	}
	entries.Visit(names, s.command)
	for ctx.Err() == nil {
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
	}
	return nil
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
	case s.at == 0: // it predates the journal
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
	k := slices.IndexFunc(s.events, func(e Event) bool { return e.Command == name && e.Database == s.database })
	if k >= 0 {
		s.events[k].Count++
		return
	}
	const maxKeyBytes = 256 // enough to recognize it
	s.events = append(s.events, Event{s.at, s.database, name, string(key[:min(len(key), maxKeyBytes)]), 1})
}
