package versions

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
)

// infoFields returns the fields of one INFO section, and fails if one is repeated.
func infoFields(t *testing.T, to doer, section string) map[string]string {
	t.Helper()
	fields := map[string]string{}
	for _, line := range strings.Split(must(t, to, "INFO "+section).Str, "\r\n") {
		key, value, isField := strings.Cut(line, ":")
		if isField {
			require.NotContains(t, fields, key)
			fields[key] = value
		}
	}
	return fields
}

// startAsValkey starts Valkey's Sentinel, and gosentinel under the same name.
func startAsValkey(t *testing.T, lines ...string) (valkey, renamed *testbed.Sentinel) {
	bed := fixture.BedOf(t, fixture.Server(t, "valkey"))
	link := filepath.Join(t.TempDir(), "valkey-sentinel")
	require.NoError(t, os.Symlink(bed.Programs.Ours, link))
	bed.Programs.Ours = link
	return start(t, bed, testbed.Original, lines...), start(t, bed, testbed.Ours, lines...)
}

// Rule: R-2.
func TestIdentityMatchesValkey(t *testing.T) {
	t.Parallel()
	for _, compatible := range []string{"no", "yes"} {
		t.Run("extended-redis-compatibility "+compatible, func(t *testing.T) {
			t.Parallel()
			valkey, renamed := startAsValkey(t, "availability-zone east", "extended-redis-compatibility "+compatible)
			plain := start(t, fixture.Bed(t), testbed.Ours)
			for _, section := range []string{"server", "clients", "stats", "cpu", "sentinel"} {
				want := infoFields(t, valkey, section)
				maps.Copy(want, infoFields(t, plain, section))
				got := infoFields(t, renamed, section)
				require.Equal(t, slices.Sorted(maps.Keys(want)), slices.Sorted(maps.Keys(got)), section)
			}
			require.NotContains(t, infoFields(t, plain, "server"), "valkey_version")

			// The installed Valkey can be a later patch release.
			series := func(version string) string { return version[:strings.LastIndexByte(version, '.')] }
			identity := func(s *testbed.Sentinel) []string {
				info := infoFields(t, s, "server")
				hello := reply.FieldsOf(must(t, s, "HELLO 2"))
				return []string{
					info["redis_version"], info["server_name"], series(info["valkey_version"]), info["valkey_release_stage"],
					info["server_mode"], info["availability_zone"], hello["server"], series(hello["version"]), hello["mode"],
				}
			}
			require.Equal(t, identity(valkey), identity(renamed))
		})
	}
}

// Rule: R-2.
func TestClientFieldsMatchValkey(t *testing.T) {
	t.Parallel()
	valkey, renamed := startAsValkey(t, "client-query-buffer-limit 1mb", "client-output-buffer-limit normal 12kb 0 0")
	for _, s := range []*testbed.Sentinel{valkey, renamed} {
		await := func(section, field, want string) {
			fixture.Until(t, time.Minute, func() error {
				got := infoFields(t, s, section)[field]
				if got != want {
					return fmt.Errorf("%s reports %s:%s, want %s", s.Name, field, got, want)
				}
				return nil
			})
		}
		both := dial(t, s)
		must(t, both, "SUBSCRIBE a")
		must(t, both, "PSUBSCRIBE b*")
		must(t, dial(t, s), "PSUBSCRIBE c*")
		await("clients", "pubsub_clients", "2")
		both.Close()
		await("clients", "pubsub_clients", "1")

		_, err := dial(t, s).Do("PING", strings.Repeat("x", 4<<20))
		require.Error(t, err)
		await("stats", "client_query_buffer_limit_disconnections", "1")
		_, err = dial(t, s).Do("COMMAND", "DOCS")
		require.Error(t, err)
		await("stats", "client_output_buffer_limit_disconnections", "1")

		await("clients", "paused_reason", "none")
		must(t, s, "CLIENT PAUSE 600000 WRITE")
		clients := infoFields(t, s, "clients")
		require.Equal(t, "client_pause", clients["paused_reason"], s.Name)
		require.Equal(t, "write", clients["paused_actions"], s.Name)
		left, err := strconv.Atoi(clients["paused_timeout_milliseconds"])
		require.NoError(t, err)
		require.InDelta(t, 570000, left, 30000, s.Name)
		must(t, s, "CLIENT UNPAUSE")
		await("clients", "paused_actions", "none")
	}
}
