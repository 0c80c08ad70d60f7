package availability

import "gosentinel/integration/netns"

// BenchmarkFaults needs namespaces, which only Linux has.
func init() { runTests = netns.Main }
