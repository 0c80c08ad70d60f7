package rollout

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/hostplan"
)

// loggingHost has nodes that do not reply, and that all have the same log.
type loggingHost struct {
	nodeHost
	name, log string
}

func (h *loggingHost) State() (hostplan.State, error) { return hostplan.State{}, nil }

func (h *loggingHost) NodeWarnings() ([]string, error) {
	a := agent{current: h.files}
	a.Group, a.Host = "shop", h.name
	a.output = func(*exec.Cmd) ([]byte, error) { return []byte(h.log), nil }
	return a.nodeWarnings(), nil
}

// Rule: M-103.
func TestTimeoutShowsTheNodesWarnings(t *testing.T) {
	const (
		stamp   = "7:M 08 Jan 2027 15:10:49.123 "
		routine = stamp + "# WARNING Memory overcommit must be enabled!\n" + stamp + "* Ready to accept connections\nthe server is not ready: error\n" +
			stamp + "# Error accepting a client connection: error:0A000126:SSL routines::unexpected eof while reading\n"
		refusal = stamp + "# WARNING: dropped a bus connection from 10.0.0.1:4001; set cluster-bus-port-protected-mode no"
	)
	wait := func(lastLog, reason string) error {
		r := runningCluster(t)
		for k, m := range r.members {
			m.Host = &loggingHost{nodeHost{files: m.Files()}, m.name, []string{routine, routine, lastLog}[k]}
		}
		return r.awaitNodes(t.Context(), func(topology) (string, error) { return reason, nil })
	}
	refusals := strings.Replace(refusal, "4001", "4000", 1) + "\n" + refusal + "\n" + routine
	require.EqualError(t, wait(refusals, "joining"), "timed out after 0s: joining. Recent warnings in the nodes' logs: s2 on 10.0.0.3: "+refusal)
	require.EqualError(t, wait(routine, "joining"), "timed out after 0s: joining")
	require.NoError(t, wait(refusals, ""))

	var flood string
	for _, letter := range "abcdef" {
		flood += stamp + "# " + strings.Repeat(string(letter), 2*maxWarningLength) + "\n"
	}
	text := wait(flood, "joining").Error()
	require.Equal(t, warningsPerNode, strings.Count(text, " # "))
	require.Less(t, len(text), (warningsPerNode+1)*maxWarningLength)
}
