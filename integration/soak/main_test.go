package soak

import (
	"flag"
	"os"
	"testing"

	"gosentinel/integration/fixture"
)

var (
	minutes = flag.Float64("minutes", 0.5, "how long to go on; half of that at the proxies")
	crowds  = flag.Int("crowds", 3, "how often there is a client of each kind at the proxies")
	seed    = flag.Uint64("seed", 1, "of the choice of faults")
)

func TestMain(m *testing.M) {
	flag.Parse()
	// The daemons log their live heap at each collection, and a fixed percentage makes those frequent.
	os.Setenv("GODEBUG", "gctrace=1")
	os.Setenv("GOGC", "100")
	os.Exit(fixture.Main(m, "-race"))
}
