package packaging

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os/exec"
	"path"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// schema checks objects of Kubernetes against the Go types that define them. It
// reads their sources: to compile them takes a minute of processor time.
type schema struct {
	folders  map[string]string // of modules, by path
	packages map[string]map[string]definition
}

// definition is a type, and what the imports of its file are called.
type definition struct {
	expr    ast.Expr
	imports map[string]string
	pkg     string
}

func newSchema(t *testing.T, modules ...string) *schema {
	s := &schema{map[string]string{}, map[string]map[string]definition{}}
	for _, m := range modules {
		out, err := exec.Command("go", "mod", "download", "-json", m).Output()
		require.NoError(t, err, m)
		var found struct{ Dir string }
		require.NoError(t, json.Unmarshal(out, &found))
		s.folders[m] = found.Dir
	}
	return s
}

// load reads the types of a package.
func (s *schema) load(pkg string) map[string]definition {
	if types, done := s.packages[pkg]; done {
		return types
	}
	types := map[string]definition{}
	s.packages[pkg] = types
	for module, folder := range s.folders {
		if !strings.HasPrefix(pkg, module+"/") {
			continue
		}
		files, _ := filepath.Glob(filepath.Join(folder, strings.TrimPrefix(pkg, module), "*.go"))
		for _, f := range files {
			if strings.Contains(path.Base(f), "generated") || strings.HasSuffix(f, "_test.go") {
				continue
			}
			if file, err := parser.ParseFile(token.NewFileSet(), f, nil, parser.SkipObjectResolution); err == nil {
				add(types, pkg, file)
			}
		}
	}
	return types
}

func add(types map[string]definition, pkg string, file *ast.File) {
	imports := map[string]string{}
	for _, i := range file.Imports {
		name, _ := strconv.Unquote(i.Path.Value)
		alias := path.Base(name)
		if i.Name != nil {
			alias = i.Name.Name
		}
		imports[alias] = name
	}
	for _, d := range file.Decls {
		if d, ok := d.(*ast.GenDecl); ok && d.Tok == token.TYPE {
			for _, spec := range d.Specs {
				t := spec.(*ast.TypeSpec)
				types[t.Name.Name] = definition{t.Type, imports, pkg}
			}
		}
	}
}

// literals are the types that are written otherwise than they are declared.
var literals = map[string]string{
	"Quantity": "string int float", "IntOrString": "string int", "Time": "string", "Duration": "string",
}

// check gives what in x is not as the type of that name has it.
func (s *schema) check(where string, x any, pkg, name string) []string {
	if as, special := literals[name]; special && strings.HasPrefix(pkg, "k8s.io/apimachinery/") {
		if !strings.Contains(as, strings.TrimRight(reflect.TypeOf(x).Kind().String(), "0123456789")) {
			return []string{fmt.Sprintf("%s: %s is not %v", where, name, x)}
		}
		return nil
	}
	d, known := s.load(pkg)[name]
	if !known {
		return []string{fmt.Sprintf("%s: %s has no type %s", where, pkg, name)}
	}
	return s.match(where, x, d, d.expr, name)
}

func (s *schema) match(where string, x any, d definition, e ast.Expr, name string) (found []string) {
	switch e := e.(type) {
	case *ast.StarExpr:
		return s.match(where, x, d, e.X, name)
	case *ast.SelectorExpr:
		return s.check(where, x, d.imports[e.X.(*ast.Ident).Name], e.Sel.Name)
	case *ast.Ident:
		if ok, basic := isBasic(e.Name, x); !basic {
			return s.check(where, x, d.pkg, e.Name)
		} else if !ok {
			return []string{fmt.Sprintf("%s: %s is not %v", where, e.Name, x)}
		}
		return nil
	case *ast.ArrayType:
		text, isText := x.(string)
		_, err := base64.StdEncoding.DecodeString(text)
		if fmt.Sprint(e.Elt) == "byte" && isText && err == nil {
			return nil
		}
		list, ok := x.([]any)
		if !ok {
			return []string{fmt.Sprintf("%s: a list is not %v", where, x)}
		}
		for i, y := range list {
			found = append(found, s.match(fmt.Sprintf("%s[%d]", where, i), y, d, e.Elt, name)...)
		}
		return found
	}
	object, ok := x.(map[string]any)
	if !ok {
		return []string{fmt.Sprintf("%s: %s is not %v", where, name, x)}
	}
	for _, k := range slices.Sorted(maps.Keys(object)) {
		if m, isMap := e.(*ast.MapType); isMap {
			found = append(found, s.match(where+"."+k, object[k], d, m.Value, name)...)
		} else if owner, field := s.field(d, e, k); field != nil {
			found = append(found, s.match(where+"."+k, object[k], owner, field, k)...)
		} else {
			found = append(found, fmt.Sprintf("%s: %s has no %s", where, name, k))
		}
	}
	return found
}

// isBasic reports whether a type is one of Go's, and whether x is of it.
func isBasic(name string, x any) (ok, basic bool) {
	switch name {
	case "string", "bool":
		return reflect.TypeOf(x) != nil && reflect.TypeOf(x).Kind().String() == name, true
	case "int", "int32", "int64":
		_, ok = x.(int)
		return ok, true
	}
	return false, false
}

// field is the type of the field with this name in JSON, and where that is
// declared, looked for in embedded types too.
func (s *schema) field(d definition, e ast.Expr, key string) (definition, ast.Expr) {
	fields, ok := e.(*ast.StructType)
	if !ok {
		return d, nil
	}
	for _, f := range fields.Fields.List {
		if f.Tag == nil {
			continue
		}
		text, _ := strconv.Unquote(f.Tag.Value)
		name, options, _ := strings.Cut(reflect.StructTag(text).Get("json"), ",")
		if name == key {
			return d, f.Type
		}
		if name != "" || options != "inline" && len(f.Names) > 0 {
			continue
		}
		inner := d
		switch t := f.Type.(type) {
		case *ast.SelectorExpr:
			inner = s.load(d.imports[t.X.(*ast.Ident).Name])[t.Sel.Name]
		case *ast.Ident:
			inner = s.load(d.pkg)[t.Name]
		}
		if owner, found := s.field(inner, inner.expr, key); found != nil {
			return owner, found
		}
	}
	return d, nil
}
