package supervised

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

func TestJournalsKeepOneSummaryPerAddress(t *testing.T) {
	one := replication.Addr{Host: "10.0.0.1", IP: "10.0.0.1", Port: 1}
	other := replication.Addr{Host: "10.0.0.1", IP: "10.0.0.1", Port: 2}
	var all Journals
	all.Set(other, "other")
	for _, step := range []struct {
		summary string
		count   int
	}{{"first", 2}, {"second", 2}, {"", 1}} {
		all.Set(one, step.summary)
		require.Equal(t, step.summary, all.Of(one))
		require.Equal(t, "other", all.Of(other))
		require.Len(t, all, step.count)
	}
}
