package journal

import (
	"bytes"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/timeline"
)

// recordTwoIncrements records the data 0a, 0ab and 0abc in one period, and returns the first of those seconds.
func (s *recordedServer) recordTwoIncrements() timeline.Second {
	s.sample()
	s.write("a")
	first := s.tick()
	s.write("b")
	s.beginRewrite()
	s.tick()
	s.write("c")
	s.tick()
	s.confirm()
	return first
}

func (s *recordedServer) dropLastByte(path string) {
	file, err := os.Stat(path)
	require.NoError(s.t, err)
	require.NoError(s.t, os.Truncate(path, file.Size()-1))
}

// Rule: M-80, M-83.
func TestChangedPartsAreNeverRestored(t *testing.T) {
	for _, tc := range []struct {
		part      string
		cutErr    error
		recovered [3]string
	}{
		{"part-0", errChanged, [3]string{"missing", "missing", "missing"}},
		{"part-1", errChanged, [3]string{"exact 0a", "missing", "missing"}},
		{"part-2", ErrNotWritten, [3]string{"exact 0a", "exact 0ab", "missing"}},
	} {
		withRecordedServer(t, func(t *testing.T, s *recordedServer) {
			first := s.recordTwoIncrements()
			s.recover()
			s.requireAt(first+2, "exact 0abc")

			s.dropLastByte(s.stored(0, tc.part))
			_, err := s.restore(first + 2)
			require.ErrorIs(t, err, tc.cutErr, tc.part)
			s.recover()
			for k, want := range tc.recovered {
				s.requireAt(first+timeline.Second(k), want)
			}
		})
	}
}

// Rule: M-83.
func TestWritesOfALaterProcessAreNeverRestored(t *testing.T) {
	withRecordedServer(t, func(t *testing.T, s *recordedServer) {
		first := s.recordTwoIncrements()
		require.NoError(t, os.Truncate(s.stored(0, "part-2"), 0))
		s.advance(time.Minute)
		s.write("x")
		_, err := s.restore(first + 2)
		require.ErrorIs(t, err, errChanged)
	})
}

// Root reads the journal, which the server's user can write.
//
// Rule: M-83.
func TestOnlyRegularFilesAreRestored(t *testing.T) {
	withRecordedServer(t, func(t *testing.T, s *recordedServer) {
		first, part := s.recordTwoIncrements(), s.stored(0, "part-2")
		require.NoError(t, os.Remove(part))
		require.NoError(t, os.Symlink(s.path(s.files[2]), part))
		_, err := s.restore(first)
		require.Error(t, err)
		require.NoError(t, os.Remove(part))
		require.NoError(t, os.Mkdir(part, 0o700))
		_, err = s.restore(first)
		require.ErrorContains(t, err, "not a regular file")
	})
}

// Rule: M-80.
func TestUnreadableRecordIsNotUsed(t *testing.T) {
	for _, tc := range []struct{ old, changed, want string }{
		{`"start":0`, `"start":1`, "is damaged"},
		{`"version":1`, `"version":2`, "another format"},
		{`"parts":3`, `"parts":1`, "another format"},
	} {
		withRecordedServer(t, func(t *testing.T, s *recordedServer) {
			first, path := s.recordTwoIncrements(), s.stored(0, recordName)
			record, err := os.ReadFile(path)
			require.NoError(t, err)
			record = []byte(strings.Replace(string(record), tc.old, tc.changed, 1))
			if tc.want != "is damaged" {
				text, _, _ := bytes.Cut(record, []byte("\n"))
				record = encodeRecord(text)
			}
			require.NoError(t, os.WriteFile(path, record, 0o600))
			r, err := Open(Dir(s.manifest))
			require.NoError(t, err)
			defer r.Close()
			require.Len(t, r.Unreadable, 1)
			require.ErrorContains(t, r.Unreadable[0], tc.want)
			s.requireAt(first, "missing")
		})
	}
}

// Rule: M-84.
func TestPruneDeletesOnlyExpiredPeriods(t *testing.T) {
	withRecordedServer(t, func(t *testing.T, s *recordedServer) {
		s.sample()
		s.write("a")
		s.rewrite()
		old := s.tick()
		s.advance(time.Hour)
		s.write("b")
		recent := s.tick()
		s.requireAt(old, "unconfirmed 0a")

		s.store.Prune()
		s.confirm() // it skips the deleted period
		require.NoDirExists(t, s.stored(0, ""))
		s.requireAt(old, "missing")
		s.requireAt(recent, "exact 0ab")
		summary := s.store.Summary()
		require.Equal(t, timeline.ByAge, summary.LimitedBy)
		require.Zero(t, summary.Bytes, "the server's own files do not count")
	})
}

// Rule: M-81, M-85.
func TestRecordingResumesAfterTheJournalIsDeleted(t *testing.T) {
	withRecordedServer(t, func(t *testing.T, s *recordedServer) {
		s.recordTwoIncrements()
		require.NoError(t, os.RemoveAll(Dir(s.manifest)))
		s.advance(time.Second)
		require.ErrorIs(t, s.recorder.Sample(s.currentInfo), os.ErrNotExist)
		require.Empty(t, s.store.Summary().Exact)
		s.sample()
		s.requireAt(s.tick(), "unconfirmed 0abc")
	})
}
