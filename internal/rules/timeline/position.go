package timeline

import (
	"errors"
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
	"strconv"
	"time"
)

// Position names a command, or the transaction that contains it, in one host's journal. Its data includes every
// earlier write, and not that command.
//
// Rule: M-83.
type Position struct {
	At Second
	// Offset is where the command begins in the increments of its period.
	Offset int64
	// Check ties the other fields to one period. On another host, the same offset is another moment.
	Check uint32
}

// PositionOf names the command that begins at an offset of the period.
func (p Period) PositionOf(at Second, offset int64) Position {
	return Position{at, offset, crc32.ChecksumIEEE(fmt.Appendf(nil, "%d %d %d", p.From, at, offset))}
}

// String is valid input for ParsePosition, and needs no quotes in a shell.
func (p Position) String() string { return fmt.Sprintf("%s/%d/%010d", p.At, p.Offset, p.Check) }

var (
	positionFormat    = regexp.MustCompile(`^(\d{4}-[^/]+)/(\d+)/(\d{10})$`)
	errPositionFormat = errors.New("expected a whole position as 'gosentinel journal' prints it, such as 2026-03-01T15:00:00Z/5120/0123456789")
)

// ParsePosition reverses String.
func ParsePosition(text string, now time.Time) (Position, error) {
	match := positionFormat.FindStringSubmatch(text)
	if match == nil {
		return Position{}, errPositionFormat
	}
	offset, offsetErr := strconv.ParseInt(match[2], 10, 64)
	check, checkErr := strconv.ParseUint(match[3], 10, 32)
	if offsetErr != nil || checkErr != nil {
		return Position{}, errPositionFormat
	}
	at, err := ParseTime(match[1], now)
	return Position{at, offset, uint32(check)}, err
}

// Locate returns the index of the period that has the command, unless that is Missing or Ambiguous. After a
// rewrite or a role change, that is not the period that has the end of the command's second.
//
// Rule: M-82.
func (p Position) Locate(periods []Period) (index int, quality Quality) {
	index = slices.IndexFunc(periods, func(period Period) bool { return period.PositionOf(p.At, p.Offset) == p })
	if index < 0 {
		return 0, Missing
	}
	period := periods[index]
	switch {
	case period.Unstamped:
		return 0, Ambiguous
	case !period.Master:
		return index, Replica
	case period.Confirmed < min(p.At.End(), period.Until): // the command precedes both
		return index, Unconfirmed
	}
	return index, Exact
}
