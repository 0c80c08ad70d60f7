package tidy

import (
	"go/ast"
	"go/token"
	"go/types"
	"path"
	"slices"
	"strings"
)

// linkTypes are the types of the core whose fields only its files of links write.
// What a deadline of a link is derived from changes there, where the link is
// touched: elsewhere that would be forgotten.
var linkTypes = []string{"link", "conn"}

// LinkFields reports where another file of the core than link*.go writes a field
// of these types, or takes the address of one to write it by. That of a field
// with methods of its own, or with fields that are guarded like these, is free.
// It confines the state of INFO polling to info*.go in the same way.
func (t *Tree) LinkFields() []string {
	return slices.Concat(t.fieldsOwnedBy("link", linkTypes), t.fieldsOwnedBy("info", []string{"infoPoll"}))
}

func (t *Tree) fieldsOwnedBy(owner string, typeNames []string) (found []string) {
	var files []*File
	var guarded []ast.Node
	for _, f := range t.Go {
		if f.Package() != "sentinel" || f.IsTest() {
			continue
		}
		files = append(files, f)
		ast.Inspect(f.Syntax, func(n ast.Node) bool {
			if s, ok := n.(*ast.TypeSpec); ok && slices.Contains(typeNames, s.Name.Name) {
				guarded = append(guarded, s)
			}
			return true
		})
	}
	info := t.resolve("sentinel", files)
	for _, f := range files {
		if strings.HasPrefix(path.Base(f.Path), owner) {
			continue
		}
		check := func(x ast.Expr) {
			if name := field(x, info, guarded); name != "" {
				found = append(found, t.at(x, "%s field %s may be written only in %s*.go", owner, name, owner))
			}
		}
		ast.Inspect(f.Syntax, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.AssignStmt:
				for _, x := range n.Lhs {
					check(x)
				}
			case *ast.IncDecStmt:
				check(n.X)
			case *ast.UnaryExpr:
				if _, named := info.Types[n.X].Type.(*types.Named); n.Op == token.AND && !named {
					check(n.X)
				}
			}
			return true
		})
	}
	return found
}

// field is the name of the field that x is, or is an element of, if it is declared
// in one of the types, and "" if not.
func field(x ast.Expr, info *types.Info, in []ast.Node) string {
	for {
		switch y := x.(type) {
		case *ast.IndexExpr:
			x = y.X
		case *ast.StarExpr:
			x = y.X
		case *ast.ParenExpr:
			x = y.X
		case *ast.SelectorExpr:
			v := info.Uses[y.Sel]
			if v != nil && slices.ContainsFunc(in, func(n ast.Node) bool { return n.Pos() <= v.Pos() && v.Pos() < n.End() }) {
				return v.Name()
			}
			return ""
		default:
			return ""
		}
	}
}
