package sentinel_test

import (
	"regexp"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/sim"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
)

// The forms of payloads; those of instances may go on with more.
var (
	ofMaster = regexp.MustCompile(`^master (\S+) (\S+) (\d+)(?: ip \S+ port \d+ for (\w{40}))?`)
	ofOther  = regexp.MustCompile(`^(slave|sentinel) (\S+) (\S+) (\d+) @ (\S+) \S+ \d+`)
	ofEpoch  = regexp.MustCompile(`^(?:(\w{40}) )?(\d+)$`)
	ofSwitch = regexp.MustCompile(`^(\S+) \S+ \d+ (\S+) (\d+)$`)
)

// codedLines are the log lines that must carry a code, because the simulator's checkers depend on it.
var codedLines = []struct {
	code event.LogCode
	form *regexp.Regexp
}{
	{event.LogManualFailover, regexp.MustCompile(`^Executing user requested FAILOVER of '(.*)'$`)},
	{event.LogRoleRestore, regexp.MustCompile(`^Moving the master of '(.*)' from \S+ to (\S+) `)},
	{event.LogFailback, regexp.MustCompile(`^Starting a failback of '(.*)' to `)},
	{event.LogDiskSwitchover, regexp.MustCompile(`^Starting a coordinated failover of '(.*)', because the disk `)},
	{event.LogFailoverForced, regexp.MustCompile(`^Failover of '(.*)' is forced in epoch (\d+) `)},
	{event.LogMasterRecovered, regexp.MustCompile(`^Failover of '(.*)' aborted: the master is responding again$`)},
	{event.LogShardFailoverAborted, regexp.MustCompile(`^Failover of '(.*?)' aborted: `)},
	{event.LogSyncLossAccepted, regexp.MustCompile(`^Failover of '(.*?)' (?:with FORCE|after wait-for-best-copy) promotes `)},
	{event.LogBestCopyPromoted, regexp.MustCompile(`^(?:Failover of '.*?'|SENTINEL FAILOVER) is promoting (?:slave .* @|master) (\S+) \S+ \d+, the best available copy`)},
	{event.LogSyncColdStart, regexp.MustCompile(`^(?:All|\d+ of the \d+) members of '(.*?)' have restarted`)},
}

// parsed is an event with the fields that its payload gives.
//
// Rule: B-903, behaviour.md 9.2.
func parsed(t *testing.T, e event.Event) event.Event {
	number := func(text string) int {
		n, err := strconv.Atoi(text)
		require.NoError(t, err)
		return n
	}
	p := event.Event{Name: e.Name, Payload: e.Payload, Level: e.Level, LogOnly: e.LogOnly}
	switch e.Name {
	case "":
		for _, line := range codedLines {
			if f := line.form.FindStringSubmatch(e.Payload); f != nil {
				p.Code, p.Master = line.code, f[1]
				switch line.code {
				case event.LogRoleRestore:
					p.Instance = f[2]
				case event.LogFailoverForced:
					p.Epoch = uint64(number(f[2]))
				case event.LogSyncLossAccepted, event.LogSyncColdStart, event.LogBestCopyPromoted:
					require.NotZero(t, e.Epoch) // the text does not have it
					p.Epoch = e.Epoch
				}
				break
			}
		}
	case "+tilt", "-tilt", "-script-error", "-script-timeout", "+script-child", "-script-child":
	case "+new-epoch", "+vote-for-leader":
		f := ofEpoch.FindStringSubmatch(e.Payload)
		p.RunID, p.Epoch = f[1], uint64(number(f[2]))
	case "+switch-master":
		f := ofSwitch.FindStringSubmatch(e.Payload)
		p.Master, p.Kind, p.Instance = f[1], "master", replication.Join(f[2], number(f[3]))
	default:
		if f := ofMaster.FindStringSubmatch(e.Payload); f != nil {
			p.Master, p.Kind, p.Instance, p.RunID = f[1], "master", replication.Join(f[2], number(f[3])), f[4]
			break
		}
		f := ofOther.FindStringSubmatch(e.Payload)
		p.Master, p.Kind, p.Instance = f[5], f[1], replication.Join(f[3], number(f[4]))
		if p.Kind == "sentinel" {
			p.RunID = f[2]
		}
	}
	return p
}

// checkFields checks that the fields of each published event agree with its payload, both for gosentinel and for the
// model of Redis Sentinel.
//
// Rule: O-9.
func checkFields(t *testing.T, w *sim.World) {
	next := w.OnEvent
	w.OnEvent = func(rec sim.Record) {
		require.Equal(t, parsed(t, rec.Event), rec.Event)
		next(rec)
	}
}
