// Command apicheck prints the API baseline of a source tree. Its test compares
// the current tree with the baseline of every release, using apidiff.
//
// A baseline is Go source without comments or function bodies. Unlike apidiff's
// own export data, it is readable, holds no path, and loads with any later Go
// toolchain.
package main
