package journal

import (
	"errors"
	"io"
	"os"

	"gosentinel/internal/rules/timeline"
)

// This file names single commands, and cuts the journal before them.
//
// Rule: M-83.

// place is an offset in one file. Several periods can have links to that file.
type place struct {
	inode  uint64
	offset int64
}

// link is where a file begins in the increments of a period.
type link struct {
	period *period
	start  int64
}

// PositionOf names the first command of an event. It finds none if the supervisor has taken no sample before
// and after that command, as around a crash. For a recent one, Refresh can change that.
func (r *Reader) PositionOf(e Event) (position timeline.Position, found bool) {
	if r.links == nil {
		r.links = linksOf(r.periods)
	}
	for _, l := range r.links[e.first.inode] {
		offset := l.start + e.first.offset
		if l.period.has(offset) {
			return l.period.PositionOf(e.At, offset), true
		}
	}
	return timeline.Position{}, false
}

func (p *period) has(offset int64) bool { return p.Start <= offset && offset < p.End }

func linksOf(periods []*period) map[uint64][]link {
	links := map[uint64][]link{}
	for _, p := range periods {
		var start int64
		for k := 1; k < p.Parts; k++ {
			info, err := os.Lstat(p.part(k))
			if err != nil {
				break // it has just expired
			}
			links[inodeOf(info)] = append(links[inodeOf(info)], link{p, start})
			start += info.Size()
		}
	}
	return links
}

// CutBefore ends the data before a command, in the period that Position.Locate has returned for it.
func (r *Reader) CutBefore(index int, position timeline.Position) (*Moment, error) {
	return r.periods[index].cut(func(p *period, all parts) (int64, error) {
		// A crash may have shortened the files since the position was printed.
		if !p.has(position.Offset) || sum(all.sizes[1:]) <= position.Offset {
			return 0, errChanged
		}
		err := eachStamp(all.commands(p.Start, position.Offset), func(stamp timeline.Second, _ int64) bool { return stamp <= position.At })
		switch {
		case errors.Is(err, io.EOF):
			return position.Offset, nil
		case err == nil, errors.Is(err, io.ErrUnexpectedEOF): // a later second comes first, or no command begins there
			return 0, errChanged
		}
		return 0, err
	})
}
