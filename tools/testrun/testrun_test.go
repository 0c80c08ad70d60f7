package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/tier"
)

func TestDeclaredTiers(t *testing.T) {
	const source = `package a
func TestMain(m *testing.M) {}
func TestPlain(t *testing.T) {}
func FuzzPlain(f *testing.F) {}
func Example() {}
func (s suite) TestMethod() {}
func BenchmarkPlain(b *testing.B) {}
func TestQuick(t *testing.T) { tier.Quick(t); tier.NotApplicable(t, "a reason") }
func TestNightly(t *testing.T) { tier.Nightly(t); t.Parallel() }
func TestOnRequest(t *testing.T) { tier.OnRequest(t) }
func TestScaled(t *testing.T) { t.Run("a", func(t *testing.T) { _ = tier.Includes(t, tier.NightlyTier) }) }
`
	tests, err := declaredTiers("a_test.go", source, tier.SlowTier)
	require.NoError(t, err)
	slow := []tier.Tier{tier.SlowTier}
	require.Equal(t, map[string][]tier.Tier{
		"TestPlain": slow, "FuzzPlain": slow, "Example": slow, "TestQuick": {tier.QuickTier}, "TestNightly": {tier.NightlyTier},
		"TestOnRequest": nil, "TestScaled": {tier.SlowTier, tier.NightlyTier},
	}, tests)
}

func TestMisplacedDeclarationIsAnError(t *testing.T) {
	for _, function := range []string{
		`func helper(t *testing.T) { tier.Slow(t) }`,
		`func helper(t *testing.T) bool { return tier.Includes(t, tier.SlowTier) }`,
		`func TestA(t *testing.T) { t.Run("a", func(t *testing.T) { tier.Slow(t) }) }`,
		`func TestA(t *testing.T) { t.Parallel(); tier.Slow(t) }`,
		`func TestA(t *testing.T) { _ = tier.Includes(t, variable) }`,
	} {
		_, err := declaredTiers("a_test.go", "package a\n"+function, tier.QuickTier)
		require.ErrorContains(t, err, "a_test.go:2:", function)
	}
}

// inModule changes to a new module with the root module's name, package tier and these test files.
func inModule(t *testing.T, tests map[string]string) {
	source, err := os.ReadFile("../../internal/testkit/tier/tier.go")
	require.NoError(t, err)
	files := map[string]string{"go.mod": "module gosentinel\ngo 1.27\n", "internal/testkit/tier/tier.go": string(source)}
	for dir, text := range tests {
		files[dir+"/a_test.go"] = "package a\nimport (\"testing\"; \"gosentinel/internal/testkit/tier\")\nvar _ tier.Tier\n" + text
	}
	t.Chdir(t.TempDir())
	for name, text := range files {
		require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o755))
		require.NoError(t, os.WriteFile(name, []byte(text), 0o644))
	}
	t.Setenv(tier.Variable, "")
	t.Setenv("GOSENTINEL_TEST_STRICT", "")
	t.Setenv("GOSENTINEL_TEST_FAILURES", "failures")
	t.Setenv("GOSENTINEL_TEST_RESULTS", "results")
}

func runTests(args ...string) (string, error) {
	var out strings.Builder
	err := run(append([]string{"-flags", "-vet=off -count=1"}, args...), &out)
	return out.String(), err
}

func TestEachTestRunsInItsTier(t *testing.T) {
	inModule(t, map[string]string{"a": `
func TestQuick(t *testing.T) {}
func TestSlow(t *testing.T) { tier.Slow(t) }
func TestGate(t *testing.T) { tier.Gate(t) }
func TestNightly(t *testing.T) { tier.Nightly(t) }
func TestScaled(t *testing.T) { if tier.Includes(t, tier.SlowTier) { t.Run("more", func(*testing.T) {}) } }`})
	t.Setenv("GOSENTINEL_TEST_STRICT", "all")
	for tiers, want := range map[string][]string{
		"quick":        {"TestQuick", "TestScaled"},
		"slow":         {"TestSlow", "TestScaled/more", "TestScaled"},
		"gate":         {"TestGate"},
		"slow,nightly": {"TestSlow", "TestNightly", "TestScaled/more", "TestScaled"},
	} {
		out, err := runTests("-tiers", tiers, "./...")
		require.NoError(t, err, out)
		require.Regexp(t, `^ok  \tgosentinel/a\t.*\n[123] passed, 0 failed, 0 skipped\n$`, out)
		results, err := os.ReadFile("results")
		require.NoError(t, err)
		require.Equal(t, want, captures(`(?m)^pass \S+ (\S+) `, string(results)), tiers)
		require.NoError(t, os.Remove("results"))
	}

	_, err := runTests("-tiers", "quick", "./internal/...")
	require.ErrorContains(t, err, "no test in the tiers [quick]")
	_, err = runTests("-tiers", "quik", "./...")
	require.ErrorContains(t, err, `unknown test tier "quik"`)
}

func captures(pattern, text string) (all []string) {
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		all = append(all, match[1])
	}
	return all
}

func TestPrintedCommandsRepeatTheFailures(t *testing.T) {
	inModule(t, map[string]string{
		"fails": `func TestA(t *testing.T) {
			tier.Slow(t)
			t.Run("good", func(t *testing.T) { t.Log("output of a good test") })
			t.Run("it's (bad)", func(t *testing.T) { t.Log("context"); t.Fatal("wrong result") })
		}`,
		"hangs":  `func TestB(t *testing.T) { tier.Slow(t); t.Run("forever", func(*testing.T) { select {} }) }`,
		"broken": `func TestC(t *testing.T) { tier.Slow(t); missing() }`,
	})
	out, err := runTests("-flags", "-timeout=2s", "-tiers", "slow", "./...")
	require.ErrorIs(t, err, errTestsFailed)
	require.Contains(t, out, "context")
	require.Contains(t, out, "undefined: missing")
	require.NotContains(t, out, "output of a good test")

	failures, err := os.ReadFile("failures")
	require.NoError(t, err)
	require.True(t, strings.HasSuffix(out, "0 passed, 3 failed, 0 skipped\n"+string(failures)), out)
	require.Contains(t, string(failures), ": wrong result\n")
	symptoms := map[string]string{
		"gosentinel/fails TestA/it's_(bad)": "wrong result", "gosentinel/hangs TestB/forever": "test timed out", "gosentinel/broken": "undefined: missing",
	}
	t.Setenv(tier.Variable, "")
	commands := captures(`(?m)^    repeat: (.*)`, string(failures))
	for i, name := range captures(`(?m)^FAILED (.*)`, string(failures)) {
		require.Contains(t, symptoms, name)
		repeated, err := exec.Command("sh", "-c", commands[i]+" -v").CombinedOutput()
		require.Error(t, err, commands[i])
		require.Contains(t, string(repeated), symptoms[name])
		require.NotContains(t, string(repeated), "output of a good test")
	}
}

func TestStrictRunFailsForSkippedTests(t *testing.T) {
	inModule(t, map[string]string{
		"lacks": `func TestA(t *testing.T) { t.Run("sub", func(t *testing.T) { t.Skip("skipped for want of redis-server") }) }`,
		"skips": `func TestB(t *testing.T) { t.Skip("never runs") }`,
		"other": `func TestD(t *testing.T) { t.Skip("not applicable: another server") }`,
		"fine":  `func TestC(t *testing.T) { t.Run("sub", func(t *testing.T) { t.Skip("not applicable: another server") }); t.Run("other", func(*testing.T) {}) }`,
	})
	out, err := runTests("-tiers", "quick", "./...")
	require.NoError(t, err)
	require.Contains(t, out, "skipped for want of redis-server")
	require.Contains(t, out, "2 passed, 0 failed, 2 skipped\n")

	t.Setenv("GOSENTINEL_TEST_STRICT", "all")
	out, err = runTests("-tiers", "quick", "./...")
	require.ErrorIs(t, err, errTestsFailed)
	require.ElementsMatch(t, []string{"gosentinel/lacks TestA/sub", "gosentinel/skips TestB", "gosentinel/other TestD"}, captures(`(?m)^FAILED (.*)`, out))

	t.Setenv("GOSENTINEL_TEST_STRICT", "applicable")
	out, err = runTests("-tiers", "quick", "./...")
	require.ErrorIs(t, err, errTestsFailed)
	require.ElementsMatch(t, []string{"gosentinel/lacks TestA/sub", "gosentinel/skips TestB"}, captures(`(?m)^FAILED (.*)`, out))
}

func TestRunWithoutATestFails(t *testing.T) {
	inModule(t, map[string]string{"a": `
func TestRuns(t *testing.T) {}
func TestSkips(t *testing.T) { t.Skip("needs a flag") }
func TestSubtestsSkip(t *testing.T) { t.Run("sub", func(t *testing.T) { t.Skip("does not apply") }) }`})
	for pattern, want := range map[string]error{"TestRuns": nil, "TestRenamed": errNoTestRan, "TestSkips": errNoTestRan, "TestSubtestsSkip": errNoTestRan} {
		_, err := runTests("-flags", "-run="+pattern, "./a")
		require.ErrorIs(t, err, want, pattern)
	}
}
