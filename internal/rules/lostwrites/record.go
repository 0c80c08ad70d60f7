package lostwrites

import (
	"encoding/base64"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/rules/membership"
)

// ShownFor is the default reach of the journal, after which it no longer has the writes.
const ShownFor = 24 * time.Hour

const (
	formatVersion = "1"
	// maxWordBytes is checked before a word is split. It has room for both texts at their limit.
	maxWordBytes = 4 * membership.MaxConditionBytes
)

// Record is the latest possible loss of a group or, without a text, its acknowledgement. The zero value is none.
//
// Rule: D-17.
type Record struct {
	At   int64 // Unix milliseconds; of two records, the later one counts
	Text string
	// CopyFrom is the address of the former master if only its data files have the writes, or "".
	CopyFrom string
}

// IsCurrent reports whether the record is kept and shared at a time in Unix milliseconds.
func (r Record) IsCurrent(now int64) bool {
	// A peer's clock may be ahead, but a record from the far future would never end.
	return r.At != 0 && max(now-r.At, r.At-now) < ShownFor.Milliseconds()
}

// IsShown reports whether the record is a finding at that time.
func (r Record) IsShown(now int64) bool { return r.Text != "" && r.IsCurrent(now) }

// Replaces reports whether r, which is a peer's, replaces own. Records within margin describe one event.
func (r Record) Replaces(own Record, margin time.Duration) bool {
	isSameKind := (r.Text == "") == (own.Text == "")
	if !isSameKind {
		return r.At > own.At
	}
	return r.At > own.At+margin.Milliseconds()
}

// String returns the stored form, "1;<at>;<text>;<copy from>". Both texts are in unpadded base64url.
func (r Record) String() string {
	encode := func(text string) string {
		return base64.RawURLEncoding.EncodeToString([]byte(membership.ConditionText(text)))
	}
	return strings.Join([]string{formatVersion, strconv.FormatInt(r.At, 10), encode(r.Text), encode(r.CopyFrom)}, ";")
}

// ParseRecord reads the stored form.
func ParseRecord(word string) (r Record, isValid bool) {
	if len(word) > maxWordBytes {
		return Record{}, false
	}
	fields := strings.Split(word, ";")
	if len(fields) != 4 || fields[0] != formatVersion {
		return Record{}, false
	}
	at, atErr := strconv.ParseInt(fields[1], 10, 64)
	text, textErr := base64.RawURLEncoding.DecodeString(fields[2])
	from, fromErr := base64.RawURLEncoding.DecodeString(fields[3])
	if atErr != nil || textErr != nil || fromErr != nil || at < 0 {
		return Record{}, false
	}
	return Record{at, membership.ConditionText(string(text)), membership.ConditionText(string(from))}, true
}
