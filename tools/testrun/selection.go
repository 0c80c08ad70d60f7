package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"gosentinel/internal/testkit/tier"
)

// rootModule has quick tests by default. Those of the other modules start processes or builds.
const rootModule = "gosentinel"

// selection is what one `go test` runs.
type selection struct {
	packages []string
	tests    []testID
	// pattern is the value of -run. It is empty if the other tests skip themselves.
	pattern string
}

// testID names a test, or with an empty name its package.
type testID struct{ pkg, name string }

type listedPackage struct {
	ImportPath, Dir           string
	TestGoFiles, XTestGoFiles []string
	Module                    struct{ Path string }
}

func listPackages(module string, patterns []string) (packages []listedPackage, err error) {
	list := exec.Command("go", append([]string{"list", "-C", module, "-json=ImportPath,Dir,TestGoFiles,XTestGoFiles,Module"}, patterns...)...)
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("list the packages of %s: %w", module, err)
	}
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		var p listedPackage
		if err := decoder.Decode(&p); err != nil {
			return nil, fmt.Errorf("read the output of go list: %w", err)
		}
		packages = append(packages, p)
	}
	return packages, nil
}

// selectTests keeps the order of the packages, in which `go test` starts them.
func selectTests(packages []listedPackage, wanted []tier.Tier) (s selection, err error) {
	var names []string
	needsPattern := false
	for _, p := range packages {
		fallback := tier.SlowTier
		if p.Module.Path == rootModule {
			fallback = tier.QuickTier
		}
		before := len(names)
		for _, file := range slices.Concat(p.TestGoFiles, p.XTestGoFiles) {
			tests, err := declaredTiers(filepath.Join(p.Dir, file), nil, fallback)
			if err != nil {
				return s, err
			}
			for name, tiers := range tests {
				if slices.ContainsFunc(tiers, func(t tier.Tier) bool { return slices.Contains(wanted, t) }) {
					names, s.tests = append(names, name), append(s.tests, testID{p.ImportPath, name})
				}
			}
		}
		if len(names) > before {
			s.packages = append(s.packages, p.ImportPath)
		}
		// The pattern is part of the key of Go's test cache. With one, a new test would make all packages run again.
		isPlainRun := fallback == tier.QuickTier && slices.Equal(wanted, []tier.Tier{tier.QuickTier})
		needsPattern = needsPattern || !isPlainRun
	}
	if len(names) == 0 {
		return s, fmt.Errorf("these packages have no test in the tiers %v", wanted)
	}
	if needsPattern {
		slices.Sort(names)
		s.pattern = "^(" + strings.Join(slices.Compact(names), "|") + ")$"
	}
	return s, nil
}
