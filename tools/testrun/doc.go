// Command testrun runs the tests of some tiers, and ends with the command that repeats each failed test.
//
//	testrun [-tiers quick,slow] [-C MODULE] [-flags 'GO TEST FLAGS'] PACKAGE... [-args TEST FLAGS...]
//
// It reads each test's tier from the test's source; see internal/testkit/tier. Without -tiers, it
// runs whatever `go test` selects. It fails if no test runs. Run it from the root of the repository.
//
// These environment variables apply:
//
//	GOSENTINEL_TEST_STRICT    applicable: a skip fails the run, except for tier.NotApplicable; all: only a subtest may use that
//	GOSENTINEL_TEST_FAILURES  a file to which the list of failures is also appended
//	GOSENTINEL_TEST_RESULTS   a file to which the result, name and duration of each test are appended
package main
