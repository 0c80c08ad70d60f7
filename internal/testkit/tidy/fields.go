package tidy

import (
	"go/ast"
	"go/token"
	"go/types"
	"path"
	"slices"
	"strings"
)

// sharedStructs are the structs of the core that hold the state of many subjects.
var sharedStructs = []string{"Core", "master", "instance", "replica", "peer"}

// A fieldKey identifies a field of the core. If its type is a struct of another
// package, each part of it that is assigned separately counts as a field too.
type fieldKey struct {
	field *types.Var
	part  string // such as ".Quorum"; "" = the whole field
}

// FieldWriters reports writes to a field of the core outside the subject that owns it.
// A subject is a family of files: link.go and link_ping.go are both of "link".
//
// It checks the shared structs, link, and the structs that they contain by value.
// A field belongs to the subject that declares its struct. A field of a shared
// struct itself may belong to any subject, but only to one.
//
// A write is an assignment to a field or an element of it, a delete or clear, or
// taking the address of a field of a basic type, such as a duration. Replacing a
// whole struct also writes those of its fields that are assigned separately
// somewhere. Initialization is exempt: composite literals, and what a function
// named New or new… writes through its local variables.
func (t *Tree) FieldWriters() (found []string) {
	var files []*File
	for _, f := range t.Go {
		if f.Package() == "sentinel" && !f.IsTest() {
			files = append(files, f)
		}
	}
	info := t.resolve("sentinel", files)
	checked, shared := checkedFields(files, info)
	writes := make(map[fieldKey][]ast.Expr)
	replacements := make(map[*types.Var][]ast.Expr)
	var keys []fieldKey // in the order of their first writes
	for _, x := range writtenIn(files, info) {
		if key := fieldWritten(x, info); checked[key.field] {
			if writes[key] == nil {
				keys = append(keys, key)
			}
			writes[key] = append(writes[key], x)
		}
		if _, isVariable := x.(*ast.Ident); !isVariable {
			for _, v := range fieldsOf(info.TypeOf(x)) {
				replacements[v] = append(replacements[v], x)
			}
		}
	}
	for _, key := range keys {
		owner := t.subject(key.field.Pos())
		if shared[key.field] {
			owner = t.mainWriter(writes[key])
		}
		for _, x := range slices.Concat(writes[key], replacements[key.field]) {
			if t.subject(x.Pos()) != owner {
				found = append(found, t.at(x, "field %s may be written only in %s*.go", key.field.Name()+key.part, owner))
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

// checkedFields returns all fields that are checked, and those of the shared structs themselves.
func checkedFields(files []*File, info *types.Info) (checked, shared map[*types.Var]bool) {
	checked, shared = make(map[*types.Var]bool), make(map[*types.Var]bool)
	var add func(typ types.Type, isShared bool)
	add = func(typ types.Type, isShared bool) {
		for _, v := range fieldsOf(typ) {
			checked[v], shared[v] = true, shared[v] || isShared
			add(v.Type(), false)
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

// fieldsOf returns nil unless typ is a struct of the core; imports are not resolved.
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
			if b, ok := typ.Underlying().(*types.Basic); ok && b.Kind() != types.Invalid {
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
	depth := 0
	for field, ok := x.(*ast.SelectorExpr); ok; field, ok = x.(*ast.SelectorExpr) {
		x = field.X
		depth++
	}
	name, _ := x.(*ast.Ident)
	v := info.Uses[name]
	if v == nil || fn == nil {
		return false
	}
	isCopy := depth == 1 && fieldsOf(v.Type()) != nil
	isConstructor := fn.Name.Name == "New" || strings.HasPrefix(fn.Name.Name, "new")
	return isCopy || isConstructor && v.Pos() > fn.Body.Pos()
}

// fieldWritten returns the field that x is, or is an element or part of; the zero key if there is none.
func fieldWritten(x ast.Expr, info *types.Info) fieldKey {
	switch x := x.(type) {
	case *ast.ParenExpr:
		return fieldWritten(x.X, info)
	case *ast.IndexExpr:
		return fieldWritten(x.X, info)
	case *ast.SelectorExpr:
		if v, ok := info.Uses[x.Sel].(*types.Var); ok {
			return fieldKey{field: v}
		}
		key := fieldWritten(x.X, info) // its type is imported
		key.part += "." + x.Sel.Name
		return key
	}
	return fieldKey{}
}
