package main

import (
	"fmt"
	"os"
	"path"
	"regexp"
	"strings"

	"gosentinel/internal/testkit/tier"
)

// describeFailures lists each failure with the shell command that repeats it.
func (o options) describeFailures(failures []failure) string {
	var text strings.Builder
	for _, f := range failures {
		fmt.Fprintf(&text, "FAILED %s\n", strings.TrimSpace(f.pkg+" "+f.name))
		if f.reason != "" {
			fmt.Fprintf(&text, "    %s\n", f.reason)
		}
		fmt.Fprintf(&text, "    repeat: %s\n", o.repeatCommand(f.testID))
	}
	return text.String()
}

// repeatCommand leaves out the binary that make has built, so that the test builds the current source.
func (o options) repeatCommand(id testID) string {
	var words []string
	for _, variable := range []string{tier.Variable, "GOSENTINEL_TEST_SERVERS", "GOSENTINEL_TEST_DEFAULT", "CGO_ENABLED"} {
		if value := os.Getenv(variable); value != "" {
			words = append(words, variable+"="+quote(value))
		}
	}
	words = append(words, "go", "test")
	if o.module != "." {
		words = append(words, "-C", quote(o.module))
	}
	// With the Makefile's -trimpath, the command finds the compiled packages in the build cache.
	args := append([]string{"-trimpath", "-count=1"}, withoutSelection(o.goFlags)...)
	if id.name != "" {
		args = append(args, "-run", exactPattern(id.name))
	}
	args = append(args, "."+strings.TrimPrefix(id.pkg, path.Join(rootModule, o.module)))
	for _, arg := range append(args, o.testArgs...) {
		words = append(words, quote(arg))
	}
	return strings.Join(words, " ")
}

// withoutSelection removes the flags that choose and schedule tests. They must have the form -name=value.
func withoutSelection(flags []string) (kept []string) {
	for _, flag := range flags {
		switch name, _, _ := strings.Cut(flag, "="); name {
		case "-run", "-skip", "-count", "-p", "-parallel", "-vet":
		default:
			kept = append(kept, flag)
		}
	}
	return kept
}

// exactPattern returns the value of -run for one test or subtest.
func exactPattern(name string) string {
	levels := strings.Split(name, "/")
	for i, level := range levels {
		levels[i] = "^" + regexp.QuoteMeta(level) + "$"
	}
	return strings.Join(levels, "/")
}

var plainWord = regexp.MustCompile(`^[\w./:=,-]+$`)

func quote(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
