// Command redis-sentinel monitors Redis masters and fails them over. It accepts
// Redis Sentinel's command line, and the subcommands of package cli.
package main

import (
	"os"

	"gosentinel/internal/cli"
	"gosentinel/internal/daemon"
)

func main() {
	os.Exit(cli.Main(os.Args, daemon.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}))
}
