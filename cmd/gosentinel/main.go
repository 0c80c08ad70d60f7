// Command gosentinel is the program under the name that the manual uses.
// cmd/redis-sentinel builds the same program under Redis Sentinel's name.
package main

import (
	"os"

	"gosentinel/internal/cli"
	"gosentinel/internal/daemon"
)

func main() {
	os.Exit(cli.Main(os.Args, daemon.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}))
}
