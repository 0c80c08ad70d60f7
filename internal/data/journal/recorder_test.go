package journal

import (
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/timeline"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
)

// recordedServer writes append-only files as a server does, while a Recorder samples it on a fake clock.
// Its data is a string. A base file has that string, and each command appends to it.
type recordedServer struct {
	t        *testing.T
	manifest string
	store    *Store
	recorder *Recorder
	info     reply.Fields
	skew     time.Duration // of the server's clock
	files    []string      // the base file and the increments
	sequence int
	data     string
}

func withRecordedServer(t *testing.T, test func(*testing.T, *recordedServer)) {
	synctest.Test(t, func(t *testing.T) {
		s := &recordedServer{t: t, manifest: filepath.Join(t.TempDir(), "appendonlydir", "appendonly.aof.manifest"), data: "0"}
		s.info = reply.Fields{"role": "master", "loading": "0", "aof_enabled": "1", "aof_last_bgrewrite_status": "ok"}
		require.NoError(t, os.Mkdir(filepath.Dir(s.manifest), 0o700))
		s.rewrite()
		s.recover()
		s.advance(time.Second / 2)
		test(t, s)
	})
}

// advance moves the fake clock.
func (s *recordedServer) advance(d time.Duration) { <-time.After(d) }

func (s *recordedServer) recover() {
	s.store = Recover(s.manifest, timeline.Limits{Age: time.Hour}, slog.New(slog.DiscardHandler))
	s.recorder = s.store.NewRecorder()
}

func (s *recordedServer) path(name string) string {
	return filepath.Join(filepath.Dir(s.manifest), name)
}

// stored returns the path of a file in a period.
func (s *recordedServer) stored(period int, name string) string {
	return filepath.Join(Dir(s.manifest), fmt.Sprintf("%010d", period), name)
}

func (s *recordedServer) appendTo(path, text string) {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	require.NoError(s.t, err)
	defer file.Close()
	_, err = file.WriteString(text)
	require.NoError(s.t, err)
}

func (s *recordedServer) writeManifest() {
	text := "file " + s.files[0] + " type b\n"
	for _, name := range s.files[1:] {
		text += "file " + name + " type i\n"
	}
	require.NoError(s.t, os.WriteFile(s.manifest, []byte(text), 0o600))
}

// beginRewrite starts a new increment, and returns the function that replaces the earlier files.
func (s *recordedServer) beginRewrite() (finish func()) {
	s.sequence++
	s.info["aof_rewrites"] = strconv.Itoa(s.sequence)
	base, increment := fmt.Sprintf("appendonly.aof.%d.base.rdb", s.sequence), fmt.Sprintf("appendonly.aof.%d.incr.aof", s.sequence)
	s.appendTo(s.path(base), s.data)
	s.appendTo(s.path(increment), "")
	replaced := s.files
	s.files = append(s.files, increment)
	s.writeManifest()
	return func() {
		s.files = []string{base, increment}
		s.writeManifest()
		for _, name := range replaced {
			require.NoError(s.t, os.Remove(s.path(name)))
		}
	}
}

func (s *recordedServer) rewrite() { s.beginRewrite()() }

func (s *recordedServer) second() timeline.Second {
	return timeline.Second(time.Now().Add(s.skew).Unix())
}

func (s *recordedServer) entry(value string) string {
	return fmt.Sprintf("#TS:%d\r\n%s", s.second(), resp.AppendCommand(nil, "APPEND", "k", "<"+value+">"))
}

func (s *recordedServer) write(value string) {
	s.data += value
	s.appendTo(s.path(s.files[len(s.files)-1]), s.entry(value))
}

func (s *recordedServer) currentInfo() reply.Fields {
	var size int64
	for _, name := range s.files {
		file, err := os.Stat(s.path(name))
		require.NoError(s.t, err)
		size += file.Size()
	}
	info := reply.Fields{"aof_current_size": fmt.Sprint(size), "server_time_usec": fmt.Sprint(time.Now().Add(s.skew).UnixMicro())}
	maps.Copy(info, s.info)
	return info
}

func (s *recordedServer) sample() { require.NoError(s.t, s.recorder.Sample(s.currentInfo)) }

// tick ends the current second, samples the server, and returns the second that has ended.
func (s *recordedServer) tick() timeline.Second {
	ended := s.second()
	s.advance(time.Second)
	s.sample()
	return ended
}

func (s *recordedServer) confirm() {
	require.True(s.t, s.recorder.NeedsConfirmation())
	require.NoError(s.t, s.recorder.Confirm())
	require.False(s.t, s.recorder.NeedsConfirmation())
}

// restore returns the quality of a second, and its data if the journal has it.
func (s *recordedServer) restore(at timeline.Second) (string, error) {
	r, err := Open(Dir(s.manifest))
	require.NoError(s.t, err)
	defer r.Close()
	index, quality := timeline.Locate(r.Periods(), at)
	if quality == timeline.Missing || quality == timeline.Ambiguous {
		return string(quality), nil
	}
	m, err := r.Cut(index, at)
	if err != nil {
		return "", err
	}
	defer m.Close()
	text, err := io.ReadAll(io.MultiReader(m.files[0], strings.NewReader(">"), m.commands(0, m.end)))
	var data string
	for piece := range strings.SplitSeq(string(text), "<") {
		value, _, _ := strings.Cut(piece, ">")
		data += value
	}
	return string(quality) + " " + data, err
}

func (s *recordedServer) requireAt(at timeline.Second, want string) {
	s.t.Helper()
	got, err := s.restore(at)
	require.NoError(s.t, err)
	require.Equal(s.t, want, got)
}

// Rule: M-80, M-81, M-82, M-83.
func TestEachSecondIsRecordedAcrossARewrite(t *testing.T) {
	withRecordedServer(t, func(t *testing.T, s *recordedServer) {
		s.sample()
		s.write("a")
		first := s.tick()
		finish := s.beginRewrite()
		s.write("b")
		second := s.tick()
		s.write("c")
		finish()
		third := s.tick()
		s.write("d")
		fourth := s.tick()
		s.requireAt(first, "unconfirmed 0a")
		require.Empty(t, s.store.Summary().Exact)

		s.confirm()
		for at, want := range map[timeline.Second]string{
			first - 1: "missing", first: "exact 0a", second: "exact 0ab", third: "exact 0abc", fourth: "exact 0abcd", fourth + 1: "missing",
		} {
			s.requireAt(at, want)
		}
		require.Equal(t, [][2]timeline.Second{{first, fourth}}, s.store.Summary().Exact)
		require.NoDirExists(t, s.stored(2, ""), "only a rewrite begins a period")
	})
}

// Rule: M-81.
func TestSecondIsNotRecordedIfItsWritesMayBeMissing(t *testing.T) {
	sampleWith := func(fields reply.Fields) func(*recordedServer) {
		return func(s *recordedServer) {
			usual := maps.Clone(s.info)
			maps.Copy(s.info, fields)
			s.sample()
			s.info = usual
		}
	}
	for name, disturb := range map[string]func(*recordedServer){
		"loading":             sampleWith(reply.Fields{"loading": "1"}),
		"appendonly no":       sampleWith(reply.Fields{"aof_enabled": "0"}),
		"briefly demoted":     sampleWith(reply.Fields{"role": "slave"}),
		"new replication ID":  func(s *recordedServer) { s.info["master_replid"] = "other" },
		"clock steps forward": func(s *recordedServer) { s.skew = time.Minute },
		"two rewrites": func(s *recordedServer) {
			s.rewrite()
			s.write("lost")
			s.rewrite()
		},
	} {
		t.Run(name, func(t *testing.T) {
			withRecordedServer(t, func(_ *testing.T, s *recordedServer) {
				s.sample()
				disturbed := s.second()
				disturb(s)
				s.tick()
				s.write("a")
				next := s.tick()
				s.confirm()
				s.requireAt(disturbed, "missing")
				s.requireAt(next, "exact "+s.data)
			})
		})
	}
}

// Rule: M-81, M-82.
func TestConfirmationDoesNotReachBackPastADemotion(t *testing.T) {
	withRecordedServer(t, func(t *testing.T, s *recordedServer) {
		s.sample()
		s.rewrite()
		deposed := s.tick()
		s.info["role"], s.info["master_link_status"] = "slave", "down"
		s.sample()
		unlinked := s.tick()
		s.info["master_link_status"] = "up"
		s.sample()
		linked := s.tick()
		require.False(t, s.recorder.NeedsConfirmation())
		s.info["role"] = "master"
		s.sample()
		promoted := s.tick()
		s.confirm()
		s.requireAt(deposed, "unconfirmed 0")
		s.requireAt(unlinked, "missing")
		s.requireAt(linked, "replica 0")
		s.requireAt(promoted, "exact 0")
	})
}

// Rule: M-81.
func TestUnusableSampleKeepsThePeriodOpen(t *testing.T) {
	withRecordedServer(t, func(t *testing.T, s *recordedServer) {
		s.sample()
		s.write("a")
		require.NoError(t, s.recorder.Sample(func() reply.Fields { return nil }))
		require.NoError(t, s.recorder.Sample(func() reply.Fields {
			defer s.rewrite()
			return s.currentInfo()
		}))
		s.requireAt(s.tick(), "unconfirmed 0a")
	})
}

// Rule: M-81.
func TestFilesThatTheServerDoesNotWriteAreNotRecorded(t *testing.T) {
	for name, replace := range map[string]func(*recordedServer){
		"smaller":      func(s *recordedServer) { s.info["aof_current_size"] = "1000" },
		"larger":       func(s *recordedServer) { s.info["aof_current_size"] = "1" },
		"no manifest":  func(s *recordedServer) { require.NoError(s.t, os.Remove(s.manifest)) },
		"no increment": func(s *recordedServer) { s.files = s.files[:1]; s.writeManifest() },
		"no base": func(s *recordedServer) {
			require.NoError(s.t, os.WriteFile(s.manifest, []byte("file "+s.files[1]+" type i\n"), 0o600))
		},
	} {
		t.Run(name, func(t *testing.T) {
			withRecordedServer(t, func(t *testing.T, s *recordedServer) {
				s.sample()
				s.write("a")
				replace(s)
				s.advance(time.Second)
				require.ErrorIs(t, s.recorder.Sample(s.currentInfo), errOtherFiles)
				s.requireAt(s.second()-1, "missing")
			})
		})
	}
}

// Rule: M-81, M-82.
func TestSecondsAreAmbiguousAfterTheClockIsSetBack(t *testing.T) {
	withRecordedServer(t, func(t *testing.T, s *recordedServer) {
		s.sample()
		repeated := s.tick()
		s.skew = -time.Second
		for range 2 {
			require.ErrorIs(t, s.recorder.Sample(s.currentInfo), errClock)
			s.advance(time.Second)
		}
		s.sample()
		s.requireAt(repeated, "ambiguous")
		s.requireAt(s.tick(), "unconfirmed 0")
	})
}

// After a full sync, the manifest lists outdated files until the first rewrite has ended.
//
// Rule: M-81.
func TestFirstRewriteIsRecordedFromItsStart(t *testing.T) {
	withRecordedServer(t, func(t *testing.T, s *recordedServer) {
		temporary := s.path("temp-appendonly.aof.incr")
		s.data, s.info["aof_rewrite_in_progress"], s.info["aof_rewrites"] = "synced", "1", "2"
		s.appendTo(temporary, "")
		s.sample()
		s.appendTo(temporary, s.entry("a"))
		first := s.tick()
		s.appendTo(temporary, s.entry("b"))
		require.NoDirExists(t, Dir(s.manifest))

		s.rewrite()
		require.NoError(t, os.Rename(temporary, s.path(s.files[1])))
		s.info["aof_rewrite_in_progress"] = "0"
		second := s.tick()
		s.requireAt(first, "unconfirmed synceda")
		s.requireAt(second, "unconfirmed syncedab")
	})
}

// Rule: M-81, M-83.
func TestSecondIsNotCutBeforeItsWritesAreOnDisk(t *testing.T) {
	withRecordedServer(t, func(t *testing.T, s *recordedServer) {
		s.sample()
		buffered := s.entry("a")
		s.info["aof_buffer_length"] = strconv.Itoa(len(buffered))
		at := s.tick()
		_, err := s.restore(at)
		require.ErrorIs(t, err, ErrNotWritten)
		s.appendTo(s.path(s.files[1]), buffered)
		s.requireAt(at, "unconfirmed 0a")
	})
}

// Rule: M-80.
func TestRecordIsWrittenOnlyOncePerSecond(t *testing.T) {
	withRecordedServer(t, func(t *testing.T, s *recordedServer) {
		s.sample()
		before, err := os.ReadFile(s.stored(0, recordName))
		require.NoError(t, err)
		s.advance(time.Second / 4)
		s.sample()
		after, err := os.ReadFile(s.stored(0, recordName))
		require.NoError(t, err)
		require.Equal(t, before, after)
	})
}

// Rule: M-81.
func TestIncrementOfARestoredManifestCanHaveAnyName(t *testing.T) {
	withRecordedServer(t, func(t *testing.T, s *recordedServer) {
		require.NoError(t, os.Rename(s.path(s.files[1]), s.path("restored")))
		s.files[1] = "restored"
		s.writeManifest()
		s.sample()
		s.write("a")
		s.requireAt(s.tick(), "unconfirmed 0a")
	})
}

// Rule: M-81.
func TestSecondsOfAFailingWriteAreNotOffered(t *testing.T) {
	withRecordedServer(t, func(t *testing.T, s *recordedServer) {
		s.sample()
		s.write("a")
		before := s.tick()
		s.confirm()
		s.info["aof_last_write_status"], s.info["aof_buffer_length"] = "err", "100"
		failing := s.tick()
		s.requireAt(before, "exact 0a")
		s.requireAt(failing, "missing")
	})
}
