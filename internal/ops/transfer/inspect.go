package transfer

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/data/datafile"
)

// A server ignores whatever follows a snapshot, and by default the unfinished end of an append-only
// file. This file accounts for every byte of a restore's input first.
//
// Rule: M-41.

// contents is what the checks have found out about the input.
type contents struct {
	header        datafile.Header
	hasChecksum   bool
	hasCommands   bool
	commandsAt    int64     // the size of the snapshot that precedes the commands
	madeAt        time.Time // zero if the file does not say
	keys, expired int64     // keys leaves the expired ones out
	provenance    Provenance
}

var (
	commandStart = regexp.MustCompile(`^(\*\d|#TS:)`)
	// filler has no data: the end mark that `redis-cli --rdb -` leaves, a final newline, or padding.
	filler = regexp.MustCompile(`^([0-9a-f]{40})?[\s\x00]*$`)
)

func (s *spool) from(offset int64) io.Reader {
	return io.NewSectionReader(s.file, offset, s.size-offset)
}

func (s *spool) peek(offset int64) []byte {
	head, _ := io.ReadAll(io.LimitReader(s.from(offset), copyBuffer)) // the later reads report an error
	return head
}

func (s *spool) truncate(size int64) error {
	s.size = size
	return s.file.Truncate(size)
}

func (g *Group) inspect(ctx context.Context, local *localServer, s *spool, in *Input) error {
	g.Progress("checking the file")
	end, err := s.snapshotEnd(ctx, local)
	if err != nil {
		return err
	}
	if s.header.Numbers["ctime"] > 0 {
		s.madeAt = time.Unix(s.header.Numbers["ctime"], 0)
	}
	rest := s.peek(end)
	switch {
	case commandStart.Match(rest):
		return g.inspectCommands(s, end, in)
	case isSnapshot(rest) || isSnapshot(rest[min(len(rest), endMarkBytes):]):
		return fmt.Errorf("the file has a second snapshot after byte %d, and a server would load only the first; restore one snapshot", end)
	case !filler.MatchReader(bufio.NewReader(s.from(end))):
		return fmt.Errorf("the file has %s of unknown data after its snapshot; to drop them, restore the output of head -c %d", plural.Count(int(s.size-end), "byte"), end)
	case s.header.Numbers["aof-base"] == 1 && !in.isDirectory && !in.Partial:
		return errOnePart
	}
	return s.truncate(end)
}

// snapshotEnd returns the size of the snapshot at the start of the spool, or 0 if there is none.
func (s *spool) snapshotEnd(ctx context.Context, local *localServer) (int64, error) {
	if !isSnapshot(s.peek(0)) {
		return 0, nil
	}
	if bytes.HasPrefix(s.peek(0), []byte("VALKEY")) && local.info["valkey_version"] == "" {
		return 0, errors.New("the file has the format of Valkey 9 or later, which Redis cannot load; restore it into a group that runs Valkey")
	}
	if isCompressed(s.peek(0)) {
		return s.compressedEnd(ctx)
	}
	s.header = datafile.ReadHeader(s.from(0))
	end, err := checksumEnd(s.from(0))
	s.hasChecksum = end > 0
	if err != nil || s.hasChecksum {
		return end, err
	}
	report, err := local.scan(ctx, s.path(spoolName))
	return report.end, err
}

func (g *Group) inspectCommands(s *spool, start int64, in *Input) error {
	s.hasCommands, s.commandsAt = true, start
	s.madeAt = time.Time{} // the commands are later than their preamble
	complete := start
	entries := datafile.NewReader(s.from(start))
	for {
		entry, err := entries.Next()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, datafile.ErrFormat):
			return g.dropTail(s, complete, in)
		case err != nil:
			return err
		}
		complete = start + entry.End
		seconds, isStamped := entry.Timestamp()
		if isStamped {
			s.madeAt = time.Unix(seconds, 0)
		}
	}
}

func (g *Group) dropTail(s *spool, complete int64, in *Input) error {
	tail := fmt.Sprintf("the last %d of %d bytes", s.size-complete, s.size)
	switch {
	case complete == 0:
		return errors.New("the append-only file has no complete command")
	case !in.Partial:
		return fmt.Errorf("the append-only file is truncated or damaged: %s cannot be read, as after a crash or an incomplete copy; to restore the commands before them, add --partial", tail)
	}
	g.Notice("Warning: leaving out " + tail + ", which cannot be read.")
	return s.truncate(complete)
}

func isSnapshot(head []byte) bool {
	return bytes.HasPrefix(head, []byte("REDIS")) || bytes.HasPrefix(head, []byte("VALKEY")) || isCompressed(head)
}

// describe lets the operator recognize the file.
func (c contents) describe(modified time.Time) string {
	const layout = "2006-01-02 15:04:05 MST"
	age := "file does not say when it was made"
	switch {
	case c.provenance.Before != "":
		age = "journal was read up to the command at " + c.provenance.Before + ", which is left out"
	case !c.provenance.At.IsZero():
		age = "journal was read up to and including " + c.provenance.At.Format(time.RFC3339)
	case !c.madeAt.IsZero():
		age = "file was made at " + c.madeAt.Format(layout)
	case !modified.IsZero():
		age = "file was last modified at " + modified.Format(layout)
	}
	return fmt.Sprintf("The %s. It has %s, of which %d %s expired.", age, plural.Count(int(c.keys+c.expired), "key"), c.expired, plural.Form(int(c.expired), "has", "have"))
}
