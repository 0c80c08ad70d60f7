package manual

import (
	"flag"
	"os"
	"testing"
	"time"

	"gosentinel/integration/fixture"
)

// patience bounds every wait. Only a failing test uses it up.
const patience = 90 * time.Second

func TestMain(m *testing.M) {
	flag.Parse()
	os.Exit(fixture.Main(m))
}
