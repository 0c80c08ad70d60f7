package supervised

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/membership"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/refusal"
)

// Rule: M-2.
func TestRoleOfARegistrant(t *testing.T) {
	unassign := func(r *Registrant) {
		r.Info.MasterHost, r.Info.MasterPort = membership.PlaceholderHost, membership.PlaceholderPort
	}
	for name, tc := range map[string]struct {
		change func(*Registrant)
		role   membership.Role
		reason refusal.Reason
	}{
		"replica":        {func(*Registrant) {}, membership.Replica, nil},
		"member":         {func(r *Registrant) { r.IsMember, r.ShouldBeMember = true, true }, membership.Member, nil},
		"master":         {func(r *Registrant) { r.IsMaster, r.IsMember, r.Info.Role = true, true, replication.Master }, membership.Master, nil},
		"not reached":    {func(r *Registrant) { r.IsReached, r.Info.Loading = false, true }, membership.Pending, refusal.PendingUnreached},
		"loading":        {func(r *Registrant) { r.Info.Loading = true }, membership.Pending, refusal.PendingLoading},
		"unassigned":     {unassign, membership.Pending, refusal.PendingUnassigned},
		"down":           {func(r *Registrant) { r.IsDown = true }, membership.Pending, refusal.PendingDown},
		"demoted master": {func(r *Registrant) { r.IsMaster = true }, membership.Pending, refusal.PendingDown},
		"link down":      {func(r *Registrant) { r.Info.LinkUp = false }, membership.Pending, refusal.PendingOutOfSync},
		"other history":  {func(r *Registrant) { r.Info.ReplID = "other" }, membership.Pending, refusal.PendingOutOfSync},
		"not admitted":   {func(r *Registrant) { r.ShouldBeMember = true }, membership.Pending, refusal.PendingNotMember},
	} {
		r := Registrant{IsReached: true, MasterReplID: "id", Info: &replication.Info{Role: replication.Replica, LinkUp: true, ReplID: "id"}}
		tc.change(&r)
		role, reason := r.Role()
		require.Equal(t, tc.role, role, name)
		require.Equal(t, tc.reason, reason, name)
	}
}
