package restarts

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

const (
	adminLine = "user admin on >admin ~* &* +@all"
	// twoWrites reaches the append-only file as a transaction.
	twoWrites = "redis.call('SET', 'first', 'written') return redis.call('SET', 'second', 'written')"
)

// asAdmin runs a command as soon as the server has loaded its data.
func asAdmin(t *testing.T, address string, args ...string) (text string) {
	t.Helper()
	fixture.Until(t, patience, func() error {
		c, err := testbed.Dial(address, "")
		if err != nil {
			return err
		}
		defer c.Close()
		err = c.Login("admin", "admin")
		if err != nil {
			return err
		}
		v, err := c.Do(args...)
		text = v.Str
		return err
	})
	return text
}

// Rule: M-14.
func TestSupervisorReplaysTransactions(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		for _, tc := range []struct{ line, options, anonymousGets string }{
			{"user default off resetpass", "", "NOAUTH"},
			{"user default on nopass -@all +ping", "", "NOPERM"},
			{"include users.acl", "", "NOAUTH"},
			{"", "--include *.acl", "NOAUTH"},
			{"", "--user default off", "NOAUTH"},
		} {
			bed := fixture.BedOf(t, server)
			port := strconv.Itoa(bed.Port())
			address := "127.0.0.1:" + port
			path := filepath.Join(bed.Dir, "server.conf")
			lines := []string{"bind 127.0.0.1", "port " + port, "dir " + bed.Dir, "unixsocket " + path + ".sock", "appendonly yes", `save ""`, adminLine, tc.line}
			require.NoError(t, os.WriteFile(path, []byte(strings.Join(lines, "\n")), 0o600))
			require.NoError(t, os.WriteFile(filepath.Join(bed.Dir, "users.acl"), []byte("user default off\n"), 0o600))
			argv := []string{server.Ours, "server", "--master", name, "-p", strconv.Itoa(bed.Port()), "--http", fmt.Sprint("127.0.0.1:", bed.Port()), "--", server.Redis, path}
			process, err := bed.Program("server", append(argv, strings.Fields(tc.options)...)...)
			require.NoError(t, err)
			asAdmin(t, address, "REPLICAOF", "NO", "ONE")
			asAdmin(t, address, "EVAL", twoWrites, "0")
			process.Kill()
			awaitClosed(t, address)

			require.NoError(t, process.Start())
			require.Equal(t, "written", asAdmin(t, address, "GET", "second"), "%+v", tc)
			fixture.Until(t, patience, func() error {
				_, err := testbed.Do(address, "", "GET", "second")
				require.Error(t, err, "an anonymous client has read a key")
				if !strings.Contains(err.Error(), tc.anonymousGets) {
					return err
				}
				return nil
			})
		}
	})
}

func awaitClosed(t *testing.T, address string) {
	t.Helper()
	fixture.Until(t, patience, func() error {
		c, err := testbed.Dial(address, "")
		if err != nil {
			return nil
		}
		c.Close()
		return fmt.Errorf("%s still accepts connections", address)
	})
}

// The server is the oracle: doctor must report exactly those that lose the transaction.
//
// Rule: M-14.
func TestDoctorPredictsLostTransactions(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		for _, rules := range []string{"off resetpass", "off resetpass ~* &* +@all"} {
			bed := fixture.BedOf(t, server)
			r, err := bed.PrepareRedis("server", testbed.RedisOptions{Lines: []string{"appendonly yes", adminLine, "user default " + rules}})
			require.NoError(t, err)
			require.NoError(t, r.Start())
			asAdmin(t, r.Addr(), "EVAL", twoWrites, "0")
			s, err := bed.Sentinel("sentinel", testbed.SentinelOptions{Lines: []string{
				fmt.Sprintf("sentinel monitor %s 127.0.0.1 %d 1", name, r.Port),
				"sentinel auth-user " + name + " admin",
				"sentinel auth-pass " + name + " admin",
			}})
			require.NoError(t, err)
			report, _ := exec.Command(server.Ours, "doctor", "-p", strconv.Itoa(s.Port), "--config", s.Conf, "--check", "aof-replay-acl").CombinedOutput()

			require.True(t, r.Stop(patience))
			require.NoError(t, r.Start())
			lost := asAdmin(t, r.Addr(), "GET", "second") != "written"
			require.Equal(t, lost, strings.Contains(string(report), "ACL SETUSER default"), "default %s:\n%s", rules, report)
		}
	})
}
