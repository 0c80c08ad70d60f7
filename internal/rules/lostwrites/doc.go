// Package lostwrites decides whether a change of the master process may have lost writes, and stores the result.
//
// A Sentinel cannot see which writes were acknowledged, so no result claims a certain loss.
package lostwrites
