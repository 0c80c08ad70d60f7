package logins

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
)

// MaxTags bounds a report, to about 1.1 kB.
const MaxTags = 64

const (
	version   = "1"
	truncated = "more"
	separator = "."
)

// Tag stands for a user and a password in a report.
type Tag string

// TagOf returns the tag of a login. Any digest of a password would let its reader test guesses offline, and
// an operator's own password may be weak. Only a password from a rotation, which has 130 random
// bits, therefore contributes to the tag. All other passwords of a user share one tag.
func TagOf(user, password string) Tag {
	if !isFromRotation(password) {
		return Tag(digest(user))
	}
	return Tag(digest(user) + digest(user+"\n"+password))
}

func digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:4])
}

// isFromRotation recognizes the random characters and check digits of M-130.
func isFromRotation(password string) bool {
	const random, check = 26, 8
	return len(password) == random+check &&
		strings.Trim(password[:random], "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567") == "" &&
		strings.Trim(password[random:], "0123456789ABCDEF") == ""
}

// Report is the encoded set of a proxy's tags. It is empty for a proxy that reports nothing.
type Report string

// NewReport returns the same report for the same set of tags.
func NewReport(tags []Tag) Report {
	if len(tags) == 0 {
		return ""
	}
	tags = slices.Compact(slices.Sorted(slices.Values(tags)))
	if len(tags) > MaxTags {
		tags = append(tags[:MaxTags], truncated)
	}
	text := []byte(version)
	for _, tag := range tags {
		text = append(append(text, separator...), tag...)
	}
	return Report(text)
}

// Verdict says whether a proxy or its clients use an old password. A greater value is a stronger objection.
type Verdict uint8

// The verdicts.
const (
	Unused Verdict = iota
	Unknown
	Used
)

// Judge decides whether the report has one of the old passwords of a user.
func (r Report) Judge(user, current string, old []string) Verdict {
	words := strings.Split(string(r), separator)
	if words[0] != version {
		return Unknown // the proxy is of another release
	}
	verdict := Unused
	if slices.Contains(words, truncated) {
		verdict = Unknown // the login may be among the omitted ones
	}
	for _, password := range old {
		tag := TagOf(user, password)
		switch {
		case password == current, !slices.Contains(words, string(tag)):
		case tag == TagOf(user, current):
			verdict = Unknown // neither password is from a rotation, so the login may be the current one
		default:
			return Used
		}
	}
	return verdict
}
