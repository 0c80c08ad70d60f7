package tidy

import (
	"fmt"
	"go/ast"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
)

// sharedStructs are the structs of the core that hold the state of many subjects.
var sharedStructs = []string{"Core", "master", "instance", "replica", "peer"}

// coreImporter returns an importer of the core's dependencies in the repository at root.
// The go command inherits the build flags in the environment, so it reuses the build cache.
func coreImporter(root string) (types.Importer, error) {
	cmd := exec.Command("go", "list", "-C", root, "-export", "-deps", "-f", "{{.ImportPath}}={{.Export}}", "./sentinel")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("list the export data of the core's dependencies: %w", err)
	}
	exports := make(map[string]string)
	for line := range strings.Lines(string(out)) {
		pkg, file, _ := strings.Cut(strings.TrimSpace(line), "=")
		exports[pkg] = file
	}
	lookup := func(pkg string) (io.ReadCloser, error) { return os.Open(exports[pkg]) }
	return importer.ForCompiler(token.NewFileSet(), "gc", lookup), nil
}

// FieldWriters reports writes to a field of the core outside the subject that owns it.
// A subject is a family of files: link.go and link_ping.go are both of "link".
//
// It checks the shared structs, link, and the structs that they contain by value.
// A field belongs to the subject that declares its struct. A field of a shared
// struct itself, or of an imported struct or one within it, belongs to its main
// writer. Fields are identified by their declaration, so all values of a type
// have the same owners.
//
// A write is an assignment to a field or an element of it, a delete or clear, or
// taking the address of a field of a basic type, such as a duration. Replacing a
// whole struct of the core also writes those of its fields that are assigned
// separately somewhere. Local copies are exempt, and so is initialization: composite
// literals, and what a function named New or new… writes through its local variables.
// Writes in other packages, such as in the methods of an imported struct, are not seen.
func (t *Tree) FieldWriters(imports types.Importer) (found []string) {
	var files []*File
	for _, f := range t.Go {
		if f.Package() == "sentinel" && !f.IsTest() {
			files = append(files, f)
		}
	}
	info := t.resolve("sentinel", files, imports)
	checked, shared := checkedFields(files, info)
	writes := make(map[*types.Var][]ast.Expr)
	replacements := make(map[*types.Var][]ast.Expr)
	var fields []*types.Var // in the order of their first writes
	for _, x := range writtenIn(files, info) {
		if v := fieldWritten(x, info); checked[v] {
			if writes[v] == nil {
				fields = append(fields, v)
			}
			writes[v] = append(writes[v], x)
		}
		if _, isVariable := x.(*ast.Ident); !isVariable {
			for _, v := range fieldsOf(info.TypeOf(x)) {
				if !isImported(v) {
					replacements[v] = append(replacements[v], x)
				}
			}
		}
	}
	for _, v := range fields {
		owner := t.mainWriter(writes[v])
		if !shared[v] {
			owner = t.subject(v.Pos())
		}
		for _, x := range slices.Concat(writes[v], replacements[v]) {
			if t.subject(x.Pos()) != owner {
				found = append(found, t.at(x, "field %s may be written only in %s*.go", v.Name(), owner))
			}
		}
	}
	return found
}

// subject returns the name of the file at pos, up to the first underscore or dot.
func (t *Tree) subject(pos token.Pos) string {
	name := path.Base(t.Set.Position(pos).Filename)
	return name[:strings.IndexAny(name, "_.")]
}

// mainWriter returns the subject that has the most of the writes; of several, the first.
func (t *Tree) mainWriter(writes []ast.Expr) (owner string) {
	count := make(map[string]int)
	for _, x := range writes {
		subject := t.subject(x.Pos())
		if count[subject]++; count[subject] > count[owner] {
			owner = subject
		}
	}
	return owner
}

// checkedFields returns all fields that are checked, and those that belong to their main writer.
func checkedFields(files []*File, info *types.Info) (checked, shared map[*types.Var]bool) {
	checked, shared = make(map[*types.Var]bool), make(map[*types.Var]bool)
	var add func(typ types.Type, isShared bool)
	add = func(typ types.Type, isShared bool) {
		for _, v := range fieldsOf(typ) {
			checked[v], shared[v] = true, shared[v] || isShared || isImported(v)
			add(v.Type(), isImported(v))
		}
	}
	for _, f := range files {
		for n := range ast.Preorder(f.Syntax) {
			if s, ok := n.(*ast.TypeSpec); ok {
				if isShared := slices.Contains(sharedStructs, s.Name.Name); isShared || s.Name.Name == "link" {
					add(info.TypeOf(s.Type), isShared)
				}
			}
		}
	}
	return checked, shared
}

// isImported reports whether the field is declared outside the core.
func isImported(v *types.Var) bool { return v.Pkg().Path() != module+"sentinel" }

// fieldsOf returns nil unless typ is a struct.
func fieldsOf(typ types.Type) []*types.Var {
	if typ == nil {
		return nil
	}
	if s, ok := typ.Underlying().(*types.Struct); ok {
		return slices.Collect(s.Fields())
	}
	return nil
}

// writtenIn returns the expressions that the files write, except for initialization.
func writtenIn(files []*File, info *types.Info) (written []ast.Expr) {
	for _, f := range files {
		var fn *ast.FuncDecl
		for n := range ast.Preorder(f.Syntax) {
			if d, ok := n.(*ast.FuncDecl); ok {
				fn = d
			}
			for _, x := range writtenBy(n, info) {
				if !isLocal(x, fn, info) {
					written = append(written, x)
				}
			}
		}
	}
	return written
}

// writtenBy returns the expressions that the node writes.
func writtenBy(n ast.Node, info *types.Info) []ast.Expr {
	switch n := n.(type) {
	case *ast.AssignStmt:
		return n.Lhs
	case *ast.IncDecStmt:
		return []ast.Expr{n.X}
	case *ast.UnaryExpr:
		if typ := info.TypeOf(n.X); n.Op == token.AND && typ != nil {
			if _, ok := typ.Underlying().(*types.Basic); ok {
				return []ast.Expr{n.X}
			}
		}
	case *ast.CallExpr:
		if f, ok := n.Fun.(*ast.Ident); ok && (f.Name == "delete" || f.Name == "clear") {
			return n.Args[:1]
		}
	}
	return nil
}

// isLocal reports whether x is part of a struct that fn has copied or is constructing.
func isLocal(x ast.Expr, fn *ast.FuncDecl, info *types.Info) bool {
	isCopy := true
	for field, ok := x.(*ast.SelectorExpr); ok; field, ok = x.(*ast.SelectorExpr) {
		x = field.X
		isCopy = isCopy && fieldsOf(info.TypeOf(x)) != nil
	}
	name, _ := x.(*ast.Ident)
	v := info.Uses[name]
	if v == nil || fn == nil {
		return false
	}
	isConstructor := fn.Name.Name == "New" || strings.HasPrefix(fn.Name.Name, "new")
	isSavedForm := v.Type().String() == "*"+module+"conf.Master" // it embeds a copy of the options
	return isCopy || isSavedForm || isConstructor && v.Pos() > fn.Body.Pos()
}

// fieldWritten returns the field that x is, or is an element of; nil if there is none.
func fieldWritten(x ast.Expr, info *types.Info) *types.Var {
	switch x := x.(type) {
	case *ast.ParenExpr:
		return fieldWritten(x.X, info)
	case *ast.IndexExpr:
		return fieldWritten(x.X, info)
	case *ast.SelectorExpr:
		v, _ := info.Uses[x.Sel].(*types.Var)
		return v
	}
	return nil
}
