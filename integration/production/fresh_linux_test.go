package production

import (
	"testing"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/tier"
)

// Rule: M-20, M-100.
func TestDoctorFindsNothingInANewDeployment(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	t.Run("group", func(t *testing.T) { newGroup(t).requireNoFinding() })
	t.Run("cluster", func(t *testing.T) {
		t.Parallel()
		fixture.NeedsRedis(t)
		newShop(t, fixture.Programs).requireNoFinding()
	})
}

func (s *site) requireNoFinding() {
	for _, h := range s.hosts[:3] {
		h.run("gosentinel doctor --fail-on info")
	}
}
