package journal

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"

	"gosentinel/internal/data/datafile"
	"gosentinel/internal/rules/timeline"
	"gosentinel/internal/sys/platform"
)

// Reader reads a journal. Until it is closed, the supervisor lets it use the disk space that is reserved for a restore.
type Reader struct {
	dir     *os.File
	periods []*period
	links   map[uint64][]link // by inode, or nil until PositionOf needs them
	// Unreadable says why periods were left out.
	Unreadable []error
}

// Open reads the list of periods.
func Open(dir string) (*Reader, error) {
	file, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	_ = syscall.Flock(int(file.Fd()), syscall.LOCK_SH) // without locks, old periods expire earlier
	r := &Reader{dir: file}
	err = r.Refresh()
	if err != nil {
		r.Close()
		return nil, err
	}
	return r, nil
}

// Close releases the journal.
func (r *Reader) Close() { platform.UnlockAndClose(r.dir) }

// Refresh reads the list of periods again.
func (r *Reader) Refresh() error {
	dirs, err := periodDirs(r.dir.Name())
	r.periods, r.links, r.Unreadable = nil, nil, nil
	for _, dir := range dirs {
		p, err := readPeriod(dir)
		switch {
		case errors.Is(err, fs.ErrNotExist): // the supervisor is creating or deleting it
		case err != nil:
			r.Unreadable = append(r.Unreadable, err)
		default:
			r.periods = append(r.periods, p)
		}
	}
	return err
}

// Periods returns the periods in the order of recording.
func (r *Reader) Periods() (all []timeline.Period) {
	for _, p := range r.periods {
		all = append(all, p.Period)
	}
	return all
}

// openRegular follows no symbolic link, because root reads a directory that the server's user can write.
func openRegular(path string) (*os.File, fs.FileInfo, error) {
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, nil, err
	}
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() {
		file.Close()
		return nil, nil, fmt.Errorf("%s is not a regular file", path)
	}
	return file, info, nil
}

// eachStamp calls visit with each timestamp and the offset of its entry, until visit returns false.
func eachStamp(commands io.Reader, visit func(stamp timeline.Second, offset int64) bool) error {
	entries := datafile.NewReader(commands)
	for offset := int64(0); ; {
		entry, err := entries.Next()
		if err != nil {
			return err
		}
		stamp, isStamped := entry.Timestamp()
		if isStamped && !visit(timeline.Second(stamp), offset) {
			return nil
		}
		offset = entry.End
	}
}

// Moment is the data at the end of a second, or before a command. Close must follow.
type Moment struct {
	parts
	end int64
}

// ErrNotWritten means that the files end before the second does. A server with a slow disk may still write the rest.
var ErrNotWritten = errors.New("the writes of that second have not reached this host's disk")

// Cut finds the end of a second in the period that timeline.Locate has returned for it.
//
// Rule: M-83.
func (r *Reader) Cut(index int, at timeline.Second) (*Moment, error) {
	return r.periods[index].cut(func(p *period, all parts) (int64, error) { return p.endOf(all, at) })
}

func (p *period) cut(findEnd func(*period, parts) (int64, error)) (*Moment, error) {
	all, err := p.open()
	if err != nil {
		return nil, err
	}
	end, err := int64(0), errChanged
	if all.sizes[0] == p.BaseBytes && sum(all.sizes[1:p.Parts-1]) == p.SealedBytes {
		end, err = findEnd(p, all)
	}
	if err != nil {
		all.close()
		return nil, fmt.Errorf("cannot read the journal in %s: %w", p.dir, err)
	}
	return &Moment{all, end}, nil
}

func (p *period) endOf(all parts, at timeline.Second) (int64, error) {
	var end int64
	var next timeline.Second
	err := eachStamp(all.commands(p.Start, p.End), func(stamp timeline.Second, offset int64) bool {
		next, end = stamp, p.Start+offset
		return stamp <= at
	})
	switch {
	case next > p.Until.Second():
		return 0, errChanged // a later process has appended to a truncated file
	case err == nil:
		return end, nil
	case !errors.Is(err, datafile.ErrFormat) && sum(all.sizes[1:]) < p.End:
		return 0, ErrNotWritten
	case errors.Is(err, io.EOF):
		return p.End, nil
	}
	return 0, err
}

// Close closes the files.
func (m *Moment) Close() { m.close() }

// Open returns the base file and the later commands. Together they are a valid append-only file.
func (m *Moment) Open() (base, commands io.Reader) {
	return io.NewSectionReader(m.files[0], 0, m.sizes[0]), m.commands(0, m.end)
}
