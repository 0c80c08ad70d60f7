package tidy

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// Limits of S2.4.
const (
	maxFileLines     = 600
	maxFunctionLines = 70
	// maxCaseLines is how long a case may be for its switch to count as a
	// flat dispatch.
	maxCaseLines = 8
)

// Lengths reports files and functions that are too long. A flat dispatch
// switch is not counted, nor a table without functions in it: both are lists.
func (t *Tree) Lengths() (found []string) {
	for _, f := range t.Go {
		if n := bytes.Count(f.Text, []byte("\n")); n > maxFileLines {
			found = append(found, fmt.Sprintf("%s:1: file has %d lines, the limit is %d; split it", f.Path, n, maxFileLines))
		}
		for _, d := range f.Syntax.Decls {
			fn, ok := d.(*ast.FuncDecl)
			if !ok {
				continue
			}
			n := t.lines(fn) - t.listed(fn)
			if n >= maxFunctionLines {
				found = append(found, t.at(fn, "function %s has %d lines, the limit is %d; split it", fn.Name.Name, n, maxFunctionLines-1))
			}
		}
	}
	return found
}

// listed is how many lines of a function are lists that do not count.
func (t *Tree) listed(fn *ast.FuncDecl) (n int) {
	ast.Inspect(fn, func(x ast.Node) bool {
		switch x := x.(type) {
		case *ast.SwitchStmt:
			if t.flat(x.Body) {
				n += t.lines(x)
				return false
			}
		case *ast.TypeSwitchStmt:
			if t.flat(x.Body) {
				n += t.lines(x)
				return false
			}
		case *ast.CompositeLit:
			if !holdsFunction(x) {
				n += t.lines(x) - 1
				return false
			}
		}
		return true
	})
	return n
}

func holdsFunction(x ast.Node) (holds bool) {
	ast.Inspect(x, func(n ast.Node) bool {
		_, ok := n.(*ast.FuncLit)
		holds = holds || ok
		return !holds
	})
	return holds
}

func (t *Tree) flat(body *ast.BlockStmt) bool {
	for _, c := range body.List {
		if t.lines(c) > maxCaseLines {
			return false
		}
	}
	return true
}

// unfinished are words that say a file is not done. They are put together here
// so that this file does not hold them.
var unfinished = regexp.MustCompile(`\b(` + strings.Join([]string{"TO" + "DO", "FIX" + "ME", "X" + "XX"}, "|") + `)\b`)

// Unfinished reports lines that say they are not done, in any text file.
func (t *Tree) Unfinished() (found []string, err error) {
	for _, p := range t.Paths {
		if strings.Contains(p, "testdata/") {
			continue // outside data may say what it likes
		}
		text, err := os.ReadFile(filepath.Join(t.Root, filepath.FromSlash(p)))
		if err != nil {
			return nil, err
		}
		if bytes.IndexByte(text, 0) >= 0 {
			continue // a picture says nothing
		}
		for i, line := range bytes.Split(text, []byte("\n")) {
			if w := unfinished.Find(line); w != nil {
				found = append(found, fmt.Sprintf("%s:%d: %s marker; finish the work or remove the marker", p, i+1, w))
			}
		}
	}
	return found, nil
}

// Testdata reports files below a testdata folder that no test of the package
// names: by its path, its name, a pattern, or a folder above it. What a fuzz
// test keeps belongs to the function that its folder is named for. The release
// fixtures are shared by the tests of several packages and are not checked.
func (t *Tree) Testdata() (found []string) {
	words := make(map[string][]string) // by package: strings and Fuzz functions of its tests
	for _, f := range t.Go {
		if !f.IsTest() {
			continue
		}
		ast.Inspect(f.Syntax, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.BasicLit:
				if s, err := strconv.Unquote(n.Value); n.Kind == token.STRING && err == nil {
					words[f.Package()] = append(words[f.Package()], s)
				}
			case *ast.FuncDecl:
				words[f.Package()] = append(words[f.Package()], "testdata/fuzz/"+n.Name.Name)
			}
			return true
		})
	}
	for _, p := range t.Paths {
		if strings.HasPrefix(p, "testdata/releases/") {
			continue
		}
		if strings.HasPrefix(p, "testdata/") {
			p = "./" + p
		}
		i := strings.Index(p, "/testdata/")
		if i >= 0 && !named(p[i+1:], words[p[:i]]) {
			found = append(found, p+":1: no test refers to this file; use it or delete it")
		}
	}
	return found
}

// named reports whether one of the words means the file.
func named(file string, words []string) bool {
	for _, w := range words {
		w = strings.TrimSuffix(w, "/")
		if w == file || w == path.Base(file) || w != "" && strings.HasPrefix(file, w+"/") && strings.HasPrefix(w, "testdata") {
			return true
		}
		if ok, err := path.Match(w, file); err == nil && ok && strings.HasPrefix(w, "testdata") {
			return true
		}
	}
	return false
}
