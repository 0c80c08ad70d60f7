package partition

import (
	"flag"
	"os"
	"testing"

	"gosentinel/integration/netns"
)

var all = flag.Bool("all", false, "run every schedule and print the table")

func TestMain(m *testing.M) { os.Exit(netns.Main(m)) }
