package daemon

import (
	"fmt"
	"hash/fnv"
	"io"
	"runtime/debug"
	"strconv"

	"gosentinel/conf"
	"gosentinel/internal/daemon/process"
)

// testMemoryUsage is the error of --test-memory without its number.
//
// Rule: C-42.
const testMemoryUsage = "Please specify the amount of memory to test in megabytes.\n" +
	"Example: ./redis-server --test-memory 4096\n\n"

// informed answers an information option, which must be the first argument; it
// reports false if args begins with none. args are without the program's name.
//
// Rule: C-40 to C-44.
func informed(program string, args []string, stdout, stderr io.Writer) (status int, ok bool) {
	if len(args) == 0 {
		return 0, false
	}
	switch args[0] {
	case "-v", "--version":
		fmt.Fprintln(stdout, versionLine(program))
		return 0, true
	case "--test-memory":
		megabytes, err := 0, error(nil)
		if len(args) == 2 {
			megabytes, err = strconv.Atoi(args[1])
		}
		if len(args) != 2 || err != nil || megabytes < 0 {
			fmt.Fprint(stderr, testMemoryUsage)
			return 1, true
		}
		return process.MemoryTest(megabytes, stdout, stderr), true
	case "--check-system":
		return process.CheckSystem(stdout), true
	}
	return 0, false
}

// versionLine is what --version prints when the program has this name.
//
// Rule: C-40, R-2.
func versionLine(program string) string {
	product, version := "Redis", conf.RedisVersion
	if runsAsValkey(program) {
		product, version = "Valkey", valkeyVersion
	}
	return fmt.Sprintf("%s server v=%s sha=00000000:0 malloc=go bits=%d build=%s gosentinel=%s",
		product, version, strconv.IntSize, buildID(), Version)
}

// buildID is a hex number that differs between builds of different sources.
func buildID() string {
	h := fnv.New64a()
	fmt.Fprintf(h, "gosentinel %s\n", Version)
	if info, ok := debug.ReadBuildInfo(); ok {
		fmt.Fprintf(h, "%s\n", info)
	}
	return strconv.FormatUint(h.Sum64(), 16)
}
