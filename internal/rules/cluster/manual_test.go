package cluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: CL-40.
func TestDecideManually(t *testing.T) {
	for _, tc := range []struct {
		hasMajority     bool
		automatic, want Decision
	}{
		{true, Decision{Act: TakeOver}, Decision{Act: Force, Because: "manual failover"}},
		{false, Decision{Act: Wait, Because: "a hold"}, Decision{Act: TakeOver, Because: "manual failover, overriding: a hold"}},
	} {
		require.Equal(t, tc.want, DecideManually(tc.hasMajority, tc.automatic))
	}
}

// Rule: CL-40.
func TestSwitchoverWait(t *testing.T) {
	for want, m := range map[time.Duration]Member{
		9 * time.Second: {ElectedAt: time.Hour, MasterAt: time.Hour},
		2 * time.Second: {ElectedAt: never, MasterAt: time.Hour},
	} {
		require.Equal(t, want, m.SwitchoverWait(2*time.Second, time.Hour))
	}
	require.Negative(t, unknownMember.SwitchoverWait(2*time.Second, time.Hour))
}
