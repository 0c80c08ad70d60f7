package timeline

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"gosentinel/internal/wire/syntax"
)

// Instant is a Unix time in microseconds on a server's clock.
type Instant int64

// Second is a Unix time. Its data includes every write of that whole second.
type Second int64

const microseconds = 1_000_000

// End returns the first instant that the second's data does not include.
func (s Second) End() Instant { return Instant(s+1) * microseconds }

// Second returns the second that contains i.
func (i Instant) Second() Second { return Second(i / microseconds) }

// Time returns the start of the second in the local zone.
func (s Second) Time() time.Time { return time.Unix(int64(s), 0) }

// String has the zone, and is valid input for ParseTime.
func (s Second) String() string { return s.Time().Format(time.RFC3339) }

// ParseTime accepts RFC 3339, a date and time or a time of today in now's zone, and an age. A time with a
// fraction selects the previous second, because its own has later writes.
//
// Rule: M-83.
func ParseTime(text string, now time.Time) (Second, error) {
	at, err := parseTime(strings.TrimSpace(text), now)
	if err != nil {
		return 0, err
	}
	if at.Unix() > now.Unix() {
		return 0, fmt.Errorf("%s is in the future; it is now %s", at.Format(time.RFC3339), now.Format(time.RFC3339))
	}
	if hasFraction.MatchString(text) {
		return Second(at.Unix()) - 1, nil
	}
	return Second(at.Unix()), nil
}

// hasFraction also matches an age such as 1.5s or 1500ms.
var hasFraction = regexp.MustCompile(`(?i)\d[.,]\d|\dms`)

var errTimeFormat = errors.New("expected a time such as 2026-03-01T15:00:00Z, '2026-03-01 15:00:00' or 15:00:00, or an age such as 10m")

func parseTime(text string, now time.Time) (time.Time, error) {
	if !strings.Contains(text, ":") {
		age, err := syntax.Duration(text, 0)
		if err != nil {
			return time.Time{}, errTimeFormat
		}
		return now.Add(-age), nil
	}
	text = strings.ToUpper(text)
	hasDate := strings.Index(text, ":") > len(time.DateOnly)
	if !hasDate {
		text = now.Format(time.DateOnly) + "T" + text
	}
	if text[len(time.DateOnly)] == ' ' {
		text = strings.Replace(text, " ", "T", 1)
	}
	for _, layout := range []string{"2006-01-02T15:04:05", "2006-01-02T15:04"} {
		for _, zone := range []string{"Z07:00", "Z0700", " Z07:00", " Z0700", " UTC"} {
			at, err := time.Parse(layout+zone, text)
			if err == nil {
				return at, nil
			}
		}
		reading, err := time.Parse(layout, text)
		if err == nil {
			return inZone(reading, now.Location())
		}
	}
	return time.Time{}, errTimeFormat
}

// inZone returns when a zone's clocks showed a reading. Daylight saving time skips some readings and repeats others.
func inZone(reading time.Time, zone *time.Location) (time.Time, error) {
	const day = 24 * time.Hour // more than any zone's offset
	var found time.Time
	for _, nearby := range []time.Duration{-day, day} {
		_, offset := reading.Add(nearby).In(zone).Zone()
		at := reading.Add(-time.Duration(offset) * time.Second).In(zone)
		if at.Format(time.DateTime) != reading.Format(time.DateTime) {
			continue
		}
		if !found.IsZero() && !found.Equal(at) {
			return found, fmt.Errorf("that local time occurred twice; give %s or %s", found.Format(time.RFC3339), at.Format(time.RFC3339))
		}
		found = at
	}
	if found.IsZero() {
		return found, errors.New("that local time was skipped for daylight saving time; add the zone's offset")
	}
	return found, nil
}
