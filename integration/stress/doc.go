// Package stress runs our Sentinels where something around them is at its
// limit, and bounds what that may cost: subscribers that never read, instances
// that accept and never answer, a disk whose fsync takes long, clients that ask
// for long replies without end. Each test prints its figures.
//
// By default, the tests use small numbers and check no figure. `make stress` uses
// the full numbers and checks them.
package stress
