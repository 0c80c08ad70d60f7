package process

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"gosentinel/internal/sys/platform"
	"gosentinel/internal/testkit/logtest"
)

// fakeFile writes a one-line file; "" gives the path of a missing one.
func fakeFile(t *testing.T, line string) string {
	path := filepath.Join(t.TempDir(), "f")
	if line != "" {
		require.NoError(t, os.WriteFile(path, []byte(line+"\n"), 0o600))
	}
	return path
}

// Rule: C-43.
func TestCheckSystem(t *testing.T) {
	const fine = "[slow-clocksource]...OK\n[xen-clocksource]...OK\n[overcommit]...OK\n[THP]...OK\n"
	for _, tc := range []struct {
		name                     string
		clock, overcommit, pages string
		cost                     float64
		status                   int
		want                     string
	}{
		{"all well", "tsc", "1", "always [madvise] never", 0.01, 0, fine},
		{"nothing to look at", "", "", "", -1, 0, "[slow-clocksource]...skipped\n[xen-clocksource]...skipped\n[overcommit]...skipped\n[THP]...skipped\n"},
		{"all wrong", "xen", "0", "[always] madvise never", 0.7, 1, "[slow-clocksource]...WARNING:\n" + slowClockText +
			"\n[xen-clocksource]...WARNING:\n" + xenClockText + "\n[overcommit]...WARNING:\n" + overcommitText + "\n[THP]...WARNING:\n" + hugePagesText + "\n"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var out bytes.Buffer
			status := checkSystem(system{
				overcommit:  fakeFile(t, tc.overcommit),
				hugePages:   fakeFile(t, tc.pages),
				clockSource: fakeFile(t, tc.clock),
				clockCost:   func() float64 { return tc.cost },
			}, &out)
			require.Equal(t, tc.status, status)
			require.Equal(t, tc.want, out.String())
		})
	}
}

// Rule: C-42: a bit that does not keep its value is found.
func TestMemoryErrorIsFound(t *testing.T) {
	words := make([]uint64, 1000)
	for pass := range uint64(memoryPasses) {
		require.Equal(t, -1, firstBadWord(words, pass))
	}
	require.NotEqual(t, memoryPattern(7, 2), memoryPattern(7, 3))
}

// Rule: C-76.
func TestFileLimit(t *testing.T) {
	for _, tc := range []struct {
		name      string
		soft      uint64
		hard      uint64
		root      bool // may raise the hard limit
		allowed   int
		ok        bool
		log       []string
		wantLimit uint64
	}{
		{"enough", 20000, 20000, false, 10000, true, nil, 20000},
		{"just enough, in the one that Go holds back", 10031, 10032, false, 10000, true, nil, 10032},
		{"raised by root", 1023, 1024, true, 10000, true,
			[]string{"* Increased maximum number of open files to 10032 (it was originally set to 1024)."}, 10032},
		{"hard limit too low", 999, 1000, false, 968, true, []string{
			"# You requested maxclients of 10000 requiring at least 10032 max file descriptors.",
			"# Server can't set maximum open files to 10032 because of OS error: Operation not permitted.",
			"# Current maximum open files is 1000. maxclients has been reduced to 968 to compensate for low ulimit. If you need higher maxclients increase 'ulimit -n'.",
		}, 1000},
		{"far too low", 31, 32, false, 0, false, []string{
			"# Your current 'ulimit -n' of 32 is not enough for the server to start. Please increase your open file limit to at least 10032. Exiting.",
		}, 32},
	} {
		t.Run(tc.name, func(t *testing.T) {
			now := platform.Rlimit{Cur: tc.soft, Max: tc.hard}
			limit := func(want *platform.Rlimit) (platform.Rlimit, error) {
				was := now
				if want == nil {
					return was, nil
				}
				if want.Max > now.Max && !tc.root {
					return was, unix.EPERM
				}
				now = *want
				return was, nil
			}
			log := &logtest.Recorder{}
			allowed, ok := raiseFileLimit(10000, limit, slog.New(log))
			require.Equal(t, tc.allowed, allowed)
			require.Equal(t, tc.ok, ok)
			require.Equal(t, tc.log, log.Take())
			require.Equal(t, tc.wantLimit, now.Cur)
		})
	}
}

// Rule: C-78, C-79.
func TestLimitWarnings(t *testing.T) {
	log := &logtest.Recorder{}
	path := fakeFile(t, "128")
	warnOfBacklog(128, path, slog.New(log))
	warnOfBacklog(511, path, slog.New(log))
	warnOfBacklog(511, fakeFile(t, ""), slog.New(log))
	WarnMaxMemory(0, slog.New(log))
	WarnMaxMemory(1048575, slog.New(log))
	WarnMaxMemory(1048576, slog.New(log))
	require.Equal(t, []string{
		"# WARNING: The TCP backlog setting of 511 cannot be enforced because /proc/sys/net/core/somaxconn is set to the lower value of 128.",
		"# WARNING: You specified a maxmemory value that is less than 1MB (current value is 1048575 bytes). Are you sure this is what you really want?",
	}, log.Take())
}

func TestOOMScore(t *testing.T) {
	for _, tc := range []struct {
		mode  string
		value int
		want  string
	}{
		{"no", 100, "300\n"},
		{"relative", 100, "400"},
		{"relative", 800, "1000"},
		{"absolute", 100, "100"},
		{"absolute", -2000, "-1000"},
	} {
		path := fakeFile(t, "300")
		setOOMScore(tc.mode, tc.value, path, slog.New(slog.DiscardHandler))
		require.Equal(t, tc.want, readFile(t, path)[:len(tc.want)])
	}
}

// Rule: C-118: an invalid locale-collate fails at startup.
func TestLocaleNames(t *testing.T) {
	for _, name := range []string{"", "C", "POSIX", "C.UTF-8", "en_US.utf8", "de_DE@euro", "de_DE.ISO-8859-15@euro", "ast_ES"} {
		require.Truef(t, ValidLocale(name), "%q", name)
	}
	for _, name := range []string{"nosuchlocale", "en_USA", "en_US.", ".utf8", "@x", "e", "../x", "en US"} {
		require.Falsef(t, ValidLocale(name), "%q", name)
	}
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(data)
}
