package safefile

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/memdisk"
	"gosentinel/internal/testkit/tier"
)

// configAt is a rewritten file with ten masters, each failed over epoch times.
func configAt(epoch int) string {
	text := fmt.Sprintf("port 26379\nrequirepass secret\nuser default on nopass ~* &* +@all\nuser app on nopass +@all\n"+
		"sentinel myid %s\nsentinel current-epoch %d\n", strings.Repeat("a", 40), epoch)
	for m := range 10 {
		text += fmt.Sprintf("sentinel monitor m%[1]d 10.0.%[1]d.%[4]d 6379 2\nsentinel config-epoch m%[1]d %[2]d\n"+
			"sentinel leader-epoch m%[1]d %[2]d\nsentinel known-replica m%[1]d 10.0.%[1]d.%[3]d 6379\n", m, epoch, 11-epoch%2, 10+epoch%2)
	}
	return text
}

// Rule: R-5.
func TestUnsealedCopy(t *testing.T) {
	const replica = "sentinel known-replica m0 10.9.9.9 6379\n"
	copied, older := configAt(10), configAt(9)
	edit := func(text, old, new string) string { return strings.Replace(text, old, new, 1) }
	for _, tc := range []struct {
		name, file, copy string
		refusal          string // empty: the copy is restored
	}{
		{"write completed", copied, copied, ""},
		{"write not started", older, copied, ""},
		{"file is empty", "", copied, ""},
		{"file is truncated", copied[:700], copied, ""},
		{"file has a hole", copied[:sector] + strings.Repeat("\x00", sector) + copied[2*sector:], copied, ""},
		{"old tail not yet truncated", copied + "0.9.11 6379\n", copied, ""},

		{"later failover", configAt(11), copied, "line 6 of the file has a higher epoch"},
		{"later vote", edit(copied, "leader-epoch m3 10", "leader-epoch m3 11"), copied, "higher epoch"},
		{"truncated after a later failover", configAt(11)[:700], copied, "higher epoch"},
		{"replica added later", copied + replica, copied, "line 47 of the file is not in the copy"},
		{"replica removed later or being added", copied, copied + replica, "either one may be newer"},
		{"password edited", edit(older, "requirepass secret", "requirepass changed"), copied, "line 2 of the file"},
		{"password shortened", edit(older, "requirepass secret", "requirepass sec"), copied, "line 2 of the file"},
		{"user edited", edit(older, "app on nopass", "app on nopass &*"), copied, "line 4 of the file"},
		{"quorum edited", edit(older, "6379 2", "6379 3"), copied, "line 7 of the file"},
		{"address edited", edit(copied, "m0 10.0.0.10", "m0 10.7.0.10"), copied, "line 7 of the file"},
		{"another Sentinel", edit(older, "myid a", "myid b"), copied, "line 5 of the file"},
		{"copy is truncated", copied, copied[:700], "not a complete configuration"},
		{"copy is not a rewrite", older, evil, "not a complete configuration"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			const path = "/d/s.conf"
			d := memdisk.New(map[string]string{path: tc.file, path + copySuffix: tc.copy})
			s, log := newTestWriter(d)
			err := s.recover(path)
			if tc.refusal == "" {
				require.NoError(t, err)
				require.Equal(t, tc.copy, d.Content(path))
				require.Equal(t, "(missing)", d.Content(path+copySuffix))
				require.Equal(t, tc.file != tc.copy, len(log.Take()) == 1)
				return
			}
			require.ErrorContains(t, err, tc.refusal)
			require.ErrorContains(t, err, path+copySuffix)
			require.ErrorContains(t, err, "delete or rename the copy")
			require.NotContains(t, err.Error(), "requirepass")
			require.Equal(t, tc.file, d.Content(path))
			require.Equal(t, tc.copy, d.Content(path+copySuffix))
		})
	}
}

// The copy repairs its own write wherever that stopped, and never replaces any
// part of a later write.
//
// Rule: R-5.
func TestUnsealedCopyAtEveryCrashPoint(t *testing.T) {
	old, data, later := configAt(10), configAt(11), configAt(12)
	step := 7
	if tier.Includes(t, tier.SlowTier) {
		step = 1
	}
	for at := 0; at < len(data); at += step {
		require.NoError(t, checkSupersedes(data, data[:at]+old[at:]), "torn at %d", at)
		if !scanConfig(data[:at]).complete {
			require.NoError(t, checkSupersedes(data, data[:at]), "truncated at %d", at)
		}
		if file := later[:at] + data[at:]; file != data {
			require.Error(t, checkSupersedes(data, file), "a later write torn at %d", at)
		}
	}
}

// A write that inserts a line shifts the rest, so a tear joins parts of two
// lines. The result is restored unless it could be a deliberate edit.
//
// Rule: R-5.
func TestUnsealedCopyRepairsJoinedLines(t *testing.T) {
	old := configAt(10)
	data := strings.Replace(old, "user app", "maxclients 100\nuser app", 1)
	line := strings.Index(data, "sentinel monitor m3 ")
	joined := func(at int) error { return checkSupersedes(data, data[:at]+old[at:]) }
	require.NoError(t, joined(line+len("sentinel mon")))
	require.NoError(t, joined(sector))
	require.ErrorContains(t, checkSupersedes(data, strings.Replace(data, "10.0.3.10 6379", "10.0.10 6379", 1)), "is not in the copy")
}

// Rule.
func TestUnsealedCopyOnDisk(t *testing.T) {
	setUp := func(t *testing.T) (path string, s *Writer) {
		path = filepath.Join(t.TempDir(), "s.conf")
		require.NoError(t, os.WriteFile(path+copySuffix, []byte(configAt(10)), 0o600))
		s, _ = newTestWriter(OSDisk{})
		return path, s
	}
	t.Run("the file is missing", func(t *testing.T) {
		path, s := setUp(t)
		require.NoError(t, s.recover(path))
		require.Equal(t, configAt(10), readFile(t, path))
	})
	t.Run("others can write the copy", func(t *testing.T) {
		path, s := setUp(t)
		require.NoError(t, os.WriteFile(path, []byte(configAt(9)), 0o600))
		require.NoError(t, os.Chmod(path+copySuffix, 0o666))
		require.ErrorContains(t, s.recover(path), "it is writable by group or others")
		require.Equal(t, configAt(9), readFile(t, path))
		require.FileExists(t, path+copySuffix)
	})
	t.Run("the copy cannot be read", func(t *testing.T) {
		path, _ := setUp(t)
		s, _ := newTestWriter(unreadableCopy{OSDisk{}})
		require.ErrorContains(t, s.recover(path), "cannot be read")
		require.FileExists(t, path+copySuffix)
	})
	t.Run("a link in a shared directory cannot block the startup", func(t *testing.T) {
		path, s := setUp(t)
		require.NoError(t, os.WriteFile(path, []byte(configAt(9)), 0o600))
		require.NoError(t, os.Chmod(filepath.Dir(path), 0o777|os.ModeSticky))
		require.NoError(t, os.Link(path+copySuffix, path+".other"))
		require.NoError(t, s.recover(path))
		require.Equal(t, configAt(9), readFile(t, path))
	})
}

type unreadableCopy struct{ Disk }

func (unreadableCopy) ReadCopy(string, string) ([]byte, error) { return nil, syscall.EIO }
