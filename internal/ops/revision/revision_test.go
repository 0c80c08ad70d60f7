package revision

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/hostplan"
)

// content has one line per letter.
func content(letters string) []byte { return []byte(strings.Join(strings.Split(letters, ""), "\n")) }

// applied returns the history of these versions of the file "f", whose IDs and times count from 1.
func applied(versions ...string) (h History) {
	var before hostplan.Files
	for k, version := range versions {
		after := hostplan.Files{"f": content(version), "constant": content("x")}
		h = h.Append(Revision{Number: k + 1, ID: fmt.Sprint(k + 1), Time: time.Unix(int64(k+1), 0)}, before, after)
		before = after
	}
	return h
}

// Rule: M-61.
func TestCompare(t *testing.T) {
	for _, tc := range []struct {
		name, hosts, local, seen, git string
		shallowAt                     int64
		want                          Verdict
	}{
		{"deletes its own line", "a ab", "a", "1 2", "", 0, Keeps},
		{"lacks an added line", "a ab", "ac", "1", "", 0, Undoes},
		{"keeps a deleted line", "ab a", "abc", "1", "", 0, Undoes},
		{"lacks a repeated line", "ab aba", "abc", "1", "", 0, Undoes},
		{"lacks a new order", "ab ba", "abc", "1", "", 0, Undoes},
		{"merged manually", "a ab", "cb", "1", "", 0, Keeps},
		{"missed a change and its reversal", "a b a", "c", "1", "", 0, Keeps},
		{"pulled and then edited", "a b", "c", "1", "a b", 0, Keeps},
		{"missed a return to an earlier version", "a ab a", "abc", "2", "a ab", 0, Undoes},
		{"from another history", "a", "b", "other", "", 0, Undoes},
		{"clone after git revert", "a b", "a", "", "a b a", 0, Keeps},
		{"clone of an old commit", "a b", "a", "", "a", 0, Undoes},
		{"clone without an uncommitted change", "a ab", "ac", "", "a ac", 0, Undoes},
		{"older branch", "a ab", "ac", "1 2", "a ac | ab", 0, Undoes},
		{"older branch without an edit", "a ab", "a", "1 2", "a | ab", 0, Undoes},
		{"older branch and a later uncommitted change", "a ab abd", "acd", "1 2 3", "a | ab", 0, Undoes},
		{"branch from before a deletion", "a ab a", "abc", "1 2 3", "a ab abc | a", 0, Undoes},
		{"branch from before a new order", "ab ba", "abc", "1 2", "ab abc | ba", 0, Undoes},
		{"branch with a cherry-pick", "a ab", "acb", "1 2", "a ac acb | ab", 0, Keeps},
		{"branch whose conflict was reverted", "a ab ac", "acb", "1 2 3", "a | ab", 0, Keeps},
		{"squashed branch", "a ab", "ac", "1 2", "a ab ac | ab", 0, Keeps},
		{"unapplied branch", "a ab", "a", "1 2", "a | ac", 0, Keeps},
		{"shallow clone after another fetch", "a ab", "ac", "1 2", "ac | ab", 3, NeedsHistory},
		{"later shallow clone", "a b", "a", "", "a", 3, NeedsHistory},
		{"shallow clone that keeps every change", "a ab", "abc", "", "abc", 3, Keeps},
		{"shallow clone from before a deletion", "a ab a", "abc", "", "abc", 4, NeedsHistory},
		{"shallow clone from before a deletion and another change", "a ab ad", "abdc", "", "abdc", 4, NeedsHistory},
		{"earlier shallow clone", "a b", "c", "", "c", 1, Undoes},
		{"export of a new version", "a b", "c", "", "", 0, Unverified},
		{"export of an old version", "a b", "a", "", "", 0, Undoes},
	} {
		c := Copy{Name: "f", Content: content(tc.local), Seen: strings.Fields(tc.seen), IsFresh: tc.seen == ""}
		ancestors, others, _ := strings.Cut(tc.git, "|")
		for version := range strings.FieldsSeq(ancestors) {
			c.Committed = append(c.Committed, Digest(content(version)))
		}
		for version := range strings.FieldsSeq(others) {
			c.Elsewhere = append(c.Elsewhere, Digest(content(version)))
		}
		if tc.shallowAt != 0 {
			c.ShallowAt = time.Unix(tc.shallowAt, 0)
		}
		versions := strings.Fields(tc.hosts)
		got, _ := applied(versions...).Compare(c, content(versions[len(versions)-1]))
		require.Equal(t, tc.want, got, tc.name)
	}
}

// Rule: M-60.
func TestHistoryIsBoundedAndKeepsEveryFile(t *testing.T) {
	require.Len(t, applied("a", "a"), 1)
	require.Nil(t, applied(strings.Repeat("a", maxLines+1))[0].Changes["f"].Lines)
	h := applied(strings.Fields(strings.Repeat("a b ", MaxRevisions))...)
	require.Len(t, h, MaxRevisions)
	require.Equal(t, Digest(content("x")), h[0].Changes["constant"].Digest)
}
