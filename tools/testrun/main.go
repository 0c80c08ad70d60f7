package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"

	"gosentinel/internal/testkit/tier"
)

type options struct {
	module   string
	tiers    []tier.Tier
	goFlags  []string
	packages []string
	testArgs []string // from -args on
}

var (
	errTestsFailed = errors.New("tests failed")
	errNoTestRan   = errors.New("no test ran: every selected test was skipped, or the selection matches none")
)

func main() {
	err := run(os.Args[1:], os.Stdout)
	if err == nil {
		return
	}
	if !errors.Is(err, errTestsFailed) {
		fmt.Fprintln(os.Stderr, "testrun:", err)
	}
	os.Exit(1)
}

func parseOptions(args []string) (o options, err error) {
	if index := slices.Index(args, "-args"); index >= 0 {
		args, o.testArgs = args[:index], args[index:]
	}
	flags := flag.NewFlagSet("testrun", flag.ContinueOnError)
	flags.StringVar(&o.module, "C", ".", "the directory of the module")
	flags.Func("tiers", "the tiers to run, separated by commas", func(list string) error {
		for name := range strings.SplitSeq(list, ",") {
			t, err := tier.Parse(name)
			if err != nil {
				return err
			}
			o.tiers = append(o.tiers, t)
		}
		return nil
	})
	flags.Func("flags", "flags for go test, each as -name or -name=value", func(list string) error {
		o.goFlags = append(o.goFlags, strings.Fields(list)...)
		return nil
	})
	err = flags.Parse(args)
	o.packages = flags.Args()
	return o, err
}

func run(args []string, out io.Writer) error {
	o, err := parseOptions(args)
	if err != nil {
		return err
	}
	selected, err := o.selection()
	if err != nil {
		return err
	}
	var record strings.Builder
	r := newResults(out, &record, slices.Contains(o.goFlags, "-v"))
	testErr := o.goTest(selected, r)
	switch os.Getenv("GOSENTINEL_TEST_STRICT") {
	case "all":
		r.requireRun(selected.tests)
	case "applicable":
		r.requireRun(nil)
	}
	failures := o.describeFailures(r.failures)
	fmt.Fprintf(out, "%s\n%s", r.totals(selected.tests), failures)
	if err := errors.Join(appendTo("GOSENTINEL_TEST_RESULTS", record.String()), appendTo("GOSENTINEL_TEST_FAILURES", failures)); err != nil {
		return err
	}
	if len(r.failures) > 0 {
		return errTestsFailed
	}
	if testErr != nil {
		return testErr
	}
	// `go test` succeeds if -run names a test that has been renamed, or if every test skips itself.
	if !r.hasRunATest() {
		return errNoTestRan
	}
	return nil
}

// selection also enables the selected tiers for the tests and for the commands that repeat them.
func (o options) selection() (selection, error) {
	if len(o.tiers) == 0 {
		return selection{packages: o.packages}, nil
	}
	if err := os.Setenv(tier.Variable, slices.Max(o.tiers).String()); err != nil {
		return selection{}, err
	}
	packages, err := listPackages(o.module, o.packages)
	if err != nil {
		return selection{}, err
	}
	return selectTests(packages, o.tiers)
}

func (o options) goTest(selected selection, r *results) error {
	args := append([]string{"test", "-C", o.module, "-json"}, o.goFlags...)
	if selected.pattern != "" {
		args = append(args, "-run", selected.pattern)
	}
	cmd := exec.Command("go", slices.Concat(args, selected.packages, o.testArgs)...)
	cmd.Stderr = os.Stderr
	events, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	r.read(events)
	if err := cmd.Wait(); err != nil {
		return fmt.Errorf("go test: %w", err)
	}
	return nil
}

// appendTo appends text to the file that an environment variable names, if it is set.
func appendTo(variable, text string) error {
	path := os.Getenv(variable)
	if path == "" {
		return nil
	}
	file, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = file.WriteString(text)
	return errors.Join(err, file.Close())
}
