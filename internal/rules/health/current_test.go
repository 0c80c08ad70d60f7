package health

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

// Rule: CL-47.
func TestReplicaIsCurrentOnlyWithEvidence(t *testing.T) {
	for name, tc := range map[string]struct {
		change func(*Replica)
		want   bool
	}{
		"lost its link with the master":   {func(*Replica) {}, true},
		"rounded the age of its link up":  {func(r *Replica) { r.Info.LinkDown += time.Second }, true},
		"still has its link":              {func(r *Replica) { r.Info.LinkUp, r.MasterServedAt = true, 0 }, true},
		"lost its link earlier":           {func(r *Replica) { r.Info.LinkDown += 2 * time.Second }, false},
		"lags":                            {func(r *Replica) { r.Info.LinkUp, r.Info.Offset = true, 99 }, false},
		"has restarted":                   {func(r *Replica) { r.Info.LinkDown = -time.Second }, false},
		"is loading":                      {func(r *Replica) { r.Info.Loading = true }, false},
		"is a master":                     {func(r *Replica) { r.Info.Role = replication.Master }, false},
		"has a master that never replied": {func(r *Replica) { r.MasterServedAt = 0 }, false},
	} {
		info := replication.Info{Role: replication.Replica, Offset: 100, LinkDown: 3 * time.Second}
		r := Replica{Info: &info, InfoAt: time.Hour + 3*time.Second, MasterOffset: 100, MasterServedAt: time.Hour}
		tc.change(&r)
		require.Equal(t, tc.want, r.IsCurrent(), name)
	}
}
