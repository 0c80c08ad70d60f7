// Package testkit groups the test support packages. The program imports none of them.
//
//   - sim runs the core against simulated servers, disks and networks, and checks its invariants.
//   - scenario runs scripted simulations and compares them with transcripts.
//   - testbed starts real servers and Sentinels on loopback.
//   - fakeredis imitates a Redis server where a real one is missing or too costly.
//   - tidy checks the repository's own rules.
package testkit
