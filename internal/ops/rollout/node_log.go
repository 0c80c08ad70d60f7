package rollout

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

// This file shows the nodes' warnings after a timeout, because a node may only log why it drops bus connections.
//
// Rule: M-103.

const (
	// warningAge is added to the timeout, so that a repeated run also shows what a node has logged at its start.
	warningAge       = 10 * time.Minute
	warningsPerNode  = 3
	maxWarnings      = 10
	maxWarningLength = 400
)

var (
	// warningLine matches a line of a server's log whose level is "#".
	warningLine = regexp.MustCompile(`^\d+:[A-Z] [^#*]{20,32} # `)
	// routineWarning matches what healthy nodes log at that level. Redis 7.0 uses it for many notices.
	routineWarning = regexp.MustCompile(`(?i)overcommit|transparent huge|TCP backlog|oO0OoO0Oo|just started|configuration loaded|server initialized|` +
		`configEpoch set|IP address for this node|cluster state changed|cluster is currently down|changing databases number|` +
		`accepting a client connection|ready to exit`)
	digits = regexp.MustCompile(`\d+`)
)

// warningKind is equal for warnings that differ only in times, IPs and ports.
func warningKind(line string) string {
	_, message, _ := strings.Cut(line, " # ")
	return digits.ReplaceAllString(message, "")
}

func appendWarning(lines []string, line string) []string {
	kind := warningKind(line)
	if slices.ContainsFunc(lines, func(other string) bool { return warningKind(other) == kind }) {
		return lines
	}
	return append(lines, line)
}

// nodeWarnings returns the last warnings of each node of the host, newest first.
func (h *agent) nodeWarnings() (warnings []string) {
	for _, node := range h.current.Nodes() {
		log := h.readJournal(h.unitOf(node), time.Now().Add(-h.Timeout-warningAge))
		var lines []string
		for _, line := range slices.Backward(strings.Split(log, "\n")) {
			if len(lines) < warningsPerNode && warningLine.MatchString(line) && !routineWarning.MatchString(line) {
				lines = appendWarning(lines, fmt.Sprintf("%s on %s: %.*s", node.Shard, h.Host, maxWarningLength, strings.TrimSuffix(line, ".")))
			}
		}
		warnings = append(warnings, lines...)
	}
	return warnings
}

// loggedWarnings returns a sentence for an error, or "". It covers all nodes, because the one that
// refuses a connection need not be the one that the run waits for.
func (r *run) loggedWarnings() string {
	if r.dir.Shards == nil {
		return ""
	}
	var lines []string
	for _, m := range r.members {
		warnings, _ := m.NodeWarnings() // the timeout matters more
		for _, line := range warnings {
			lines = appendWarning(lines, line)
		}
	}
	if lines == nil {
		return ""
	}
	return "Recent warnings in the nodes' logs: " + strings.Join(lines[:min(len(lines), maxWarnings)], "; ")
}
