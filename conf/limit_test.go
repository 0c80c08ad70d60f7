package conf

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// countingHost counts the bytes that a load reads.
type countingHost struct {
	*memHost
	read int
}

func (h *countingHost) ReadFile(name string) ([]byte, error) {
	data, err := h.memHost.ReadFile(name)
	h.read += len(data)
	return data, err
}

// Rule: C-129.
func TestLimitCoversAllIncludedFiles(t *testing.T) {
	large := "#" + strings.Repeat("x", MaxSize/8) + "\n"
	glob := map[string]string{mainFile: "include /d/*\n"}
	for i := range 50 {
		glob[fmt.Sprint("/d/", i)] = large
	}
	for name, files := range map[string]map[string]string{
		"glob":     glob,
		"repeated": {mainFile: strings.Repeat("include /a\n", 50), "/a": large},
		"cycle":    {mainFile: "include /a\n", "/a": large + "include /a\n"},
	} {
		host := &countingHost{memHost: newMemHost(files)}
		r := Check(host, Checks{}, Input{File: mainFile})
		require.True(t, r.Failed(), name)
		require.Contains(t, r.Problems[0].Message, "larger than the limit of 64 MiB", name)
		require.Less(t, host.read, MaxSize+len(large), name)
	}

	blank := strings.Repeat("\n", MaxLines+1)
	for _, main := range []string{blank, "include /a\n", "sentinel state-config-file /a\n"} {
		_, err := Load(newMemHost(map[string]string{mainFile: main, "/a": blank}), Checks{}, Input{File: mainFile})
		require.ErrorContains(t, err, "longer than the limit of 1000000 lines")
	}
	require.NoError(t, CheckSize([]byte(blank[1:])))
}
