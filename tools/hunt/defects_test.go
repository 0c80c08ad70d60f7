package main

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/tier"
)

var (
	mutants   = flag.String("mutants", "ci", "the mutants to run: ci (those marked ci), all, or a regular expression for their names")
	everySeed = flag.Bool("every-seed", false, "run every seed instead of stopping at the first that detects the mutant")
	seeds     = flag.Int("seeds", 400, "maximum number of simulation runs per mutant")
)

// edit is a change of one line, or a few, of the core.
type edit struct{ file, from, to string }

// defect is a mistake in the core, and who must find it: a checker in random
// worlds, or a pattern that a transcript then has and else has not.
type defect struct {
	name       string
	ci         bool   // in the default selection; must be detected by a test or a transcript
	rule       string // a pattern for the rules that it breaks
	mixed      bool   // an original takes part
	fresh      bool   // the worlds are hurt while the Sentinels find each other
	proxies    bool   // they write
	first      uint64 // the first seed, near one that shows it; 0 = 1
	test       string // where a random world shows it too seldom …
	in         string // … of this package; "" = that of the first edit
	transcript string
	shows      string // a pattern for the transcript, or for the output of the failed test
	edits      []edit
}

// selectMutants returns the mutants that a value of -mutants names. An empty selection is an error, so that a mistyped
// name cannot pass.
func selectMutants(selection string) ([]defect, error) {
	all := slices.Concat(defects, outageDefects, clusterDefects, syncDefects, bestCopyDefects)
	switch selection {
	case "all":
		return all, nil
	case "ci":
		return slices.DeleteFunc(all, func(d defect) bool { return !d.ci }), nil
	}
	name, err := regexp.Compile(selection)
	if err != nil {
		return nil, fmt.Errorf("-mutants: %w", err)
	}
	selected := slices.DeleteFunc(all, func(d defect) bool { return !name.MatchString(d.name) })
	if len(selected) == 0 {
		return nil, fmt.Errorf("-mutants: no mutant matches %q", selection)
	}
	return selected, nil
}

func TestMutantSelection(t *testing.T) {
	all, err := selectMutants("all")
	require.NoError(t, err)
	require.Len(t, all, len(defects)+len(outageDefects)+len(clusterDefects)+len(syncDefects)+len(bestCopyDefects))

	// Each mutant is a build of the core, and detection by random runs depends on the seeds.
	ci, err := selectMutants("ci")
	require.NoError(t, err)
	require.NotEmpty(t, ci)
	require.LessOrEqual(t, len(ci), len(all)/3)
	for _, d := range ci {
		require.True(t, d.test != "" || d.transcript != "", "%q is marked ci but needs random runs", d.name)
	}

	named, err := selectMutants("^no guard$")
	require.NoError(t, err)
	require.Len(t, named, 1)
	_, err = selectMutants("no such mutant")
	require.ErrorContains(t, err, "no mutant matches")
}

// Each edit can be made, whichever defects are looked for.
func TestEditsFit(t *testing.T) {
	for _, d := range slices.Concat(defects, outageDefects, clusterDefects, syncDefects, bestCopyDefects) {
		t.Run(d.name, func(t *testing.T) { overlay(t, d, t.TempDir()) })
	}
}

// The checkers find every defect that election.md lists, and some more. A core
// with the defect is built from changed copies of its files: nothing of this is
// in the core itself.
//
// Rule: I-1, I-2, I-3, I-4, I-5, I-6, I-7, I-8, I-9, I-10, I-11, I-12, I-13, I-14, I-15, I-16.
func TestDefectsAreFound(t *testing.T) {
	tier.OnRequest(t)
	selected, err := selectMutants(*mutants)
	require.NoError(t, err)
	for _, d := range selected {
		t.Run(d.name, func(t *testing.T) {
			t.Parallel()
			if d.test != "" {
				d.inTest(t)
				return
			}
			bin := build(t, d)
			if d.transcript != "" {
				d.inTranscript(t, bin)
				return
			}
			args := []string{"-rule", d.rule, "-seeds", fmt.Sprint(*seeds), "-first", fmt.Sprint(max(d.first, 1))}
			if d.mixed {
				args = append(args, "-mixed")
			}
			if d.fresh {
				args = append(args, "-fresh")
			}
			if d.proxies {
				args = append(args, "-proxies")
			}
			if !*everySeed {
				args = append(args, "-stop")
			}
			text := output(t, bin, args...)
			t.Log(strings.TrimSpace(text))
			require.NotRegexp(t, `^caught in 0 `, text)
		})
	}
}

func (d defect) inTranscript(t *testing.T, bin string) {
	path := filepath.Join("../../sentinel/testdata", d.transcript)
	good, err := os.ReadFile(path)
	require.NoError(t, err)
	require.NotRegexp(t, d.shows, string(good), "the sound core shows it too")
	text := output(t, bin, "-scenario", path)
	require.Regexp(t, d.shows, text)
	t.Logf("%s: %s", d.transcript, regexp.MustCompile(d.shows).FindString(text))
}

// inTest requires that the defect fails the test that is named for it.
func (d defect) inTest(t *testing.T) {
	if d.in == "" {
		d.in = filepath.Dir(d.edits[0].file)
	}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	dir := t.TempDir()
	args := []string{"test", "-C", filepath.Join("../..", d.in), "-vet=off", "-failfast", "-run", "^" + d.test + "$", "."}
	if strings.HasPrefix(d.in, "integration") {
		// These tests run the program, which an overlay of the test binary would not change.
		program := filepath.Join(dir, "redis-sentinel")
		output(t, "go", "build", "-C", "../..", "-overlay", overlay(t, d, dir), "-o", program, "./cmd/redis-sentinel")
		args = append(args, "-args", "-sentinel", program)
	} else {
		args = append(args, "-overlay", overlay(t, d, dir))
	}
	test := exec.CommandContext(ctx, "go", args...)
	test.Env = append(os.Environ(), tier.Variable+"="+tier.NightlyTier.String()) // the test may be in any tier
	text, err := test.CombinedOutput()
	require.Error(t, err)
	require.Contains(t, string(text), "--- FAIL: "+d.test)
	require.Regexp(t, d.shows, string(text), "the test failed for another reason")
}

// build makes this command with a core that has the defect.
func build(t *testing.T, d defect) string {
	dir := t.TempDir()
	bin := filepath.Join(dir, "hunt")
	output(t, "go", "build", "-overlay", overlay(t, d, dir), "-o", bin, ".")
	return bin
}

// overlay writes the changed copies of the core's files to dir, and the list
// that has the go command take them.
func overlay(t *testing.T, d defect, dir string) string {
	replace := map[string]string{}
	for k, e := range d.edits {
		path, err := filepath.Abs(filepath.Join("../..", e.file))
		require.NoError(t, err)
		from := path
		if replace[path] != "" {
			from = replace[path]
		}
		text, err := os.ReadFile(from)
		require.NoError(t, err)
		require.Equal(t, 1, strings.Count(string(text), e.from), "%s is not once in %s", e.from, e.file)
		changed := filepath.Join(dir, fmt.Sprint(k)+filepath.Base(path))
		require.NoError(t, os.WriteFile(changed, []byte(strings.Replace(string(text), e.from, e.to, 1)), 0o644))
		replace[path] = changed
	}
	text, err := json.Marshal(map[string]any{"Replace": replace})
	require.NoError(t, err)
	list := filepath.Join(dir, "overlay.json")
	require.NoError(t, os.WriteFile(list, text, 0o644))
	return list
}

// patience is how long a build, or the worlds of one defect, may take.
const patience = 5 * time.Minute

func output(t *testing.T, name string, args ...string) string {
	var out, errs bytes.Buffer
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Stdout, cmd.Stderr = &out, &errs
	require.NoError(t, cmd.Run(), "%s", &errs)
	return out.String()
}
