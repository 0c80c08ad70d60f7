package manual

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
)

var (
	// command matches a line of a code block that a reader types.
	command = regexp.MustCompile(`(?m)^(?:\./)?(?:bin/)?(gosentinel|redis-sentinel|redis-cli|curl) (.*)$`)
	// localCommand matches the commands that reach only the test's own processes once their
	// ports are replaced, provided that otherHost does not match.
	localCommand = regexp.MustCompile(`^(redis-cli -p (26379|6379) |curl .*127\.0\.0\.1:36379/|` +
		`gosentinel (status|explain|history|failover|config|maintenance|doctor|check-config|completion|version|help|--help|--version)\b)`)
	otherHost = regexp.MustCompile(`10\.0\.0\.|^(redis-cli|gosentinel) .*(-h|-s|--host|--sentinel|--socket)[ =]`)
)

// Pages whose commands have their own tests: in this package, in integration/cluster, in
// integration/production and in the CLI's tests.
var testedPages = []string{"quickstart.md", "migration.md", "security.md", "cluster.md", "cli.md", "files.md", "hosts.md"}

// testedElsewhere matches the commands that need more than a running deployment.
var testedElsewhere = regexp.MustCompile(strings.Join([]string{
	`^gosentinel proxy `, `^redis-cli -s /run`, // integration/proxy
	`^gosentinel \S+\.conf`,                      // starts a Sentinel: TestQuickstart
	`^gosentinel replay `,                        // integration.TestRecordedFailoverReplays
	`^gosentinel events`, `--watch`, `v1/events`, // these never exit
	`SENTINEL FORGET`, `^gosentinel (forget|failover --from) `, // TestDayTwoOperations
	`grep master_link_status`,                      // needs a replica: TestDayTwoOperations
	`^gosentinel merge-config `,                    // needs a state file: TestMigrationAndRollback
	`^redis-cli -h 10\.0\.0\.1 .*CONFIG`,           // sample output of doctor: integration/doctor_test.go
	`SENTINEL MONITOR`,                             // sentinel.TestMonitor
	`^gosentinel (backup|restore|import|journal) `, // integration/transfer
	`^gosentinel (init|apply) `, `^redis-cli -u `,  // integration/production
	`sync-replicas`, `SENTINEL SYNC`, ` FORCE$`, `^gosentinel wait `, ` REPLICAOF `, // the tests in synchronous_test.go
	`^gosentinel master (add|remove) `, // integration.TestAddAndRemoveMaster
}, "|"))

// The single commands of all other pages succeed against a healthy deployment that has
// had a failover.
//
// Rule: O-60.
func TestCommandsOfThePages(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	d := newDeployment(t, fixture.Programs)
	first, httpPort := d.hosts[0], strconv.Itoa(d.bed.Port())
	d.sh.run("export REDISCLI_AUTH=redis-secret\n" + defaultPort(first.sentinelPort))
	d.startServers("port 6379", "requirepass redis-secret", "masterauth redis-secret")
	d.sh.run("unset REDISCLI_AUTH")
	for _, h := range d.hosts {
		lines := []string{"bind 127.0.0.1", "port 26379", "sentinel monitor mymaster 10.0.0.1 6379 2", "sentinel auth-pass mymaster redis-secret"}
		if h == first {
			lines = append(lines, "#gosentinel http "+httpPort)
		}
		h.write(sentinelConf, lines...)
		h.startSentinel(fixture.Programs.Ours)
	}
	d.settle()
	first.run("gosentinel failover mymaster --yes")
	d.newMaster(first)
	d.settle()

	first.write("/etc/gosentinel/proxy-app.conf", "master mymaster", "sentinel 10.0.0.1:26379")
	pages := []string{filepath.Join(repository, "README.md")}
	for _, dir := range []string{"guides", "reference", "development", "."} {
		more, err := filepath.Glob(filepath.Join(repository, "docs", dir, "*.md"))
		require.NoError(t, err)
		pages = append(pages, more...)
	}
	adapt := strings.NewReplacer("127.0.0.1:36379", "127.0.0.1:"+httpPort, "curl ", "curl --fail --noproxy '*' ",
		"/etc/gosentinel/sentinel.conf", sentinelConf, " --user redis", "", " --user gosentinel", "",
		"redis-cli -p 6379", "REDISCLI_AUTH=redis-secret redis-cli -p 6379")
	tried := 0
	for _, path := range pages {
		if slices.Contains(testedPages, filepath.Base(path)) {
			continue
		}
		for _, line := range commandsOf(readPage(t, path)) {
			if testedElsewhere.MatchString(line) {
				continue
			}
			if !localCommand.MatchString(line) || otherHost.MatchString(line) {
				t.Errorf("%s: cannot run %q locally; change it, or test it elsewhere and add it to testedElsewhere", path, line)
				continue
			}
			script := adapt.Replace(line)
			if strings.HasPrefix(line, "gosentinel doctor") {
				// It exits with 1 because everything runs on one host.
				script = fmt.Sprintf("{ %s\n} || [ $? = 1 ]", script)
			}
			if strings.HasPrefix(line, "gosentinel status") {
				// After a failover, it exits with 1 until the Sentinel has seen every replica connect.
				first.until("gosentinel status", "")
			}
			if _, err := d.sh.try(first.local(script)); err != nil {
				t.Errorf("%s: %v", path, err)
			}
			if strings.Contains(strings.ToLower(line), "failover mymaster") {
				d.settle()
			}
			tried++
		}
	}
	require.Greater(t, tried, 15)
}

// commandsOf returns the commands of a page, with the program under its installed name.
func commandsOf(p page) (lines []string) {
	for _, b := range p.blocks {
		if !slices.Contains([]string{"", "sh", "bash"}, b.language) {
			continue
		}
		for _, m := range command.FindAllStringSubmatch(b.text, -1) {
			lines = append(lines, strings.Replace(m[1], "redis-sentinel", "gosentinel", 1)+" "+m[2])
		}
	}
	return lines
}
