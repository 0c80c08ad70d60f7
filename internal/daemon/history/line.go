package history

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gosentinel/internal/wire/escape"
	"gosentinel/sentinel/status"
)

const (
	// maxLine is the longest line that is written or read, including its line feed.
	maxLine = 1 << 20

	// maxText is the length to which texts are truncated in a report that is too long.
	maxText = 512
)

// record is a report as one line of the file.
type record struct {
	status.Report
	// Escaped is set if strings are in the notation of package escape. Files from
	// earlier versions never have it, and their strings are literal.
	Escaped bool `json:"escaped,omitempty"`
}

// encodeLine returns a line of at most limit bytes that decodeLine accepts. It
// shortens a report that does not fit: first its texts, then its lists.
//
// Rule: O-41.
func encodeLine(r *status.Report, limit int) ([]byte, error) {
	line := marshal(r)
	if len(line) > limit {
		r = truncateTexts(r)
		line = marshal(r)
	}
	for len(line) > limit {
		if len(r.Marks)+len(r.Votes)+len(r.Candidates) == 0 {
			return nil, fmt.Errorf("it needs %d bytes and the limit is %d", len(line), limit)
		}
		r.Dropped += len(r.Marks) - len(r.Marks)/2
		r.Marks, r.Votes, r.Candidates = r.Marks[:len(r.Marks)/2], r.Votes[:len(r.Votes)/2], r.Candidates[:len(r.Candidates)/2]
		line = marshal(r)
	}
	_, err := decodeLine(line)
	return line, err
}

func marshal(r *status.Report) []byte {
	line, _ := escape.Marshal(record{Report: *r}) // encodeLine detects a failure
	if bytes.Contains(line, []byte(`\\x`)) {
		line, _ = escape.Marshal(record{Report: *r, Escaped: true})
	}
	return append(line, '\n')
}

// truncateTexts returns a copy of r in which free text has at most maxText bytes.
func truncateTexts(r *status.Report) *status.Report {
	truncate := func(text *string) {
		if len(*text) > maxText {
			*text = strings.ToValidUTF8((*text)[:maxText], "") + "..."
		}
	}
	short := *r
	short.Marks, short.Candidates = slices.Clone(r.Marks), slices.Clone(r.Candidates)
	for i := range short.Marks {
		truncate(&short.Marks[i].Text)
	}
	for i := range short.Candidates {
		truncate(&short.Candidates[i].Because)
	}
	return &short
}

// decodeLine parses one report.
func decodeLine(line []byte) (entry, error) {
	var rec record
	err := json.Unmarshal(line, &rec)
	if err == nil && rec.Escaped {
		rec = record{}
		err = escape.Unmarshal(line, &rec)
	}
	if err != nil {
		return entry{}, err
	}
	if rec.ID == "" {
		return entry{}, errors.New("the report has no ID")
	}
	// The size is that of the complete form: a short line can expand to many empty marks.
	return entry{report: &rec.Report, size: len(rec.JSON()), lossy: !rec.Escaped && bytes.Contains(line, []byte(`\ufffd`))}, nil
}
