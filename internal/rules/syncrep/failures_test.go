package syncrep

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

// counted is a server with a module, and what a Sentinel has concluded about it.
type counted struct {
	name, role, replID         string
	offset, rejected, commands int
	extra                      int // errors that no command's statistics count
	failed                     map[string]int
	failures                   Failures
	isRejecting                bool
	group                      *[]*counted
}

// countedGroup returns three servers that the Sentinel has polled twice.
func countedGroup() (master, a, b *counted) {
	group := new([]*counted)
	for _, name := range []string{"m", "a", "b"} {
		*group = append(*group, &counted{name: name, role: "slave", replID: "first", offset: 100, failed: map[string]int{}, group: group})
	}
	master, a, b = (*group)[0], (*group)[1], (*group)[2]
	master.role = "master"
	poll(master, a, b, master, a, b)
	return master, a, b
}

func (s *counted) info(withStats bool) (*replication.Info, string) {
	s.commands++
	text := fmt.Sprintf("run_id:%s\r\ntotal_commands_processed:%d\r\nunexpected_error_replies:%d\r\nrole:%s\r\nmaster_replid:%s\r\n"+
		"slave_repl_offset:%d\r\nmaster_repl_offset:%[6]d\r\nmodule:name=bf,ver=1\r\n", strings.Repeat(s.name, 40), s.commands, s.rejected, s.role, s.replID, s.offset)
	errors := s.extra
	for _, n := range s.failed {
		errors += n
	}
	text += fmt.Sprintf("total_error_replies:%d\r\n", errors)
	if withStats {
		text += "# Commandstats\r\n"
		for name, n := range s.failed {
			text += fmt.Sprintf("cmdstat_%s:calls=%d,usec=1,usec_per_call=1.00,rejected_calls=0,failed_calls=%[2]d\r\n", name, n)
		}
	}
	in := replication.ParseInfo([]byte(text))
	return &in, text
}

func poll(servers ...*counted) {
	for _, s := range servers {
		s.isRejecting = s.failures.Observe(s.info(true)) || s.isRejecting
		var witnesses []*Failures
		for _, other := range *s.group {
			if !other.isRejecting {
				witnesses = append(witnesses, &other.failures)
			}
		}
		for _, other := range *s.group {
			other.isRejecting = other.failures.FailedAlone(witnesses) || other.isRejecting
		}
	}
}

// fail executes a replicated command that fails. An unknown command has no name.
func fail(command string, servers ...*counted) {
	for _, s := range servers {
		s.offset += 10
		if command != "" {
			s.failed[command]++
		} else {
			s.extra++
		}
		if s.role == "slave" {
			s.rejected++
		}
	}
}

// failTwice executes a replicated command whose reply has two errors.
func failTwice(command string, servers ...*counted) {
	fail(command, servers...)
	for _, s := range servers {
		s.extra++
		if s.role == "slave" {
			s.rejected++
		}
	}
}

func succeed(servers ...*counted) {
	for _, s := range servers {
		s.offset += 10
	}
}

// refuse executes a client's command that fails and is not replicated.
func refuse(command string, servers ...*counted) {
	for _, s := range servers {
		s.failed[command]++
	}
}

func (s *counted) resetStats() { s.commands, s.rejected, s.extra, s.failed = 0, 0, 0, map[string]int{} }

// failureStories name the replicas that must be rejecting after each story.
var failureStories = map[string]struct {
	story     func(m, a, b *counted)
	rejecting string
}{
	"fails everywhere":                 {func(m, a, b *counted) { fail("BF.ADD", m, a, b); poll(a, m, b) }, ""},
	"the master crashes before a poll": {func(m, a, b *counted) { fail("BF.ADD", m, a, b); poll(a, b, a, b) }, ""},
	"only one replica has received it": {func(m, a, b *counted) { fail("BF.ADD", m, a); poll(a, b, a, b) }, ""},
	"names differ in case":             {func(m, a, b *counted) { fail("bf.add", m); fail("BF.ADD", a, b); poll(m, a, b) }, ""},
	"a replica's client fails too":     {func(m, a, b *counted) { fail("BF.ADD", m, a, b); refuse("BF.INFO", a); poll(m, a, b) }, ""},
	"one replica lacks the module":     {func(m, a, b *counted) { fail("BF.ADD", m, b); fail("", a); poll(a, b, m) }, "a"},
	"all replicas lack a command": {func(m, a, b *counted) {
		fail("BF.ADD", m, a, b)
		succeed(m)
		fail("", a, b)
		poll(a, b, m)
	}, "ab"},
	"all replicas lack a command, and the master crashes": {func(m, a, b *counted) { succeed(m); fail("", a, b); poll(a, b) }, "ab"},
	"replicated under another name":                       {func(m, a, b *counted) { fail("FT.ADD", m); fail("FT.SAFEADD", a, b); poll(a, m, b) }, ""},
	"two errors in one reply":                             {func(m, a, b *counted) { failTwice("BF.MADD", m, a, b); poll(a, m, b) }, ""},
	"two errors, and the master crashes":                  {func(m, a, b *counted) { failTwice("BF.MADD", m, a, b); poll(a, b, a, b) }, ""},
	"one more item fails on the replicas":                 {func(m, a, b *counted) { fail("BF.MADD", m); failTwice("BF.MADD", a, b); poll(a, b, m) }, "ab"},
	"two errors, and one replica lacks a command": {func(m, a, b *counted) {
		failTwice("BF.MADD", m, a, b)
		succeed(m, b)
		fail("", a)
		poll(a, b)
	}, "a"},
	"two errors, and all replicas lack a database": {func(m, a, b *counted) {
		failTwice("BF.MADD", m, a, b)
		succeed(m)
		fail("select", a, b)
		poll(a, b)
	}, "ab"},
	"the master's errors are those of other commands": {func(m, a, b *counted) {
		failTwice("BF.MADD", m, a, b)
		refuse("incr", m)
		succeed(m)
		fail("", a, b)
		poll(m, a, b)
	}, "ab"},
	"the master's clients send unknown commands": {func(m, a, b *counted) {
		m.extra++
		succeed(m)
		fail("BF.ADD", a, b)
		poll(m, a, b)
	}, "ab"},
	"the master's clients fail at SELECT too": {func(m, a, b *counted) {
		refuse("select", m)
		succeed(m)
		fail("select", a, b)
		poll(m, a, b)
	}, "ab"},
	"fails on one replica, and the master crashes": {func(m, a, b *counted) { succeed(m, b); fail("BF.ADD", a); poll(a, b) }, "a"},
	"fails on all replicas":                        {func(m, a, b *counted) { succeed(m); fail("BF.ADD", a, b); poll(a, b, m) }, "ab"},
	"another command fails on the master": {func(m, a, b *counted) {
		refuse("JSON.GET", m)
		succeed(m)
		fail("BF.ADD", a, b)
		poll(m, a, b)
	}, "ab"},
	"the command failed on the master earlier": {func(m, a, b *counted) {
		refuse("BF.ADD", m)
		poll(m, a, b)
		succeed(m)
		fail("BF.ADD", a, b)
		poll(m, a, b)
	}, "ab"},
	"the master also refuses the command": {func(m, a, b *counted) {
		refuse("BF.ADD", m)
		succeed(m, b)
		fail("BF.ADD", a)
		poll(m, a, b)
	}, "a"},
	"a read fails on every server": {func(m, a, b *counted) {
		refuse("BF.INFO", m, a, b)
		succeed(m, b)
		fail("BF.ADD", a)
		poll(m, a, b)
	}, "a"},
	"a read keeps failing on every server": {func(m, a, b *counted) {
		refuse("BF.INFO", m, a, b)
		poll(m, a, b)
		refuse("BF.INFO", m, a, b)
		succeed(m)
		fail("", a, b)
		poll(m, a, b)
	}, "ab"},
	"fails while a restarted replica catches up": {func(m, a, b *counted) {
		a.name, a.failures = "c", Failures{}
		succeed(m, b, m, b)
		poll(m, b)
		a.failures.Observe(a.info(true))
		succeed(a)
		fail("BF.ADD", a)
		poll(a)
	}, "c"},
	"a full sync skips the failure": {func(m, a, b *counted) {
		fail("BF.ADD", m, a)
		succeed(b)
		b.failures.Interrupt()
		poll(b, a, m, b)
	}, ""},
	"the statistics are reset in turn": {func(m, a, b *counted) {
		for _, s := range []*counted{a, b, m} {
			fail("BF.ADD", m, a, b)
			s.resetStats()
		}
		fail("BF.ADD", m, a, b)
		poll(m, a, b, m, a, b)
	}, ""},
	"a rejection follows a reset": {func(m, a, b *counted) {
		fail("BF.ADD", m, a, b)
		poll(m, a, b)
		a.resetStats()
		fail("", a)
		poll(a)
	}, "a"},
	"a reply lacks commandstats": {func(m, a, b *counted) {
		fail("BF.ADD", m, a, b)
		a.isRejecting = a.failures.Observe(a.info(false))
		poll(m, b, a)
	}, ""},
	"failures continue across two switchovers": {func(m, a, b *counted) {
		for _, replID := range []string{"second", "third"} {
			fail("BF.ADD", m, a, b)
			m.role, a.role = a.role, m.role
			m.replID, a.replID, b.replID = replID, replID, replID
			fail("BF.ADD", m, a, b)
			poll(b, a, m, b)
		}
	}, ""},
}

// Rule: SY-19.
func TestFailures(t *testing.T) {
	for name, c := range failureStories {
		t.Run(name, func(t *testing.T) {
			m, a, b := countedGroup()
			c.story(m, a, b)
			rejecting := ""
			for _, s := range *m.group {
				if s.isRejecting {
					rejecting += s.name
				}
			}
			require.Equal(t, c.rejecting, rejecting)
		})
	}
}

// Each server executes the same stream at its own pace, and is polled at random times. In half of
// the runs, one more command fails on replica a. The master then crashes.
//
// Rule: SY-19.
func TestOneLoneFailureInAStreamOfHarmlessOnes(t *testing.T) {
	const length = 200
	for seed := range uint64(400) {
		random := rand.New(rand.NewPCG(seed, 0))
		m, a, b := countedGroup()
		lone := -1
		if seed%2 == 1 {
			lone = random.IntN(length)
		}
		executed := map[*counted]int{}
		for executed[a] < length || executed[b] < length {
			s := (*m.group)[random.IntN(3)]
			k := executed[s]
			switch {
			case random.IntN(8) == 0 && (s != m || k < length):
				poll(s)
				continue
			case k == length, s != m && k == executed[m]:
				continue
			case k == lone && s != a:
				succeed(s)
			case k%3 == 0:
				failTwice("BF.MADD", s)
			default:
				fail([]string{"BF.ADD", "CF.ADD"}[k%2], s)
			}
			executed[s]++
		}
		poll(a, b)
		require.Equal(t, lone >= 0, a.isRejecting, "seed %d", seed)
		require.False(t, b.isRejecting, "seed %d", seed)
	}
}
