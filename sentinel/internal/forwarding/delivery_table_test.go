package forwarding

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// Rule: B-443.
func TestPeersThatDefeatACommand(t *testing.T) {
	for _, tc := range []struct {
		kind                  Kind
		lacking, voters, need int
		want                  bool
	}{
		{MaintenanceOn, 1, 3, 2, false},
		{MaintenanceOn, 2, 3, 2, true},
		{MaintenanceOff, 1, 3, 2, false},
		{MaintenanceOff, 2, 3, 2, true},
		// Half of an even group can prevent an election, but cannot win one.
		{MaintenanceOn, 2, 4, 3, false},
		{MaintenanceOff, 2, 4, 3, true},
		{ForgetReplica, 2, 3, 2, false},
		{Ack, 2, 3, 2, false},
	} {
		c := Command{Kind: tc.kind}
		assert.Equal(t, tc.want, c.IsDefeated(tc.lacking, tc.voters, tc.need), "%+v", tc)
	}
}

// Rule: B-440.
func TestOnlyOffIsNotMissingAtARedisSentinel(t *testing.T) {
	for _, tc := range []struct {
		kind  Kind
		state State
		want  bool
	}{
		{MaintenanceOn, Acknowledged, false},
		{MaintenanceOn, Awaited, true},
		{MaintenanceOn, Unsupported, true},
		{MaintenanceOff, Unsupported, false},
		{MaintenanceOff, Unreachable, true},
		{MaintenanceOff, Failed, true},
		{ForgetSentinel, Unsupported, true},
	} {
		d := Delivery{Command: Command{Kind: tc.kind}}
		assert.Equal(t, tc.want, d.IsMissing(tc.state), "%+v", tc)
	}
}
