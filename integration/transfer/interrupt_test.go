package transfer

import (
	"bufio"
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
)

var everyFault = flag.Bool("every-fault", false, "inject each fault at each step, instead of at one")

// step holds a command at one point by slowing servers down, until their INFO shows field.
type step struct {
	name, setting, field string
	onMaster             bool
}

var steps = []step{
	{"the master loads", "key-load-delay", "loading", true},
	{"the replicas load", "key-load-delay", "loading", false},
	{"the master saves", "rdb-key-save-delay", "total_forks", true},
}

type fault struct {
	name   string
	inject func(master *site.Host, command *exec.Cmd)
}

var faults = []fault{
	{"the command is killed", func(_ *site.Host, command *exec.Cmd) { _ = command.Process.Kill() }},
	{"the master crashes", func(master *site.Host, _ *exec.Cmd) { master.Crash() }},
	{"a Sentinel crashes", func(master *site.Host, _ *exec.Cmd) { master.Sentinel.Kill() }},
	{"maintenance expires", func(master *site.Host, command *exec.Cmd) {
		_ = command.Process.Kill()
		master.AwaitOutput("suspended", "maintenance", "on", site.Name, "--for", "1s")
		master.AwaitOutput(" off ", "maintenance", "status")
	}},
}

// interrupt runs a command, injects a fault while it is at a step, and waits until every server has loaded.
func (g group) interrupt(at step, f fault, args []string) {
	master, slowed := g.Roles()
	if at.onMaster {
		slowed = []*site.Host{master}
	}
	before := slowed[0].Number(at.field)
	for _, h := range slowed {
		h.Admin("CONFIG", "SET", at.setting, "3000")
	}
	var out bytes.Buffer
	command := g.Hosts[0].Command(args...)
	command.Stderr = &out
	require.NoError(g.t, command.Start())
	defer command.Process.Kill()
	g.Await(func() error {
		if slowed[0].Number(at.field) == before {
			return errors.New("the command has not reached that step")
		}
		return nil
	})
	f.inject(master, command)
	g.StartMissing()
	for _, h := range g.Hosts {
		h.Admin("CONFIG", "SET", at.setting, "0")
	}
	_ = command.Wait()
	if command.ProcessState.ExitCode() > 0 {
		require.Regexp(g.t, "repeat the command|The data is unchanged", out.String())
	}
}

// eachFault gives the source new data each time. The last command must leave that on every server.
func (g group) eachFault(commands func(source *testbed.Redis) [][]string) {
	source := g.server("source")
	master, _ := g.Roles()
	master.Admin("EVAL", "for i = 1, 1000 do redis.call('SET', i, i) end", "0")
	old := master.Admin("DEBUG", "DIGEST").Str
	for k, f := range faults {
		for n, at := range steps {
			if !*everyFault && n != k%len(steps) {
				continue
			}
			g.t.Logf("%s while %s", f.name, at.name)
			do(g.t, source, "CONFIG", "SET", "min-replicas-to-write", "0")
			do(g.t, source, "EVAL", "for i = 1, 1000 do redis.call('SET', i, redis.sha1hex(i .. ARGV[1])) end", "0", fmt.Sprint(k, n))
			next, all := do(g.t, source, "DEBUG", "DIGEST"), commands(source)
			g.interrupt(at, f, all[0])
			for _, h := range g.Hosts {
				g.Await(func() error {
					digest := h.Admin("DEBUG", "DIGEST").Str
					if digest != old && digest != next {
						return errors.New(h.Server.Name + " has neither the old data nor the new")
					}
					return nil
				})
			}
			for _, args := range all {
				g.run(args...)
			}
			g.AwaitHealthy()
			for _, h := range g.Hosts {
				h.AwaitInfo("loading", "0")
				require.Equal(g.t, next, h.Admin("DEBUG", "DIGEST").Str, h.Server.Name)
			}
			old = next
		}
	}
}

// Rule: M-42.
func TestInterruptedRestoreContinues(t *testing.T) {
	eachGroup(t, func(t *testing.T, g group) {
		g.eachFault(func(source *testbed.Redis) [][]string {
			return [][]string{{"restore", site.Name, snapshotOf(t, source), "--yes"}}
		})
	})
}

// Rule: M-43.
func TestInterruptedImportContinues(t *testing.T) {
	eachGroup(t, func(t *testing.T, g group) {
		g.eachFault(func(source *testbed.Redis) [][]string {
			start := []string{"import", site.Name, "redis://:other@" + source.Addr(), "--yes", "--replace"}
			return [][]string{start, slices.Concat(start, []string{"--finish"})}
		})
	})
}

// The fault comes as the source begins to refuse writes.
//
// Rule: M-43, M-44.
func TestInterruptedFinishContinues(t *testing.T) {
	eachGroup(t, func(t *testing.T, g group) {
		source := g.server("source")
		start := []string{"import", site.Name, "redis://:other@" + source.Addr(), "--yes", "--replace"}
		finish := slices.Concat(start, []string{"--finish"})
		for _, f := range faults {
			master, _ := g.Roles()
			do(t, source, "CONFIG", "SET", "min-replicas-to-write", "0")
			g.run(start...)
			do(t, source, "SET", "last", f.name)
			command := g.Hosts[0].Command(finish...)
			notices, err := command.StderrPipe()
			require.NoError(t, err)
			require.NoError(t, command.Start())
			for lines := bufio.NewScanner(notices); lines.Scan(); {
				if strings.HasPrefix(lines.Text(), "Stopping writes") {
					f.inject(master, command)
					g.StartMissing()
				}
			}
			_ = command.Wait()
			g.Await(func() error {
				out, err := g.Hosts[0].Command(finish...).CombinedOutput()
				if bytes.Contains(out, []byte("without --finish to continue")) {
					g.run(start...)
				}
				if err != nil && !bytes.Contains(out, []byte("no import is in progress")) {
					return fmt.Errorf("%s: %s", f.name, out)
				}
				return nil
			})
			g.AwaitHealthy()
			for _, h := range g.Hosts {
				require.Equal(t, f.name, h.Admin("GET", "last").Str)
			}
		}
	})
}
