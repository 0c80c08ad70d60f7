package history

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/status"
)

const (
	patience = 30 * time.Second
	tick     = time.Millisecond
)

func report(n int, master, result string) *status.Report {
	return &status.Report{
		ID: fmt.Sprintf("%d-aaaaaaaa", n), Master: master, Cause: "down", Role: "leader", Result: result, From: "10.0.0.1:6379", To: "10.0.0.2:6379",
		Epoch: uint64(n), Began: status.Moment(n * 1000), Ended: status.Moment(n*1000 + 500), Phases: map[string]int64{"writable_us": 8900},
		Marks: []status.Mark{{At: 0, Code: "sdown", Who: "us", Text: "we see it down"}},
	}
}

// Rule: O-34, K-2.23.
func TestCommand(t *testing.T) {
	s := New()
	for n, master := range []string{"a", "b", "a"} {
		s.Keep(report(n+1, master, "switched"))
	}
	ask := func(line string) resp.Value {
		return s.Command(bytes.Fields([]byte("SENTINEL HISTORY "+line)), func(name string) bool { return name == "c" }, func(string) bool { return false })
	}
	texts := func(v resp.Value) (all []string) {
		for _, e := range v.Elems {
			all = append(all, e.Str)
		}
		return all
	}
	first := "a: switched from 10.0.0.1:6379 to 10.0.0.2:6379 in 8.9 ms, epoch 3, led by this Sentinel"
	require.Equal(t, first, texts(ask(""))[0])
	require.Len(t, ask("").Elems, 3)
	require.Equal(t, []string{first}, texts(ask("a limit 1")))
	require.Len(t, ask("a").Elems, 2)
	require.Empty(t, ask("c").Elems)
	var r status.Report
	require.NoError(t, json.Unmarshal([]byte(texts(ask("LIMIT 1 JSON"))[0]), &r))
	require.Equal(t, report(3, "a", "switched"), &r)
	require.Equal(t, first+", 1970-01-01T00:00:03.000Z, 3-aaaaaaaa\n         0  we see it down\n", ask("id 3-aaaaaaaa").Str)
	require.Equal(t, r.JSON(), ask("ID 3-aaaaaaaa JSON").Str)
	for line, want := range map[string]string{
		"none": "ERR No such master with that name", "ID 9": "ERR No such report", "a b": "ERR syntax error", "a x y z": "ERR syntax error",
		"LIMIT 0": "ERR value is out of range, must be positive", "a LIMIT x": "ERR value is out of range, must be positive",
	} {
		require.Equal(t, resp.Err(want), ask(line), line)
	}
}

// Rule: O-34, CL-6.
func TestClusterNameSelectsItsShards(t *testing.T) {
	s := New()
	for n, master := range []string{"drx/0", "drxy/0", "plain/a", "drx/m2"} {
		s.Keep(report(n+1, master, "switched"))
	}
	ask := func(name string) resp.Value {
		return s.Command(bytes.Fields([]byte("SENTINEL HISTORY "+name)),
			func(name string) bool { return strings.Contains(name, "/") }, func(name string) bool { return name == "drx" || name == "quiet" })
	}
	require.Len(t, ask("drx").Elems, 2)
	require.Contains(t, ask("drx").Elems[0].Str, "drx/m2: ")
	require.Contains(t, ask("drx").Elems[1].Str, "drx/0: ")
	require.Len(t, ask("drx/0").Elems, 1)
	require.Equal(t, resp.Array, ask("quiet").Kind, "a cluster without a history is not an error")
	require.Equal(t, resp.Error, ask("plain").Kind, "a master may have a slash in its name")
}

// What is in memory has a bound, and the oldest goes first.
//
// Rule: O-41, O-42.
func TestMemoryIsBounded(t *testing.T) {
	s := New()
	for n := range maxReports + 5 {
		s.Keep(report(n, "m", "unfinished"))
		s.Keep(report(n, "m", "switched"))
	}
	all := s.List(Query{})
	require.Len(t, all, maxReports)
	require.Equal(t, "switched", all[0].Result)
	require.Equal(t, report(5, "m", "switched").ID, all[maxReports-1].ID)
	long := report(9000, "m", "switched")
	long.Marks[0].Text = strings.Repeat("x", maxBytes)
	s.Keep(long)
	require.Len(t, s.List(Query{}), 1)
}

// Reports come back after a restart: of a file that was torn, and of the one before
// it. One that had no end has one then.
//
// Rule: O-41.
func TestFileComesBack(t *testing.T) {
	path := filepath.Join(t.TempDir(), "h.jsonl")
	log := &bytes.Buffer{}
	open := func(id string) *Store {
		s := New()
		s.Open(Options{Path: path, Size: 1500, Sentinel: id, Log: slog.New(slog.NewTextHandler(log, nil))})
		return s
	}
	s := open("me")
	for n := range 5 {
		s.Keep(report(n, "m", "switched"))
	}
	s.Keep(report(5, "m", "unfinished"))
	s.Close()
	info, err := os.Stat(path)
	require.NoError(t, err)
	require.LessOrEqual(t, info.Size(), int64(1500))
	f, err := os.OpenFile(path, os.O_APPEND|os.O_WRONLY, 0)
	require.NoError(t, err)
	_, err = f.WriteString(`{"id":"torn`)
	require.NoError(t, err)
	require.NoError(t, f.Close())

	s = open("me")
	s.Keep(report(6, "m", "recovered"))
	s.Close()
	all := s.List(Query{})
	require.Equal(t, "recovered", all[0].Result)
	require.Equal(t, "unfinished", all[1].Result)
	require.Equal(t, "this Sentinel stopped before the outage or failover ended", all[1].Marks[1].Text)
	require.GreaterOrEqual(t, len(all), 5)
	s = open("me")
	s.Close()
	require.Equal(t, all[0].ID, s.List(Query{})[0].ID, "what stands behind a torn line is read")

	text, err := os.ReadFile(path)
	require.NoError(t, err)
	s = open("another")
	s.Keep(report(7, "m", "switched"))
	s.Close()
	require.True(t, s.Failing())
	require.Len(t, s.List(Query{}), 1)
	after, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, string(text), string(after), "the file of another is left alone")
	require.Contains(t, log.String(), "Cannot write the history file, so failover reports are kept in memory only: h.jsonl belongs to another Sentinel or version")
}

// What cannot be written costs one warning, and is written as soon as it can be.
//
// Rule: O-41.
func TestUnwritable(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "later")
	log := &bytes.Buffer{}
	s := New()
	s.Open(Options{Path: filepath.Join(dir, "h.jsonl"), Sentinel: "me", Log: slog.New(slog.NewTextHandler(log, nil))})
	s.Keep(report(1, "m", "switched"))
	s.Keep(report(2, "m", "switched"))
	require.Eventually(t, func() bool { return s.Failing() && len(s.file.queue) == 0 }, patience, tick)
	require.NoError(t, os.Mkdir(dir, 0o700))
	s.Keep(report(3, "m", "switched"))
	s.Close()
	require.False(t, s.Failing())
	require.Equal(t, 1, strings.Count(log.String(), "WARN"))
	require.Contains(t, log.String(), "Failover reports are being written to the history file again")
	require.Len(t, s.List(Query{Master: "m"}), 3)
}
