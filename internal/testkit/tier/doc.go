// Package tier lets a test declare when it runs.
//
//	Tier     Run by          Declared with
//	quick    make test       nothing in the root module; Quick in the other modules
//	slow     make test-rest  Slow in the root module; nothing in the other modules
//	gate     make gate       Gate
//	nightly  make nightly    Nightly
//
// A plain `go test` runs the tests that declare nothing, and those that call Quick. The others skip
// themselves unless Variable names their tier or a later one.
//
// The declaration is the first statement of a top-level test. Includes may be called anywhere in
// such a test, with a constant tier. tools/testrun finds the calls there, and so runs one tier
// without repeating the earlier ones. It rejects calls in other places.
//
// A test that chooses more inputs with Includes also runs in the tier that it names.
package tier
