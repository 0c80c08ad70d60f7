// Package cmdargs parses the arguments of SENTINEL subcommands. It checks their syntax and ranges.
// The core checks whatever depends on its state.
package cmdargs
