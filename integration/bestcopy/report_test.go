package bestcopy

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"text/tabwriter"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// worseThanPeer reports whether gosentinel ends with fewer writes than the peer, or is down while
// the peer serves as many.
func (tr *trial) worseThanPeer() bool {
	bothMeasured := tr.peer != nil && tr.peer.err == nil && tr.gosentinel.err == nil
	if !bothMeasured {
		return false
	}
	fewerWrites := tr.gosentinel.writes < tr.peer.writes
	needlesslyDown := !tr.gosentinel.up && tr.peer.serves(tr.gosentinel.writes)
	return fewerWrites || needlesslyDown
}

// verdict returns why the trial fails, or nil.
func (tr *trial) verdict() error {
	writes, exemption := tr.required()
	result := tr.gosentinel
	switch {
	case result.err != nil:
		return result.err
	case !result.up:
		return fmt.Errorf("no master serves: %v", result.unsettled)
	case result.writes < writes:
		return fmt.Errorf("the master has %d writes instead of %d", result.writes, writes)
	case result.unsettled != nil:
		return fmt.Errorf("the group has not converged: %w", result.unsettled)
	case tr.peer != nil && tr.peer.err != nil:
		return fmt.Errorf("under the peer: %w", tr.peer.err)
	case exemption != "" && tr.worseThanPeer():
		return fmt.Errorf("the master has %d writes, and %d under the peer", result.writes, tr.peer.writes)
	}
	return nil
}

// report prints the results, fails the test for each failing trial and keeps its logs.
func report(t *testing.T, trials []*trial) {
	text := table(trials) + "\n" + summary(trials)
	t.Log("\n" + text)
	keep(t, "results.txt", text)
	for _, tr := range trials {
		err := tr.verdict()
		if err == nil {
			continue
		}
		t.Errorf("%s on %s: %v", tr.name(), tr.server.Release, err)
		if *logDir == "" {
			t.Log("\n" + tr.gosentinel.logs)
		}
		prefix := tr.server.Release.String() + "-" + strings.ReplaceAll(tr.name(), "/", "-")
		keep(t, prefix+".log", fmt.Sprintf("%v\n%s", err, tr.gosentinel.logs))
		if tr.peer != nil {
			keep(t, prefix+".peer.log", tr.peer.logs)
		}
	}
}

// keep writes a file to the directory of -logs, if there is one.
func keep(t *testing.T, name, text string) {
	if *logDir == "" {
		return
	}
	require.NoError(t, os.MkdirAll(*logDir, 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(*logDir, name), []byte(text), 0o644))
}

func table(trials []*trial) string {
	var text strings.Builder
	columns := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(columns, "scenario\tserver\tbest\tgosentinel\tpeer\tresult")
	for _, tr := range trials {
		peer := "-"
		if tr.peer != nil {
			peer = tr.peer.String()
		}
		result := "ok"
		if tr.verdict() != nil {
			result = "FAIL"
		}
		if tr.worseThanPeer() {
			result += ", worse than the peer"
		}
		_, exemption := tr.required()
		if exemption != "" {
			result += ", best copy " + exemption
		}
		fmt.Fprintf(columns, "%s\t%s\t%d\t%s\t%s\t%s\n", tr.name(), tr.server.Release, tr.best(), tr.gosentinel, peer, result)
	}
	columns.Flush()
	return text.String()
}

// summary returns one line for each set and server, and one for the total.
func summary(trials []*trial) string {
	var labels []string
	byLabel := map[string][]*trial{}
	for _, tr := range trials {
		label := fmt.Sprintf("%s on %s", tr.set, tr.server.Release)
		if byLabel[label] == nil {
			labels = append(labels, label)
		}
		byLabel[label] = append(byLabel[label], tr)
	}
	var text strings.Builder
	for _, label := range labels {
		text.WriteString(summaryLine(label, byLabel[label]))
	}
	text.WriteString(summaryLine("total", trials))
	return text.String()
}

func summaryLine(label string, trials []*trial) string {
	count := func(matches func(*trial) bool) int {
		n := 0
		for _, tr := range trials {
			if matches(tr) {
				n++
			}
		}
		return n
	}
	line := fmt.Sprintf("%s: %d scenarios; best copy serves: gosentinel %d", label, len(trials),
		count(func(tr *trial) bool { return tr.gosentinel.serves(tr.best()) }))
	if trials[0].peer != nil {
		line += fmt.Sprintf(", peer %d; worse than the peer: %d",
			count(func(tr *trial) bool { return tr.peer.serves(tr.best()) }), count((*trial).worseThanPeer))
	}
	return line + fmt.Sprintf("; exempt: %d; failed: %d\n",
		count(func(tr *trial) bool {
			_, exemption := tr.required()
			return exemption != ""
		}),
		count(func(tr *trial) bool { return tr.verdict() != nil }))
}

func TestVerdict(t *testing.T) {
	t.Parallel()
	up := func(writes int) *run { return &run{outcome: outcome{up: true, writes: writes}} }
	down := func(writes int) *run { return &run{outcome: outcome{writes: writes}} }
	unsettled := &run{outcome: outcome{up: true, writes: 700, unsettled: errors.New("a replica is detached")}}
	// The master's snapshot has 700 writes, and those of the replicas have 400 and 100.
	inTime := unequalScenario(3, rewrittenFirst, theMaster, newestLast, "")
	late := unequalScenario(3, rewrittenFirst, theMaster, newestLate, "")
	unknown := newScenario("sentinels", snapshots, rewrittenFirst, masterSlow)
	unknown.sentinels = allLoseFiles
	for _, c := range []struct {
		name             string
		scenario         scenario
		gosentinel, peer *run
		passes           bool
	}{
		{"the best copy serves", inTime, up(700), nil, true},
		{"an older copy serves, as under the peer", inTime, up(400), up(400), false},
		{"the best copy is kept but does not serve", inTime, down(700), nil, false},
		{"replication does not resume", inTime, unsettled, nil, false},
		{"the peer cannot be measured", inTime, up(700), &run{err: errors.New("no reply")}, false},
		{"late: the best reachable copy serves", late, up(400), up(100), true},
		{"late: a worse reachable copy serves", late, up(100), up(100), false},
		{"late: the peer keeps more", late, up(400), up(700), false},
		{"late: no master serves", late, down(700), down(700), false},
		{"unknown: the master's snapshot serves", unknown, up(100), up(100), true},
		{"unknown: the peer keeps more", unknown, up(100), up(allWrites), false},
	} {
		tr := trial{scenario: c.scenario, gosentinel: *c.gosentinel, peer: c.peer}
		assert.Equal(t, c.passes, tr.verdict() == nil, c.name)
	}
}
