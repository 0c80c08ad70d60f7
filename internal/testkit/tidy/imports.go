package tidy

import (
	"slices"
	"strconv"
	"strings"
)

const module = "gosentinel/"

// purePackages are deterministic (S2.1). Their subpackages are not included.
var purePackages = []string{
	"cluster", "conf", "guard", "quorum", "replication", "sentinel",
	"internal/acl", "internal/bestcopy", "internal/command", "internal/doctor", "internal/drain", "internal/escape", "internal/health", "internal/promotion",
	"internal/hostplan", "internal/membership", "internal/ordered", "internal/plural", "internal/reply", "internal/resp", "internal/retention", "internal/revision", "internal/rng",
	"internal/syncrep", "internal/syntax", "internal/timeline",
	"internal/proxy/catalog", "internal/proxy/commit", "internal/proxy/isolation", "internal/proxy/slots", "internal/testkit/sim",
}

func isPure(dir string) bool {
	return slices.Contains(purePackages, dir)
}

// Imports reports imports in a forbidden direction. Test files may import anything.
func (t *Tree) Imports() (found []string) {
	for _, f := range t.Go {
		if f.IsTest() {
			continue
		}
		for _, spec := range f.Syntax.Imports {
			name, _ := strconv.Unquote(spec.Path.Value) // the parser has validated the literal
			reason := forbiddenImport(f.Package(), name)
			if reason != "" {
				found = append(found, t.at(spec, "%s may not import %s: %s", f.Package(), name, reason))
			}
		}
	}
	return found
}

// forbiddenImport returns why the package in dir must not import name, or "" if it may.
func forbiddenImport(dir, name string) string {
	isProduct := !within(dir, "internal/testkit", "integration", "tools", "packaging")
	isTransport := within(dir, "internal/link", "internal/listener", "internal/proxy")
	switch {
	case isProduct && within(name, module+"internal/testkit", "github.com/stretchr/testify"):
		return "product code must not depend on test support"
	case isPure(dir) && !keepsPurity(name):
		return "a pure package must import only pure packages"
	case isTransport && within(name, module+"sentinel", module+"internal/daemon"):
		return "the links, the listener and the proxy must not import the core or the daemon"
	}
	return ""
}

// keepsPurity reports whether a pure package stays deterministic if it imports name.
func keepsPurity(name string) bool {
	dir, isLocal := strings.CutPrefix(name, module)
	if isLocal {
		return isPure(dir) || dir == "internal/invariant"
	}
	host, _, _ := strings.Cut(name, "/")
	if strings.Contains(host, ".") {
		return name == "github.com/tidwall/redcon" // for its RESP encoding
	}
	return !slices.Contains(impure, name)
}

// within reports whether a path is one of the roots or below one.
func within(path string, roots ...string) bool {
	return slices.ContainsFunc(roots, func(root string) bool {
		return path == root || strings.HasPrefix(path, root+"/")
	})
}
