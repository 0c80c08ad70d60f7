package sentinel

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

// A decision that SDOWN itself reverses must not make a step loop forever.
//
// Rule: D-10.
func TestUnfitMasterIsNotClearedAtTheSameInstant(t *testing.T) {
	c := newRig(t, watched("mm", "10.0.0.1", 6379, 2)).c
	c.now.Mono += time.Minute
	m := c.byName["mm"]
	markResponding(c, &m.instance)
	m.role = replication.Master
	m.copies.unfit = true
	c.updateSDown(&m.instance)
	require.True(t, m.sdown)

	c.reviewCopies(m)
	require.True(t, m.sdown)

	c.now.Mono += time.Millisecond
	c.reviewCopies(m)
	require.False(t, m.sdown)
}
