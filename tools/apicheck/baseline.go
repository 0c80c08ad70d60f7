package main

import (
	"bytes"
	"errors"
	"fmt"
	"go/ast"
	"go/build"
	"go/format"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/tools/txtar"
)

const module = "gosentinel"

// isPublic reports whether a directory of the tree is part of the library API.
func isPublic(dir string) bool {
	return !slices.ContainsFunc(strings.Split(dir, "/"), func(part string) bool {
		return slices.Contains([]string{"internal", "testdata", "cmd", "integration", "tools", "packaging"}, part) ||
			strings.HasPrefix(part, ".")
	})
}

// baseline returns the declarations of the public packages under root and of
// the internal packages that they import.
func baseline(root string) (*txtar.Archive, error) {
	var dirs []string
	err := fs.WalkDir(os.DirFS(root), ".", func(dir string, d fs.DirEntry, err error) error {
		switch {
		case err != nil || !d.IsDir() || dir == ".":
			return err
		case !isPublic(dir):
			return fs.SkipDir
		}
		dirs = append(dirs, dir)
		return nil
	})
	if err != nil {
		return nil, err
	}
	a := &txtar.Archive{}
	for i := 0; i < len(dirs); i++ { // dirs grows
		pkg, err := build.ImportDir(filepath.Join(root, dirs[i]), 0)
		if noGo := (*build.NoGoError)(nil); errors.As(err, &noGo) {
			continue
		} else if err != nil {
			return nil, err
		}
		for _, imported := range pkg.Imports {
			if dir, ok := strings.CutPrefix(imported, module+"/"); ok && !slices.Contains(dirs, dir) {
				dirs = append(dirs, dir)
			}
		}
		source, err := declarations(pkg)
		if err != nil {
			return nil, err
		}
		a.Files = append(a.Files, txtar.File{Name: path.Join(dirs[i], "api.go"), Data: source})
	}
	return a, nil
}

// declarations returns one file with the exported declarations of a package and
// those that they depend on.
func declarations(pkg *build.Package) ([]byte, error) {
	fset := token.NewFileSet()
	var decls []ast.Decl
	for _, name := range pkg.GoFiles {
		f, err := parser.ParseFile(fset, filepath.Join(pkg.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		decls = append(decls, f.Decls...)
	}
	var out bytes.Buffer
	fmt.Fprintf(&out, "package %s\n", pkg.Name)
	for _, imported := range pkg.Imports {
		fmt.Fprintf(&out, "import %q\n", imported)
	}
	for _, d := range reachable(decls) {
		if err := format.Node(&out, fset, d); err != nil {
			return nil, err
		}
		out.WriteByte('\n')
	}
	// Removed comments leave blank lines.
	return bytes.ReplaceAll(out.Bytes(), []byte("\n\n"), []byte("\n")), nil
}

// reachable removes function bodies and returns the declarations that are
// exported or named by another returned one. Matching by name may keep too
// many, which is harmless.
func reachable(decls []ast.Decl) []ast.Decl {
	used, kept := map[string]bool{}, map[ast.Decl]bool{}
	needed := func(id *ast.Ident) bool { return id.IsExported() || used[id.Name] && id.Name != "_" }
	for before := -1; before < len(kept); {
		before = len(kept)
		for _, d := range decls {
			if kept[d] || !slices.ContainsFunc(declared(d), needed) {
				continue
			}
			kept[d] = true
			ast.Inspect(d, func(n ast.Node) bool {
				switch n := n.(type) {
				case *ast.FuncDecl:
					n.Body = nil
					if n.Type.TypeParams != nil { // a generic function must have one
						n.Body = &ast.BlockStmt{}
					}
				case *ast.FuncLit:
					n.Body = &ast.BlockStmt{}
				case *ast.Ident:
					used[n.Name] = true
				}
				return true
			})
		}
	}
	return slices.DeleteFunc(decls, func(d ast.Decl) bool { return !kept[d] })
}

// declared returns the names that a declaration introduces, except imports.
func declared(d ast.Decl) (names []*ast.Ident) {
	switch d := d.(type) {
	case *ast.FuncDecl:
		names = append(names, d.Name)
	case *ast.GenDecl:
		for _, spec := range d.Specs {
			switch spec := spec.(type) {
			case *ast.TypeSpec:
				names = append(names, spec.Name)
			case *ast.ValueSpec:
				names = append(names, spec.Names...)
			}
		}
	}
	return names
}
