package bootstrap

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/hostplan"
)

// Rule: M-67.
func TestConnectionStringOutlastsTheProxysHold(t *testing.T) {
	for _, c := range []struct {
		isCluster  bool
		file, line string
		timeoutMs  int
	}{
		{false, "sentinel.conf", "", 12000},
		{false, "sentinel.conf", "sentinel down-after-milliseconds main 30000", 12000},
		{false, "sentinel.conf", "#gosentinel proxy app hold 20s", 22000},
		{true, "server.conf", "", 11000},
		{true, "server.conf", "cluster-node-timeout 15000", 26000},
		{true, "sentinel.conf", "#gosentinel proxy app hold 30000", 32000},
		{true, "sentinel.conf", "#gosentinel proxy app hold 0", 5000},
	} {
		root, name := create(t, testGroup), "main"
		if c.isCluster {
			root, name = createShop(t), "shop"
		}
		appendLine(t, root, c.file, c.line)
		_, err := deriveShop(root)
		require.NoError(t, err)
		files := readTree(t, root)
		want := fmt.Sprintf("%s,user=app,password=%s,syncTimeout=%d,asyncTimeout=%[3]d", localProxy(t, root, name).Listen[0], files["clients/app.pass"], c.timeoutMs)
		require.Equal(t, want, files["clients/app-dotnet"], c.line)
		require.Equal(t, c.isCluster, files["clients/cluster-dotnet"] != "")
	}
}

// Rule: M-67.
func TestConnectionStringOfAClusterFollowsItsHosts(t *testing.T) {
	for _, noTLS := range []bool{false, true} {
		root, group := t.TempDir(), shopGroup()
		group.NoTLS = noTLS
		_, err := CreateCluster(root, group, shopHosts, 6, time.Now())
		require.NoError(t, err)
		_, err = Add(root, "shop", []string{"10.0.0.4"}, time.Now())
		require.NoError(t, err)
		files := readTree(t, root)
		seeds := regexp.MustCompile(`10\.0\.0\.\d:\d+`).FindAllString(files["clients/cluster-url"], -1)
		require.Len(t, seeds, 4)
		require.Equal(t, fmt.Sprintf("%s,user=app,password=%s,ssl=%t", strings.Join(seeds, ","), files["clients/app.pass"], !noTLS), files["clients/cluster-dotnet"])
	}
}

// Rule: M-67, M-130.
func TestOlderDirectoriesGainAndRotateConnectionStrings(t *testing.T) {
	for fixture, names := range map[string][]string{"group": {"app-dotnet"}, "cluster": {"app-dotnet", "cluster-dotnet"}} {
		root := copyGroup(t, "../../../testdata/releases/50f8d707/"+fixture)
		d, err := Open(root)
		require.NoError(t, err)
		defer d.Close()
		require.NoError(t, d.Derive(nil))
		before := readTree(t, root)
		for _, step := range []hostplan.Step{hostplan.AcceptNew, hostplan.SendNew} {
			require.NoError(t, d.Rotate(step, []string{"app.pass"}))
		}
		after := readTree(t, root)
		require.NotEqual(t, before["clients/app.pass"], after["clients/app.pass"])
		for _, name := range names {
			for _, files := range []map[string]string{before, after} {
				require.Contains(t, files["clients/"+name], ",password="+files["clients/app.pass"]+",")
			}
			require.Contains(t, d.ConnectionSteps(), name)
		}
		require.NotContains(t, d.ConnectionSteps()+d.HostChangeSteps()+d.HandOut("app.pass"), after["clients/app.pass"])
	}
}

// Rule: M-67.
func TestConnectionStringNeverHasAnotherPassword(t *testing.T) {
	root := createShop(t)
	for _, c := range []struct {
		password      string
		isExpressible bool
	}{{"a,ssl=false", false}, {`a=b;c "d" %40@é`, true}, {"a ", false}, {"\u00a0a", false}, {"a\xffb", false}} {
		require.NoError(t, os.WriteFile(filepath.Join(root, "private/app.pass"), []byte(c.password+"\n"), 0o600))
		d, err := Open(root)
		require.NoError(t, err)
		require.NoError(t, d.Derive(nil))
		files, warnings, steps := readTree(t, root), strings.Join(d.Warnings(), "\n"), d.ConnectionSteps()+d.HostChangeSteps()
		d.Close()
		for _, name := range []string{"app-dotnet", "cluster-dotnet"} {
			text, exists := files["clients/"+name]
			require.Equal(t, c.isExpressible, exists, "%q", c.password)
			require.Equal(t, c.isExpressible, strings.Contains(text, ",password="+c.password+","), "%q", c.password)
			require.Equal(t, c.isExpressible, strings.Contains(steps, name), "%q", c.password)
		}
		require.Equal(t, c.isExpressible, !strings.Contains(warnings, "--rotate app"), "%q", c.password)
	}
	d, err := Open(root)
	require.NoError(t, err)
	defer d.Close()
	for _, step := range []hostplan.Step{hostplan.AcceptNew, hostplan.SendNew} { // as the suggested command does
		require.NoError(t, d.Rotate(step, []string{"app.pass"}))
	}
	require.Contains(t, readTree(t, root), "clients/app-dotnet")
	require.Empty(t, d.Warnings())
}

// Rule: M-62.
func TestConnectionStringsAreSecrets(t *testing.T) {
	root := createShop(t)
	shell(t, root, "git init -q", "git add .")
	require.NotContains(t, shell(t, root, "git ls-files"), "dotnet")
	d, err := Open(root)
	require.NoError(t, err)
	defer d.Close()
	const modes = "stat -c %a clients/app-dotnet clients/cluster-dotnet"
	require.Equal(t, []string{"600", "600"}, strings.Fields(shell(t, root, modes)))
	shell(t, root, "chmod go+r clients/*-dotnet", "git add -f clients/app-dotnet")
	require.Regexp(t, "git tracks secrets such as .*app-dotnet", fmt.Sprint(d.Warnings()))
	require.Equal(t, []string{"600", "600"}, strings.Fields(shell(t, root, modes)))
}
