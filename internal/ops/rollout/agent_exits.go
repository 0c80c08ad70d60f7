package rollout

import (
	"cmp"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// exitWatch has the number of times that systemd had restarted each unit at one moment.
type exitWatch struct {
	since    time.Time
	restarts map[string]int
}

func (h *agent) units() []string { return append([]string{h.sentinelUnit()}, h.serverUnits()...) }

// restarts returns how often systemd has restarted each unit.
func (h *agent) restarts() map[string]int {
	texts, _ := h.property("NRestarts") // state reports a systemctl that fails
	counts := map[string]int{}
	for unit, text := range texts {
		counts[unit], _ = strconv.Atoi(text)
	}
	return counts
}

func (h *agent) watchExits(since time.Time) {
	h.watch = exitWatch{since: since, restarts: h.restarts()}
}

// exit describes a service that has exited since watchExits, or returns "".
//
// Rule: M-65.
func (h *agent) exit() string {
	restarts := h.restarts()
	for _, unit := range h.units() {
		if restarts[unit] > h.watch.restarts[unit] {
			return fmt.Sprintf("%s has exited: %s", unit, cmp.Or(h.journal(unit, h.watch.since), "read journalctl -u "+unit))
		}
	}
	return ""
}

// journal returns the line that explains a unit's exit, or "".
func (h *agent) journal(unit string, since time.Time) string {
	return exitCause(unit, h.readJournal(unit, since))
}

func (h *agent) readJournal(unit string, since time.Time) string {
	// A crash report of the server has a few hundred lines.
	out, _ := h.output(exec.Command("journalctl", "--quiet", "--output=cat", "--lines=1000", "--unit="+unit, fmt.Sprintf("--since=@%d", since.Unix())))
	return string(out)
}

var (
	failureLine = regexp.MustCompile(`(?i)error|fatal|failed|cannot|can't|could not|denied`)
	// The supervisor logs these while any server starts, and Redis warns about kernel settings.
	routineLine = regexp.MustCompile(`is not ready|WARNING`)
)

// exitCause returns the last error before systemd's first report of an exit, or else that report.
func exitCause(unit, log string) string {
	const maxBytes = 600 // a cause with its repair
	lines := strings.Split(strings.TrimSpace(log), "\n")
	end := slices.IndexFunc(lines, func(line string) bool {
		return strings.HasPrefix(line, unit+": ") && strings.Contains(line, "process exited")
	})
	if end < 0 {
		end = len(lines) - 1
	}
	cause := lines[end]
	for _, line := range lines[:end+1] {
		if failureLine.MatchString(line) && !routineLine.MatchString(line) {
			cause = line
		}
	}
	return cause[:min(len(cause), maxBytes)]
}
