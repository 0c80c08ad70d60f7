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
		want   Currency
	}{
		"lost its link with the master":   {func(*Replica) {}, Current},
		"rounded the age of its link up":  {func(r *Replica) { r.Info.LinkDown += time.Second }, Current},
		"still has its link":              {func(r *Replica) { r.Info.LinkUp, r.MasterServedAt = true, 0 }, Current},
		"lost its link earlier":           {func(r *Replica) { r.Info.LinkDown += 2 * time.Second }, Outdated},
		"lags by seconds":                 {func(r *Replica) { r.Info.LinkUp, r.Lags = true, true }, Outdated},
		"lacks the last offset":           {func(r *Replica) { r.Info.LinkUp, r.Info.Offset = true, 99 }, Unknown},
		"has restarted":                   {func(r *Replica) { r.Info.LinkDown = -time.Second }, Unknown},
		"is loading":                      {func(r *Replica) { r.Info.Loading = true }, Unknown},
		"is a master":                     {func(r *Replica) { r.Info.Role = replication.Master }, Unknown},
		"has a master that never replied": {func(r *Replica) { r.MasterServedAt = 0 }, Unknown},
	} {
		info := replication.Info{Role: replication.Replica, Offset: 100, LinkDown: 3 * time.Second}
		r := Replica{Info: &info, InfoAt: time.Hour + 3*time.Second, MasterOffset: 100, MasterServedAt: time.Hour}
		tc.change(&r)
		require.Equal(t, tc.want, r.Currency(), name)
	}
}
