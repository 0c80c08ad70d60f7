// Package cli is the command line of gosentinel: the cobra command tree, its
// help text, and the subcommands that query, check and operate a deployment.
//
// [Main] runs the program, and [Root] returns the tree from which packaging/manual
// generates the man pages. The root command starts the Sentinel daemon and leaves
// its arguments unparsed, because they follow Redis Sentinel's syntax.
//
// This package parses flags and formats output. The work is done elsewhere:
// the packages in ops carry out commands and return typed errors, survey queries
// Sentinels, daemon checks configuration files, proxyd runs the proxy, and trace
// replays recordings.
//
// Text that comes from a server or a file is untrusted and is escaped before it
// reaches the terminal.
package cli
