package bootstrap

import (
	"bytes"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"text/template"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/defaults"
	"gosentinel/internal/ops/hostplan"
)

// suppliedFiles are the files of a host that a release's defaults can change.
var suppliedFiles = []string{"manifest.json", "sentinel.conf", "server.conf", "supervisor.conf"}

func withoutSupplied(tree map[string]string) map[string]string {
	tree = maps.Clone(tree)
	maps.DeleteFunc(tree, func(name, _ string) bool {
		return name == recordFile || path.Dir(name) != "." && (slices.Contains(suppliedFiles, path.Base(name)) || path.Base(name) == "tls.crt")
	})
	return tree
}

// withoutNames removes the line that an upgrade adds to the derived files. TestDerivedFilesVerifyNames checks it.
func withoutNames(tree map[string]string) map[string]string {
	for name, text := range tree {
		tree[name] = namesLine.ReplaceAllString(text, "")
	}
	return tree
}

var namesLine = regexp.MustCompile(`(?m)^#gosentinel verify-names .*\n`)

func upgradedTree(t *testing.T, fixture string) map[string]string {
	root := copyGroup(t, fixture)
	derive(t, root).Close()
	return readTree(t, root)
}

// meaning returns a file's directives, without the password hashes and the order of lines and permissions.
// It also omits tcp-keepalive, which only edition 8 has, for its HAProxy.
func meaning(text string) (lines []string) {
	for _, line := range hostplan.Directives([]byte(text)) {
		words := strings.Fields(line)
		if words[0] == "tcp-keepalive" {
			continue
		}
		if words[0] == "user" {
			words = slices.DeleteFunc(words, func(word string) bool { return word[0] == '#' })
			slices.Sort(words[2:])
		}
		lines = append(lines, strings.Join(words, " "))
	}
	slices.Sort(lines)
	return lines
}

const missingRule = "%s: a directory of an earlier release does not get what the template has. Describe the template's change in internal/ops/defaults/changes.go"

// After a release, copy its templates to testdata/edition-N if they have a new edition.
//
// Rule: M-51, M-68.
func TestEveryChangeOfATemplateReachesEarlierEditions(t *testing.T) {
	editions, err := filepath.Glob("testdata/edition-*")
	require.NoError(t, err)
	require.NotEmpty(t, editions)
	functions := template.FuncMap{"address": joinPort, "local": localPath, "plus": func(a, b int) int { return a + b }, "stamp": func() string { return "" }}
	for _, edition := range editions {
		files := []string{"parts", "backup.env", "profile", "sentinel.conf", "server.conf", "server.env", "supervisor.conf"}
		old := template.Must(template.New("").Funcs(functions).ParseFS(os.DirFS(edition), files...))
		for kind := range 32 {
			d := newDeployment("", testGroup)
			d.Hosts, d.NoTLS, d.Async, d.Valkey = shopHosts, kind&1 != 0, kind&2 != 0, kind&4 != 0
			if kind&8 != 0 {
				d.Witnesses = shopHosts[2:]
			}
			d.setDefaults()
			if kind&16 != 0 {
				d.Shards = [][]string{shopHosts[:2], shopHosts[1:]}
			}
			for _, name := range sharedFiles {
				var text bytes.Buffer
				require.NoError(t, old.ExecuteTemplate(&text, name, d.view()))
				d.shared[name] = text.Bytes()
				if number := strings.TrimPrefix(edition, "testdata/edition-"); number != "8" {
					d.shared[name] = append(d.shared[name], "# Defaults edition "+number+"\n"...)
				}
			}
			result := d.supply(d.Hosts[0])
			require.Empty(t, result.Withheld)
			for _, name := range sharedFiles {
				require.Equal(t, meaning(string(render(name, d.view()))), meaning(result.Files[name]), missingRule, name)
			}
		}
	}
}

// paste makes the edits that the changelog of 0.8.0 asked for.
func paste(t *testing.T, root string) {
	for _, edit := range [][3]string{{"server.conf", "exporter", "+cluster|info"}, {"sentinel.conf", "viewer", "+sentinel|slaves"}} {
		text := readTree(t, root)[edit[0]]
		if !strings.Contains(text, edit[2]) {
			text = regexp.MustCompile("(?m)^user "+edit[1]+" .*").ReplaceAllString(text, "$0 "+edit[2])
		}
		require.NoError(t, os.WriteFile(filepath.Join(root, edit[0]), []byte(text), 0o600))
	}
	if !strings.Contains(readTree(t, root)["server.conf"], "tcp-keepalive") {
		appendLine(t, root, "server.conf", "tcp-keepalive 9")
	}
}

// Rule: M-51, M-68.
func TestDirectoriesOfReleasesGetTheDefaults(t *testing.T) {
	fixtures, err := filepath.Glob("../../../testdata/releases/*/*/private/group.json")
	require.NoError(t, err)
	require.NotEmpty(t, fixtures)
	for _, fixture := range fixtures {
		root := copyGroup(t, filepath.Join(fixture, "../.."))
		requireFreshDefaults(t, root, fixture)
		paste(t, root)
		requireFreshDefaults(t, root, fixture)
	}
}

func requireFreshDefaults(t *testing.T, root, fixture string) {
	before := readTree(t, root)
	d := derive(t, root)
	defer d.Close()
	host := d.Hosts[1]
	for _, name := range sharedFiles {
		want := string(d.expand(render(name, d.view()), host))
		if strings.Contains(fixture, "f2ff3428") { // an upgrade neither opens a port nor starts to fill a disk
			want = strings.NewReplacer("http *:16381", "http 127.0.0.1:16381\n#gosentinel http-tls no", "KEEP=7", "").Replace(want)
		}
		if !strings.Contains(before[name], "unreachable-after") { // no upgrade turns on the fast failover
			want = strings.Replace(want, "#gosentinel unreachable-after ", "# ", 1)
		}
		require.Equal(t, meaning(want), meaning(namesLine.ReplaceAllString(string(d.Files[host][name]), "")), missingRule, fixture+" "+name)
		if before[name] != "" {
			require.Equal(t, before[name], readTree(t, root)[name], "the operator's file stays")
		}
	}
	require.Regexp(t, `(?m)^user exporter .* #\w{64}$`, string(d.Files[host]["server.conf"]))
	pending, withheld := d.ReleaseChanges(d.Files)
	require.Empty(t, pending)
	require.Empty(t, withheld)
}

// Rule: M-51, M-68.
func TestReleaseChangesAndChoices(t *testing.T) {
	const fixture = "../../../testdata/releases/cbc51c09/group"
	root := copyGroup(t, fixture)
	installed, err := ReadFiles(os.DirFS(fixture), "b.test")
	require.NoError(t, err)
	appendLine(t, root, "server.conf", "maxmemory 1gb\ninclude /etc/gosentinel/main/local*.conf")
	appendLine(t, root, "192.0.2.1/local.conf", "USER local-proxy off")
	d := derive(t, root)
	pending, _ := d.ReleaseChanges(map[string]hostplan.Files{"b.test": installed})
	require.Subset(t, pending, []string{"server.conf: grant +cluster|info to user exporter", "sentinel.conf: grant +sentinel|slaves to user viewer"})
	require.NotContains(t, strings.Join(pending, "\n"), "maxmemory")
	require.NotContains(t, string(d.Files["192.0.2.1"]["server.conf"]), "user local-proxy")
	require.Contains(t, string(d.Files["b.test"]["server.conf"]), "user local-proxy")
	require.Equal(t, readTree(t, root)["server.conf"], string(d.source("b.test").Files["server.conf"]), "init --from recovers the operator's file")
	d.Close()

	require.Contains(t, upgradedTree(t, "../../../testdata/releases/50f8d707/group")["b.test/server.conf"], "\ntcp-keepalive 9\n")
	require.NotContains(t, readTree(t, create(t, testGroup))["b.test/server.conf"], "tcp-keepalive")

	for _, name := range suppliedFiles[1:] {
		require.Contains(t, readTree(t, create(t, testGroup))[name], "\n"+defaults.Stamp()+"\n")
	}
}

// Rule: M-51, M-68.
func TestDeletedLinesStayDeleted(t *testing.T) {
	deleted := regexp.MustCompile(`(?m)^(# |(#gosentinel )?(tcp-keepalive|sync-replicas|unreachable-after|refuse-when-isolated|journal|user exporter|client-query)).*\n`)
	for _, root := range []string{create(t, testGroup), copyGroup(t, "../../../testdata/releases/50f8d707/group")} {
		for _, name := range suppliedFiles[1:] {
			require.NoError(t, os.WriteFile(filepath.Join(root, name), deleted.ReplaceAll([]byte(readTree(t, root)[name]), nil), 0o600))
		}
		derive(t, root).Close()
		for _, name := range suppliedFiles[1:] {
			require.NotRegexp(t, deleted, readTree(t, root)["b.test/"+name])
		}
	}
}
