package versions

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

var (
	enumError  = regexp.MustCompile(`one of the following: (.*)$`)
	rangeError = regexp.MustCompile(`between (-?\d+) and (\d+) inclusive`)
)

// serverSettings returns CONFIG GET * without the settings of the test's own process.
func serverSettings(t *testing.T, c *testbed.Client) map[string]string {
	words := testbed.Texts(must(t, c, "CONFIG GET *"))
	settings := map[string]string{}
	for pair := range slices.Chunk(words, 2) {
		settings[pair[0]] = pair[1]
	}
	require.Greater(t, len(settings), 150)
	for _, name := range strings.Fields("dir bind port logfile replicaof slaveof") {
		delete(settings, name)
	}
	return settings
}

// otherValues asks the server which values a directive takes: the words of an enum,
// the bounds of a number, and a size with a unit.
func otherValues(t *testing.T, c *testbed.Client, name, current string) (values []string) {
	if current == "" {
		return nil
	}
	_, refusal := try(t, c, "CONFIG", "SET", name, "-9223372036854775807")
	if m := enumError.FindStringSubmatch(refusal); m != nil {
		return strings.Split(m[1], ", ")
	}
	if m := rangeError.FindStringSubmatch(refusal); m != nil {
		values = m[1:]
	}
	if _, err := strconv.Atoi(current); err == nil && refusal != "" {
		if _, refusal := try(t, c, "CONFIG", "SET", name, "64mb"); refusal == "" {
			values = append(values, "64mb")
		}
	}
	return values
}

// Every directive of each server is known, with every value that the server names.
//
// Rule: C-85.
func TestEveryDirectiveAndValue(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		r, err := fixture.BedOf(t, server).Redis("redis", testbed.RedisOptions{})
		require.NoError(t, err)
		c := dial(t, r)
		var lines []string
		for name, current := range serverSettings(t, c) {
			for _, value := range append(otherValues(t, c, name, current), current) {
				lines = append(lines, name+" "+strconv.Quote(value))
			}
		}
		require.Greater(t, len(lines), 300)
		for batch := range slices.Chunk(lines, 300) { // check-config reports at most 1000 problems
			for _, p := range checkConfig(t, batch) {
				// A batch is no working configuration: it can enable TLS without a certificate.
				if p.Severity == "error" && p.Code != "startup" || p.Code == "unknown-directive" {
					t.Errorf("%s: %s", batch[max(p.Line-1, 0)], p.Message)
				}
			}
		}
	})
}

// A file with every directive of a server goes to gosentinel and back.
//
// Rule: C-85, C-132.
func TestRoundTripOfEveryDirective(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		bed := fixture.BedOf(t, server)
		r, err := bed.Redis("redis", testbed.RedisOptions{})
		require.NoError(t, err)
		var lines []string
		for name, value := range serverSettings(t, dial(t, r)) {
			switch {
			case value == "" || name == "watchdog-period": // Redis 6.2 lists it but rejects it in a file
			case name == "proc-title-template":
				lines = append(lines, name+" "+strconv.Quote(value))
			default:
				lines = append(lines, name+" "+value)
			}
		}
		s, err := bed.PrepareSentinel("s", testbed.SentinelOptions{Kind: testbed.Ours, Lines: lines})
		require.NoError(t, err)
		require.NoError(t, s.Up()) // first from the lines as written, with their aliases
		for _, kind := range []testbed.Kind{testbed.Original, testbed.Ours, testbed.Original} {
			switchTo(t, s, kind)
		}
	})
}

// Runtime changes that Redis 6.2 supports, and gosentinel's own, leave a file from
// which every server's Sentinel starts.
//
// Rule: C-132.
func TestRollbackAfterRuntimeChanges(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		bed := fixture.BedOf(t, server)
		included := filepath.Join(bed.Dir, "included.conf")
		require.NoError(t, os.WriteFile(included, []byte("hash-max-ziplist-entries 7\n"), 0o644))
		master := "127.0.0.1 " + strconv.Itoa(bed.Port())
		s := start(t, bed, testbed.Ours, "include "+included, "lua-time-limit 7", "sentinel monitor m "+master+" 2")
		for _, command := range []string{
			"SENTINEL MONITOR n " + master + " 2",
			"SENTINEL SET n down-after-milliseconds 777 auth-user u auth-pass p rename-command CONFIG c gosentinel-max-lag 5",
			"SENTINEL SET m master-reboot-down-after-period 5",
			"SENTINEL FLUSHCONFIG",
			"SENTINEL SET m master-reboot-down-after-period 0",
			"SENTINEL CONFIG SET announce-port 7 sentinel-user default resolve-hostnames yes loglevel verbose",
			"ACL SETUSER u reset on >p &a* ~b* +@pubsub -publish +sentinel|masters",
		} {
			must(t, s, command)
		}
		switchTo(t, s, testbed.Original)
		state, err := s.State("n")
		require.NoError(t, err)
		require.Equal(t, "777", state["down-after-milliseconds"])
		require.Contains(t, testbed.Texts(must(t, s, "ACL USERS")), "u")
	})
}

// check-config --for predicts whether a server's Sentinel starts.
//
// Rule: O-76.
func TestCheckConfigPredictsRollback(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		bed := fixture.BedOf(t, server)
		target := server.Release.String()
		if _, hasOwnName := conf.FindOriginal(target); !hasOwnName && server.Release.Major >= 8 {
			target, _, _ = strings.Cut(target, ".")
		}
		for i, line := range []string{
			"future-setting 1", "lookahead 2", "import-mode no", "loglevel nothing", "tls-auth-clients-user URI",
			"maxmemory-policy allkeys-lrm", "shutdown-on-sigint now safe", "cluster-slot-stats-enabled cpu",
			"user a db=1", "user a -@array", "user a (+ping)", "user a %R~k", "user a +sentinel|primaries", "user a +client|setinfo",
			"user a +sentinel|explain", "user a +client|nosuch", "user a -sentinel|set", "user a +sentinel|set",
			"role r +ping", "user a resetroles", "user a -@pathhash", "user a +acl|setrole", "rdbcompression lz4", "stream-stats yes",
		} {
			s, err := bed.PrepareSentinel("s"+strconv.Itoa(i), testbed.SentinelOptions{Kind: testbed.Original, Lines: []string{line}})
			require.NoError(t, err)
			require.NoError(t, s.Launch())
			require.NoError(t, testbed.Until(time.Minute, func() error {
				if _, err := s.Do("PING"); s.Running() {
					return err
				}
				return nil
			}))
			refused := !s.Running()
			s.Kill()
			problems := checkConfig(t, []string{line}, "--for", target)
			predicted := slices.ContainsFunc(problems, func(p problem) bool { return p.Code == "original" })
			require.Equal(t, refused, predicted, "%s: %v", line, problems)
		}
	})
}
