package tier

import (
	"fmt"
	"os"
	"slices"
	"testing"
)

// Variable is the environment variable that names the latest tier to run. The default is quick.
const Variable = "GOSENTINEL_TEST_TIER"

// Tier is a set of tests that run together. A later tier takes longer.
type Tier int

// The tiers, in the order in which they run.
const (
	QuickTier Tier = iota
	SlowTier
	GateTier
	NightlyTier
)

func names() []string { return []string{"quick", "slow", "gate", "nightly"} }

func (t Tier) String() string { return names()[t] }

// Parse returns the tier with a name.
func Parse(name string) (Tier, error) {
	index := slices.Index(names(), name)
	if index < 0 {
		return 0, fmt.Errorf("unknown test tier %q: use quick, slow, gate or nightly", name)
	}
	return Tier(index), nil
}

// Includes reports whether the tests of a tier are enabled. A test of an earlier tier uses it to
// choose more inputs, and then runs in both.
func Includes(t testing.TB, tier Tier) bool {
	t.Helper()
	name := os.Getenv(Variable)
	if name == "" {
		return tier == QuickTier
	}
	latest, err := Parse(name)
	if err != nil {
		t.Fatalf("%s: %v", Variable, err)
	}
	return tier <= latest
}

// Quick adds a test of the integration module to `make test`.
func Quick(testing.TB) {}

// Slow moves a test of the root module to `make test-rest`.
func Slow(t testing.TB) {
	t.Helper()
	skipUnless(t, SlowTier)
}

// Gate moves a test to `make gate`, because it is too long for CI or depends on other projects' programs.
func Gate(t testing.TB) {
	t.Helper()
	skipUnless(t, GateTier)
}

// Nightly moves a test to `make nightly`.
func Nightly(t testing.TB) {
	t.Helper()
	skipUnless(t, NightlyTier)
}

// OnRequest keeps a test out of all tiers, because it has its own make target or needs a flag.
func OnRequest(testing.TB) {}

// NotApplicable skips a test that has no meaning with this server, build or flags. Any other skip fails the gate.
func NotApplicable(t testing.TB, reason string) {
	t.Helper()
	t.Skip("not applicable: " + reason)
}

func skipUnless(t testing.TB, tier Tier) {
	t.Helper()
	if !Includes(t, tier) {
		t.Skipf("set %s=%s to run this test", Variable, tier)
	}
}
