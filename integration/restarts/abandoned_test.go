package restarts

import (
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// startWith overrides options for one start.
func (s *stored) startWith(options ...string) {
	argv := s.Argv
	s.Argv = slices.Concat(argv, options)
	require.NoError(s.t, s.Start())
	s.Argv = argv
}

// Each case begins with a running server whose append-only file has "old" in k.
var appendOnlyBreaks = map[string]func(t *testing.T, s *stored){
	"snapshots": func(t *testing.T, s *stored) {
		s.stop()
		s.startWith("--appendonly", "no", "--save", "3600", "1")
		s.set("new")
		s.stop()
		s.startAndExpect("new")
		require.Len(t, s.files("abandoned-*/appendonly*"), 1)
		s.set("newer")
		s.crash(s.pid())
		s.startAndExpect("newer")
	},
	"no persistence": func(t *testing.T, s *stored) {
		s.stop()
		s.startWith("--appendonly", "no")
		s.set("new")
		s.stop()
		s.startAndExpect("")
	},
	"never used": func(t *testing.T, s *stored) {
		s.crash(s.pid())
		s.startWith("--appendonly", "no", "--save", "3600", "1")
		s.do("PING")
		s.stop()
		s.startAndExpect("old")
	},
	"no newer snapshot": func(t *testing.T, s *stored) {
		s.turnAppendOnlyOff()
		s.crash(s.pid())
		s.startAndExpect("old")
	},
	"crash while turning it on": func(t *testing.T, s *stored) {
		s.turnAppendOnlyOff()
		s.set("new")
		s.do("SAVE")
		s.do("CONFIG", "SET", "rdb-key-save-delay", stalledSave)
		s.do("CONFIG", "SET", "appendonly", "yes")
		s.crash(s.pid())
		s.startAndExpect("new")
	},
	"turned on again": func(t *testing.T, s *stored) {
		s.turnAppendOnlyOff()
		s.do("SAVE")
		s.do("CONFIG", "SET", "appendonly", "yes")
		s.awaitInfo("aof_rewrite_in_progress", "0")
		s.set("new")
		s.crash(s.pid())
		s.startAndExpect("new")
	},
}

func (s *stored) turnAppendOnlyOff() {
	s.do("CONFIG", "SET", "appendonly", "no")
	fixture.Until(s.t, patience, func() error {
		_, err := os.Stat(s.snapshot() + ".gosentinel")
		return err
	})
}

// Rule: M-71.
func TestAppendOnlyTurnedBackOn(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		for name, steps := range appendOnlyBreaks {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				bed := fixture.BedOf(t, server)
				s := superviseStored(t, bed, bed.Port(), "yes")
				s.set("old")
				steps(t, s)
			})
		}
	})
}

// Rule: M-19.
func TestNewerFormatIsNotDamage(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		for _, tc := range []struct{ file, header, want string }{
			{"dump.rdb", "REDIS0099", "format of a newer version"},
			{"dump.rdb", "VALKEY999", "format of a newer version"},
			{"appendonly.aof", "REDIS0099", "format of a newer version"},
			{"dump.rdb", "REDIS0000", "its damaged file"},
		} {
			bed := fixture.BedOf(t, server)
			s := superviseStored(t, bed, bed.Port(), "yes")
			backup := s.backup()
			s.crash(s.pid())
			copy(backup, tc.header)
			s.replaceAppendOnly(tc.file, backup)
			require.NoError(t, s.Start())
			require.True(t, s.Wait(patience))
			require.Contains(t, s.Tail(1000), tc.want)
		}
	})
}
