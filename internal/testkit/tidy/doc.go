// Package tidy checks the repository's own rules. Load parses the source tree,
// each check is a method of Tree that returns findings, and TestRepository runs
// them all:
//
//   - Imports: no package imports in a direction that imports.go forbids.
//   - Purity: deterministic packages use no goroutines, channels, clocks, mutable
//     package variables or map iteration.
//   - FieldWriters: each field of the core's main structs is written by one family of files.
//   - Rules: every cited rule is defined exactly once in docs/spec, and every
//     defined rule is cited by a test or listed as untested.
//   - Links and Named: the files, headings and Go names that pages mention exist.
//   - Decisions: ADRs have the standard sections, and ADR 0001 lists every module.
//   - Lengths, Testdata and Unfinished: no oversized files or functions,
//     unused test data or markers of unfinished work.
//
// Another test checks that the specification lists every event.
// Formatting is checked by make lint.
//
// Rule: S2.1, S2.4, S2.9.
package tidy
