package daemon

import (
	"fmt"
	"hash/fnv"
	"io"
	"runtime/debug"
	"strconv"

	"gosentinel/conf"
	"gosentinel/internal/process"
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
func informed(args []string, stdout, stderr io.Writer) (status int, ok bool) {
	if len(args) == 0 {
		return 0, false
	}
	switch args[0] {
	case "-v", "--version":
		fmt.Fprintln(stdout, VersionLine())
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

// VersionLine is what --version prints.
//
// Rule: C-40, R-2.
func VersionLine() string {
	return fmt.Sprintf("Redis server v=%s sha=00000000:0 malloc=go bits=%d build=%s gosentinel=%s",
		conf.RedisVersion, strconv.IntSize, buildID(), Version)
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
