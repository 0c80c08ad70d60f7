package outages

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/rules/divergence"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
)

// optionsNotRun do not affect the master's data, or cannot be combined with STORE.
var optionsNotRun = regexp.MustCompile(`^(migrate (AUTH2?|COPY)|georadius(bymember)? WITH.*)$`)

// trial is a sequence of commands with keys of its own.
type trial struct {
	writesLine
	isWhole bool // it is the line as written
}

// trials derives from a line the sequences that run each command on new and on existing keys.
func trials(line writesLine) []trial {
	all := []trial{{line, true}}
	add := func(commands [][]string) {
		derived := line
		derived.commands = commands
		all = append(all, trial{derived, false})
	}
	if len(line.avoids) > 0 {
		return all // a part of a workaround is none
	}
	add(slices.Concat(line.commands, line.commands))
	for k := 1; k < len(line.commands); k++ {
		add(line.commands[:k]) // a later command could hide a difference
		add(line.commands[k : k+1])
	}
	return all
}

func (tr trial) String() string {
	var commands []string
	for _, command := range tr.commands {
		commands = append(commands, strings.Join(command, " "))
	}
	return fmt.Sprintf("%s:%d: %s", writesFile, tr.number, strings.Join(commands, " | "))
}

// comparison has a master and its copies.
type comparison struct {
	writer
	version              replication.Version
	master, prompt, late *testbed.Redis
	trials               []trial // trial k has the keys that begin with trial<k>_
}

func connect(t *testing.T, server *testbed.Redis) session {
	client, err := server.Dial()
	require.NoError(t, err)
	t.Cleanup(func() { client.Close() })
	client.Timeout = site.Patience
	return session{t, client}
}

func startComparison(t *testing.T, server testbed.Programs) *comparison {
	bed := fixture.BedOf(t, server)
	start := func(name string, master *testbed.Redis, lines ...string) *testbed.Redis {
		// The timeout outlasts the test, so that the late replica gets no full sync.
		lines = append(lines, "enable-debug-command yes", "repl-timeout 3600", "stream-node-max-entries 2")
		r, err := bed.Redis(name, testbed.RedisOptions{Master: master, Lines: lines})
		require.NoError(t, err)
		// Where this setting exists, each server forgets idempotency keys on its own, by default during a slow run.
		_, _ = r.Do("CONFIG", "SET", "stream-idmp-duration", "3600")
		return r
	}
	c := &comparison{version: versionOf(server)}
	c.master = start("master", nil, "appendonly yes", "appendfsync no", "auto-aof-rewrite-percentage 0")
	c.prompt, c.late = start("prompt", c.master), start("late", c.master)
	c.writer = newWriter(connect(t, c.master), start("other", nil).Port)
	c.do("SET", "ready", "1")
	c.awaitReplicas(2)
	return c
}

func (c *comparison) awaitReplicas(n int) {
	acknowledged := c.do("WAIT", strconv.Itoa(n), fmt.Sprint(site.Patience.Milliseconds())).Int
	require.GreaterOrEqual(c.t, int(acknowledged), n)
}

// runTrial tolerates error replies, because the server may lack a command, and a derived trial a key.
func (c *comparison) runTrial(tr trial) {
	key := fmt.Sprintf("trial%d_", len(c.trials))
	c.trials = append(c.trials, tr)
	mustSucceed := slices.ContainsFunc(tr.avoids, c.hasBug)
	var last resp.Value
	for _, command := range tr.commands {
		command = c.fillIn(command, key, last)
		var v resp.Value
		var err error
		switch {
		case command[0] == "&":
			defer c.block(command[1:]).Close()
		case tr.isWhole:
			v, _, err = c.try(command)
		default:
			v, err = c.client.Do(command...)
		}
		last = lastBulk(last, v)
		if mustSucceed || !errors.As(err, new(testbed.ReplyError)) {
			require.NoError(c.t, err, "%s", tr)
		}
	}
	_, _ = c.client.Do("DISCARD") // it fails unless the trial has ended inside a transaction
	c.do("SELECT", "0")
}

// block sends a command on a new connection, and returns once the server has executed or blocked it.
func (c *comparison) block(command []string) *testbed.Client {
	client, err := c.master.Dial()
	require.NoError(c.t, err)
	// The server reads both commands together, and replies only after it has processed them.
	require.NoError(c.t, client.SendAll([][]string{{"PING"}, command}))
	_, err = client.Receive()
	require.NoError(c.t, err)
	return client
}

// copies lets the early TTLs pass, and returns the contents of the master and of each copy.
func (c *comparison) copies() (want map[string]string, got map[divergence.Copy]map[string]string) {
	time.Sleep(earlyTTL)
	c.late.Signal(syscall.SIGCONT)
	want = c.contents()
	c.do("PUBLISH", "end", "") // WAIT covers only what precedes this connection's last replicated command
	c.awaitReplicas(2)
	require.EqualValues(c.t, 2, reply.InfoFields(c.do("INFO", "stats").Str).Number("sync_full"), "a full sync hides differences")

	got = map[divergence.Copy]map[string]string{}
	for kind, replica := range map[divergence.Copy]*testbed.Redis{divergence.PromptReplica: c.prompt, divergence.LateReplica: c.late} {
		s := connect(c.t, replica)
		s.do("REPLICAOF", "NO", "ONE")
		got[kind] = s.contents()
	}
	_, _ = c.client.Do("CONFIG", "SET", "vset-force-single-threaded-execution", "yes") // as the supervisor does, where the setting exists
	c.do("DEBUG", "LOADAOF")
	got[divergence.Replay] = c.contents()
	return want, got
}

var trialPattern = regexp.MustCompile(`^key trial(\d+)_`)

// compare requires that a copy differs only in lines that show one of its bugs, and that each such
// bug still shows. It returns the numbers of the lines that differ.
func (c *comparison) compare(kind divergence.Copy, want, got map[string]string) map[int]bool {
	isUnaffected := func(b divergence.Bug) bool { return !b.Affects(c.version, kind) }
	differing, shown := map[int]bool{}, map[string]bool{}
	for _, name := range namesIn(want, got) {
		match := trialPattern.FindStringSubmatch(name)
		if match == nil {
			assert.Equal(c.t, want[name], got[name], "%s: %s", kind, name)
			continue
		}
		k, _ := strconv.Atoi(match[1]) // the pattern matches only digits
		tr := c.trials[k]
		examined := slices.DeleteFunc(slices.Concat(tr.shows, tr.avoids), isUnaffected)
		if maskWidespread(want[name], c.version, examined) == maskWidespread(got[name], c.version, examined) {
			continue
		}
		causes := slices.DeleteFunc(slices.Clone(tr.shows), isUnaffected)
		if len(causes) == 0 && !differing[tr.number] {
			c.t.Errorf("%s\nThe %s differs, and divergence.Bugs does not say so.\nmaster: %s\ncopy:   %s", tr, kind, want[name], got[name])
		}
		differing[tr.number] = true
		if len(causes) == 1 {
			shown[causes[0].ID] = true
		}
	}
	for _, bug := range divergence.Bugs {
		if !isUnaffected(bug) && !shown[bug.ID] {
			c.t.Errorf("no line shows %s in the %s: correct divergence.Bugs", bug.ID, kind)
		}
	}
	return differing
}

// requireLabels fails for a bug without a workaround, and for a label that hides no difference.
func (c *comparison) requireLabels(lines []writesLine, differing map[int]bool) {
	avoided := map[string]bool{}
	for _, line := range lines {
		if slices.ContainsFunc(line.shows, c.hasBug) && !differing[line.number] {
			c.t.Errorf("%s:%d leaves all copies equal: remove its label", writesFile, line.number)
		}
		for _, bug := range line.avoids {
			avoided[bug.ID] = true
		}
	}
	for _, bug := range divergence.Bugs {
		assert.True(c.t, avoided[bug.ID], "no line runs the workaround for %s", bug.ID)
	}
}

func (c *comparison) hasBug(b divergence.Bug) bool { return slices.Contains(b.Versions, c.version) }

var optionPattern = regexp.MustCompile(`"token","([^"]+)"`)

// requireEveryOption fails for an option of a write command that has never changed data.
func (c *comparison) requireEveryOption() {
	if c.version.Major < 7 {
		return // it lacks COMMAND DOCS, and the later servers have all its options
	}
	for _, name := range slices.Sorted(maps.Keys(c.ran)) {
		// The reply itself is nested too deeply for the client.
		docs := c.do("EVAL", "return cjson.encode(redis.call('COMMAND', 'DOCS', ARGV[1]))", "0", name).Str
		for _, match := range optionPattern.FindAllStringSubmatch(docs, -1) {
			option := strings.ToUpper(match[1])
			if !c.ran[name][option] && !optionsNotRun.MatchString(name+" "+option) {
				c.t.Errorf("%s has not run with %s: add it to %s", name, option, writesFile)
			}
		}
	}
}

// Rule: M-38.
func TestEveryWriteCommandIsReplicated(t *testing.T) {
	t.Parallel()
	lines := slices.DeleteFunc(readWrites(t), func(line writesLine) bool { return line.checkpoint == "[after a rewrite]" })
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		require.Contains(t, divergence.Tested, versionOf(server), "add this server to the table, with its bugs")
		c := startComparison(t, server)
		c.late.Signal(syscall.SIGSTOP)
		for _, line := range lines {
			for _, tr := range trials(line) {
				c.runTrial(tr)
			}
			c.awaitReplicas(1)
		}
		c.requireEveryCommand()
		c.requireEveryOption()
		want, got := c.copies()
		differing := map[int]bool{}
		for kind, contents := range got {
			maps.Copy(differing, c.compare(kind, want, contents))
		}
		c.requireLabels(lines, differing)
	})
}
