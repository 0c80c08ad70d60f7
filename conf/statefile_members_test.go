package conf

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A Sentinel that has never seen its master saves no replicas. One that is listed later still counts as a member.
//
// Rule: D-12.
func TestListedServersOutlastAStateFileWithoutHistory(t *testing.T) {
	d := deploy(t, monitorM)
	d.save()
	d.edit(monitorM, "sentinel known-replica m 10.0.0.2 6379").load()
	require.Equal(t, []Endpoint{{"10.0.0.1", 6379}, {"10.0.0.2", 6379}}, d.State.Masters[0].Members)
}
