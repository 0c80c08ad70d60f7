package packaging

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/internal/proxy/proxyd"
)

const settingsPage = "docs/reference/settings.md"

var codeSpan = regexp.MustCompile("`([^`]+)`")

// documentedSettings maps each name in the first column of the given sections'
// tables to its second column.
func documentedSettings(t *testing.T, headings ...string) map[string]string {
	rows := map[string]string{}
	for _, heading := range headings {
		for line := range strings.Lines(pageSection(t, settingsPage, heading)) {
			if cells := strings.Split(line, " | "); strings.HasPrefix(line, "| `") {
				for _, name := range codeSpan.FindAllStringSubmatch(cells[0], -1) {
					rows[name[1]] = strings.Trim(cells[1], "`")
				}
			}
		}
	}
	return rows
}

// confMapKeys returns the keys of an unexported map in package conf. Reading the
// source avoids adding a name to the public API only for this test.
func confMapKeys(t *testing.T, variable string) (keys []string) {
	paths, err := filepath.Glob("../conf/*.go")
	require.NoError(t, err)
	values := map[string]ast.Expr{}
	for _, path := range paths {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
		require.NoError(t, err)
		ast.Inspect(file, func(n ast.Node) bool {
			if spec, ok := n.(*ast.ValueSpec); ok && len(spec.Values) == 1 {
				values[spec.Names[0].Name] = spec.Values[0]
			}
			_, isFunction := n.(*ast.FuncDecl)
			return !isFunction
		})
	}
	require.Contains(t, values, variable)
	for _, element := range values[variable].(*ast.CompositeLit).Elts {
		key := element.(*ast.KeyValueExpr).Key
		if constant, ok := key.(*ast.Ident); ok {
			key = values[constant.Name]
		}
		name, err := strconv.Unquote(key.(*ast.BasicLit).Value)
		require.NoError(t, err)
		keys = append(keys, name)
	}
	require.NotEmpty(t, keys)
	return keys
}

func TestProcessSettingsAreDocumented(t *testing.T) {
	rows := documentedSettings(t, "Process settings", "Cluster options", "Lines that gosentinel writes")
	for _, name := range append(confMapKeys(t, "ownSettings"), confMapKeys(t, "clusterLines")...) {
		assert.Contains(t, rows, name)
	}
}

func TestMasterOptionsAreDocumentedWithTheirDefaults(t *testing.T) {
	rows := documentedSettings(t, "Redis Sentinel directives", "Master options", "Cluster options")
	generated := documentedSettings(t, "Lines that gosentinel writes")
	defaults := conf.DefaultOptions(2)
	for _, option := range conf.AllOptions() {
		name := strings.TrimPrefix(option.Name, "gosentinel-")
		if name == "quorum" || generated[name] != "" { // the quorum is part of the monitor line
			continue
		}
		want := string(option.Append(nil, &defaults))
		if want == "" {
			want = "none"
		}
		assert.Equal(t, want, rows[name], "default of %s", name)
	}
}

// A test in package proxyd checks that Options lists exactly what the parser accepts.
func TestProxyOptionsAreDocumented(t *testing.T) {
	var accepted, documented []string
	for _, option := range proxyd.Options() {
		accepted = append(accepted, option.Name)
	}
	for name := range documentedSettings(t, "Proxy options") {
		documented = append(documented, name)
	}
	require.ElementsMatch(t, accepted, documented)
}
