package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"gosentinel/internal/testkit/tier"
)

// event is a line of `go test -json`.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64
}

// failure is a test or a package that has failed.
type failure struct {
	testID
	reason string
}

// results collects the events of one `go test`.
type results struct {
	out     io.Writer
	record  io.Writer // gets a line for each finished test
	verbose bool

	output   map[testID]string // of the tests that have not ended
	ended    map[testID]string // pass, fail or skip
	failures []failure
	// skipped are the tests that should have run, such as those that lack a program or a privilege.
	skipped []failure
}

var (
	progressLine = regexp.MustCompile(`^=== (RUN|PAUSE|CONT|NAME)`)
	// intendedSkip matches the messages with which package tier skips a test.
	intendedSkip = regexp.MustCompile(`: (not applicable: |set ` + tier.Variable + `=)`)
)

func newResults(out, record io.Writer, verbose bool) *results {
	return &results{out: out, record: record, verbose: verbose, output: map[testID]string{}, ended: map[testID]string{}}
}

func (r *results) read(events io.Reader) {
	for lines := bufio.NewReader(events); ; {
		line, err := lines.ReadBytes('\n')
		var e event
		if json.Unmarshal(line, &e) != nil {
			e = event{Action: "build-output", Output: string(line)}
		}
		r.add(e)
		if err != nil {
			return
		}
	}
}

func (r *results) add(e event) {
	id := testID{e.Package, e.Test}
	switch e.Action {
	case "build-output":
		fmt.Fprint(r.out, e.Output)
	case "run":
		r.output[id] = ""
	case "output":
		if r.verbose {
			fmt.Fprint(r.out, e.Output)
		}
		if !progressLine.MatchString(e.Output) {
			r.output[id] += e.Output
		}
	case "pass", "fail", "skip":
		r.ended[id] = e.Action
		if e.Test == "" {
			r.endPackage(e)
		} else {
			r.endTest(e)
		}
		delete(r.output, id)
	}
}

func (r *results) endTest(e event) {
	id := testID{e.Package, e.Test}
	fmt.Fprintf(r.record, "%s %s %s %.2f\n", e.Action, e.Package, e.Test, e.Elapsed)
	if e.Action == "fail" {
		r.fail(id, failureMessage(r.output[id]))
		return
	}
	if e.Action == "skip" && !intendedSkip.MatchString(r.output[id]) {
		message := failureMessage(r.output[id])
		r.skipped = append(r.skipped, failure{id, "skipped: " + message})
		fmt.Fprintf(r.out, "skip\t%s %s: %s\n", e.Package, e.Test, message)
	}
}

func (r *results) endPackage(e event) {
	id := testID{pkg: e.Package}
	if e.Action != "fail" {
		lines := strings.Split(strings.TrimSpace(r.output[id]), "\n")
		if e.Action == "pass" && !r.verbose {
			fmt.Fprintln(r.out, lines[len(lines)-1])
		}
		return
	}
	// A timeout or a crash ends the package without ending the tests in progress. Sorting in
	// reverse puts subtests before their parents, as when they end.
	var unfinished []string
	for test := range r.output {
		if test.pkg == e.Package && test.name != "" && r.ended[test] == "" {
			unfinished = append(unfinished, test.name)
		}
	}
	slices.Sort(unfinished)
	for _, name := range slices.Backward(unfinished) {
		r.fail(testID{e.Package, name}, "the test did not finish")
	}
	r.fail(id, "the package did not build, or failed outside its tests")
}

// fail prints the output of a test or a package. It records a failure unless one of its tests or
// subtests has failed, because that names the cause more exactly.
func (r *results) fail(id testID, reason string) {
	if !r.verbose {
		fmt.Fprint(r.out, r.output[id])
	}
	isExplained := slices.ContainsFunc(r.failures, func(f failure) bool {
		return f.pkg == id.pkg && (id.name == "" || strings.HasPrefix(f.name, id.name+"/"))
	})
	if !isExplained {
		r.failures = append(r.failures, failure{id, reason})
	}
}

// requireRun fails each of the tests that has not run, and each test that was skipped unintentionally.
func (r *results) requireRun(tests []testID) {
	r.failures = append(r.failures, r.skipped...)
	for _, id := range tests {
		isReported := slices.ContainsFunc(r.failures, func(f failure) bool { return f.pkg == id.pkg })
		if r.ended[id] != "pass" && !isReported {
			r.failures = append(r.failures, failure{id, "the test belongs to this tier, but did not run"})
		}
	}
}

// hasRunATest reports whether a test without subtests has passed. A parent also passes if all its subtests are skipped.
func (r *results) hasRunATest() bool {
	parents := map[testID]bool{}
	for id := range r.ended {
		for k, c := range id.name {
			if c == '/' {
				parents[testID{id.pkg, id.name[:k]}] = true
			}
		}
	}
	for id, action := range r.ended {
		if action == "pass" && id.name != "" && !parents[id] {
			return true
		}
	}
	return false
}

// totals counts top-level tests. selected leaves out those of other tiers; nil means all.
func (r *results) totals(selected []testID) string {
	count := map[string]int{}
	for id, action := range r.ended {
		isTopLevel := id.name != "" && !strings.Contains(id.name, "/")
		if isTopLevel && (selected == nil || slices.Contains(selected, id)) {
			count[action]++
		}
	}
	return fmt.Sprintf("%d passed, %d failed, %d skipped", count["pass"], len(r.failures), count["skip"])
}

var (
	testifyError = regexp.MustCompile(`(?m)^\s+Error: +\t(.*)(?:\n\s+\t +\t(.*))?`)
	logMessage   = regexp.MustCompile(`(?m)^(?:\s+\w+\.go:\d+|panic): \S.*`)
)

// failureMessage returns one line that indicates why a test failed: its first failed assertion, or
// else its last message.
func failureMessage(output string) string {
	const maxLength = 200 // two lines of a terminal
	message := ""
	if match := testifyError.FindStringSubmatch(output); match != nil {
		message = match[1] + " " + match[2]
	} else if all := logMessage.FindAllString(output, -1); all != nil {
		message = all[len(all)-1]
	}
	message = strings.TrimSpace(message)
	return message[:min(len(message), maxLength)]
}
