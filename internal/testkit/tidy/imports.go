package tidy

import (
	"slices"
	"strconv"
	"strings"
)

const module = "gosentinel/"

// pureFolders have only deterministic packages (S2.1).
var pureFolders = []string{"internal/base", "internal/wire", "internal/rules", "sentinel"}

// purePackages are the deterministic packages elsewhere. Their subpackages are not included.
var purePackages = []string{
	"conf", "quorum", "replication",
	"internal/ops/defaults", "internal/ops/doctor", "internal/ops/drain", "internal/ops/hostplan", "internal/ops/retention", "internal/ops/revision",
	"internal/proxy/catalog", "internal/proxy/commit", "internal/proxy/guard", "internal/proxy/isolation", "internal/proxy/slots", "internal/testkit/sim",
}

func isPure(dir string) bool {
	return within(dir, pureFolders...) || slices.Contains(purePackages, dir)
}

// folderImports has the other folders of internal that each may import. Each names only earlier ones, which rules out cycles.
var folderImports = map[string]string{
	"base":    "",
	"wire":    "base",
	"rules":   "base wire",
	"sys":     "base wire",
	"survey":  "base wire rules sys",
	"proxy":   "base wire rules sys",
	"data":    "base wire rules sys proxy",
	"daemon":  "base wire rules sys survey proxy",
	"serverd": "base wire rules sys survey data",
	"ops":     "base wire rules sys survey proxy data daemon serverd",
	"cli":     "base wire rules sys survey proxy data daemon serverd ops",
}

// folderOf returns the folder of internal that has dir, or "".
func folderOf(dir string) string {
	rest, isInternal := strings.CutPrefix(dir, "internal/")
	if !isInternal {
		return ""
	}
	folder, _, _ := strings.Cut(rest, "/")
	return folder
}

func keepsFolderOrder(dir, name string) bool {
	from, to := folderOf(dir), folderOf(strings.TrimPrefix(name, module))
	if from == "" || to == "" || from == to {
		return true
	}
	return slices.Contains(strings.Fields(folderImports[from]), to)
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
	isTransport := within(dir, "internal/daemon/link", "internal/daemon/listener", "internal/proxy")
	switch {
	case isProduct && within(name, module+"internal/testkit", "github.com/stretchr/testify", "github.com/redis/go-redis"):
		return "product code must not depend on test support"
	case isPure(dir) && !keepsPurity(name):
		return "a pure package must import only pure packages"
	case isTransport && (name == module+"sentinel" || name == module+"internal/daemon"):
		return "the links, the listener and the proxy must not import the core or the daemon"
	case isProduct && !keepsFolderOrder(dir, name):
		return "folderImports does not allow that direction"
	}
	return ""
}

// keepsPurity reports whether a pure package stays deterministic if it imports name.
func keepsPurity(name string) bool {
	dir, isLocal := strings.CutPrefix(name, module)
	if isLocal {
		return isPure(dir)
	}
	host, _, _ := strings.Cut(name, "/")
	if strings.Contains(host, ".") {
		return within(name, "github.com/tidwall/redcon", "golang.org/x/text") // for their encodings
	}
	return !slices.Contains(impure, name)
}

// within reports whether a path is one of the roots or below one.
func within(path string, roots ...string) bool {
	return slices.ContainsFunc(roots, func(root string) bool {
		return path == root || strings.HasPrefix(path, root+"/")
	})
}
