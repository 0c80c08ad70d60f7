package integration

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// A Sentinel whose master hangs prepares the file for its vote, and the vote
// renames that file. The quorum is unreachable, so the test decides when it votes.
//
// Rule: R-27.
func TestVoteRenamesThePreparedFile(t *testing.T) {
	t.Parallel()
	for _, stateFile := range []bool{false, true} {
		t.Run(fmt.Sprintf("state file %t", stateFile), func(t *testing.T) {
			t.Parallel()
			bed := fixture.Bed(t)
			master, err := bed.Redis("master", testbed.RedisOptions{})
			require.NoError(t, err)
			lines := []string{
				fmt.Sprintf("sentinel monitor mm %s %d 2", master.Host, master.Port),
				"sentinel down-after-milliseconds mm 1000",
			}
			saved := bed.Dir + "/state.conf"
			if stateFile {
				lines = append(lines, "sentinel state-config-file "+saved)
			}
			s, err := bed.Sentinel("sentinel", testbed.SentinelOptions{Kind: testbed.Ours, Lines: lines})
			require.NoError(t, err)
			if !stateFile {
				saved = s.Conf
			}

			// An overloaded machine may miss the draft's two seconds, so the outage is repeated.
			epoch := 0
			require.NoError(t, testbed.Until(time.Minute, func() error {
				master.Signal(syscall.SIGCONT)
				require.NoError(t, testbed.Until(time.Minute, func() error {
					if state, err := s.State("mm"); err != nil || state["flags"] != "master" {
						return fmt.Errorf("the master is not up: %v, %v", state["flags"], err)
					}
					return nil
				}))
				master.Signal(syscall.SIGSTOP)
				var draft *os.File
				if err := testbed.Until(3*time.Second, func() (err error) {
					draft, err = os.Open(saved + ".gosentinel-draft") // while it is open, its inode is not reused
					return err
				}); err != nil {
					return err
				}
				defer draft.Close()

				epoch++
				line := fmt.Sprintf("sentinel leader-epoch mm %d\n", epoch)
				require.NotContains(t, readText(t, saved), line)
				_, err := s.Do("SENTINEL", "IS-MASTER-DOWN-BY-ADDR", master.Host, strconv.Itoa(master.Port),
					strconv.Itoa(epoch), strings.Repeat("b", 40))
				require.NoError(t, err)
				require.Contains(t, readText(t, saved), line)

				prepared, err := draft.Stat()
				require.NoError(t, err)
				current, err := os.Stat(saved)
				require.NoError(t, err)
				if !os.SameFile(prepared, current) {
					return errors.New("the vote did not use the prepared file")
				}
				return nil
			}))
		})
	}
}
