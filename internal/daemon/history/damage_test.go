package history

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/status"
)

const (
	ownID     = "aaaaaaaabbbb"
	ownHeader = `{"gosentinel_history":1,"sentinel":"` + ownID + `"}` + "\n"
)

// session opens the file, keeps some reports and closes it. It returns the store and its log.
func session(path string, size int64, reports ...*status.Report) (*Store, string) {
	var log bytes.Buffer
	s := New()
	s.Open(Options{Path: path, Size: size, Sentinel: ownID, Log: slog.New(slog.NewTextHandler(&log, nil))})
	for _, r := range reports {
		s.Keep(r)
	}
	close(s.file.queue) // Close would time out on a loaded machine
	<-s.file.done
	return s, log.String()
}

func fileWith(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "h.jsonl")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func lineOf(n int) string { return report(n, "m", "switched").JSON() + "\n" }

// Rule: O-41.
func TestUnreadableLinesAreSkipped(t *testing.T) {
	for name, bad := range map[string]string{
		"oversized":   strings.Repeat("x", 3*maxLine),
		"at limit":    strings.Repeat("x", maxLine-1),
		"above limit": strings.Repeat("x", maxLine),
		"truncated":   lineOf(9)[:50],
		"binary":      "\x00\xff\x1f\x8b\r\x00",
		"wrong type":  `{"id":"9-aaaaaaaa","marks":7}`,
		"no id":       "null",
		"nested":      strings.Repeat("[", 100_000),
	} {
		for place, text := range map[string]string{
			"middle":        ownHeader + lineOf(1) + bad + "\n" + lineOf(2),
			"end":           ownHeader + lineOf(1) + lineOf(2) + bad,
			"before header": bad + "\n" + ownHeader + lineOf(1) + lineOf(2),
			"as header":     bad + "\n" + lineOf(1) + lineOf(2),
		} {
			t.Run(name+"/"+place, func(t *testing.T) {
				path := fileWith(t, text)
				s, log := session(path, 0, report(3, "m", "switched"))
				require.False(t, s.Failing())
				require.Contains(t, log, "Skipped 1 unreadable line in history file "+path)
				s, _ = session(path, 0)
				require.Len(t, s.List(Query{}), 3)
			})
		}
	}
}

// Rule: O-41.
func TestOversizedLineUsesBoundedMemory(t *testing.T) {
	path := fileWith(t, ownHeader)
	require.NoError(t, os.Truncate(path, 64<<20))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, log := session(path, 0)
	runtime.ReadMemStats(&after)
	require.Contains(t, log, "line 2: longer than 1048576 bytes")
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(4*maxLine))
}

// Rule: O-41.
func TestWhichFilesAreAppendedTo(t *testing.T) {
	for text, want := range map[string]int{ // reports after a restart
		"":                 1,
		ownHeader[:20]:     1,
		"\x00\x00\x00\x00": 1,
		"\ufeff" + strings.ReplaceAll(ownHeader+"\n"+lineOf(1), "\n", "\r\n"): 2,
		"port 26379\n": 0,
		strings.Replace(ownHeader, ":1", ":2", 1) + lineOf(1): 0,
		strings.Replace(lineOf(1), "aaaaaaaa", "cccccccc", 1): 0,
	} {
		path := fileWith(t, text)
		session(path, 0, report(3, "m", "switched"))
		s, _ := session(path, 0)
		require.Len(t, s.List(Query{}), want, "%q", text)
		after, err := os.ReadFile(path)
		require.NoError(t, err)
		require.Equal(t, want == 0, string(after) == text, "%q", text)
	}
}

// Rule: O-41.
func TestUnreadableLinesCauseNoRotation(t *testing.T) {
	path := fileWith(t, ownHeader+lineOf(2)+strings.Repeat("x", 2*maxLine)+"\n"+lineOf(3))
	require.NoError(t, os.WriteFile(path+".1", []byte(ownHeader+lineOf(1)), 0o600))
	size := int64(len(ownHeader) + 3*len(lineOf(1)))
	session(path, size, report(4, "m", "switched"))
	s, _ := session(path, size)
	require.Len(t, s.List(Query{}), 4)

	session(path, size, report(5, "m", "switched"), report(6, "m", "switched"), report(7, "m", "switched"), report(8, "m", "switched"))
	s, _ = session(path, size)
	require.Len(t, s.List(Query{}), 4, "valid reports still rotate the file: 5 to 7 are in .1")
}

// Rule: O-41.
func TestLongReportsAreShortenedToFit(t *testing.T) {
	for _, size := range []int64{64 << 10, DefaultSize} {
		long := report(1, "m", "switched")
		for range 200 {
			long.Marks = append(long.Marks, status.Mark{Text: strings.Repeat("<", 1000)}) // 6 bytes each in JSON
		}
		path := fileWith(t, "")
		session(path, size, long)
		require.Len(t, long.Marks[1].Text, 1000, "the report in memory is unchanged")
		info, err := os.Stat(path)
		require.NoError(t, err)
		require.LessOrEqual(t, info.Size(), min(size, maxLine))
		s, log := session(path, size)
		require.Empty(t, log)
		got := s.Find(long.ID)
		require.Equal(t, long.Headline(), got.Headline())
		require.Equal(t, len(long.Marks), len(got.Marks)+got.Dropped)
	}
}

// Rule: O-41.
func TestUnreadableReportsAreNotWritten(t *testing.T) {
	farFuture := report(2, "m", "switched")
	farFuture.Began = 1 << 50 // RFC 3339 has no such year
	for _, r := range []*status.Report{report(1, strings.Repeat("m", maxLine), "switched"), farFuture} {
		path := fileWith(t, "")
		_, log := session(path, 0, r, report(3, "m", "switched"))
		require.Contains(t, log, "cannot write report "+r.ID)
		s, log := session(path, 0)
		require.Empty(t, log)
		require.Len(t, s.List(Query{}), 1)
	}
}

// Rule: O-26a, O-41.
func TestNamesSurviveARestart(t *testing.T) {
	// The first two lines are as earlier versions wrote them.
	path := fileWith(t, ownHeader+strings.Replace(lineOf(1), `"m"`, `"old\ufffd"`, 1)+strings.Replace(lineOf(2), `"m"`, `"old\\xff"`, 1))
	names := []string{"m\xff", "m\xfe", "m\ufffd", `m\xff`, "m\n\x00"}
	for i, name := range names {
		session(path, 0, report(3+i, name, "switched"))
	}
	s, _ := session(path, 0)
	for i, name := range append([]string{"old\xff", `old\xff`}, names...) {
		found := s.List(Query{Master: name})
		require.Len(t, found, 1, "%q", name)
		require.EqualValues(t, 1+i, found[0].Epoch)
	}
}

// Rule: O-7a.
func TestCloseDoesNotWaitForAStalledDisk(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "fifo")
	require.NoError(t, syscall.Mkfifo(path, 0o600))
	var log bytes.Buffer
	s := New()
	s.Open(Options{Path: path, Sentinel: ownID, Log: slog.New(slog.NewTextHandler(&log, nil))})
	s.Keep(report(1, "m", "switched"))
	s.Close()
	require.Contains(t, log.String(), "timed out")
	unblock, err := os.OpenFile(path, os.O_RDWR, 0)
	require.NoError(t, err)
	defer unblock.Close()
	<-s.file.done
}
