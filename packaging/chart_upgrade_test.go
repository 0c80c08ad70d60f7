package packaging

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const chartDir = "../" + chart

// Rule: M-32.
func TestPasswordIsGeneratedOnlyWithACluster(t *testing.T) {
	t.Parallel()
	for _, values := range []string{"", "auth.additionalPassword=next"} {
		out, err := helmOn(t, chartDir, "template cache", values)
		require.Error(t, err)
		require.Contains(t, out, "set auth.existingSecret or auth.password")
	}
	require.Equal(t, rendered(t, allFeatures), rendered(t, allFeatures), "nothing else is generated")
	require.Equal(t, rendered(t, ""), rendered(t, ""))

	installed := mustDeploy(t, chartDir, nil, "")
	require.NotEmpty(t, at(installed["Secret/cache"], "data", "password"))
	require.Equal(t, installed["Secret/cache"], mustDeploy(t, chartDir, installed, "")["Secret/cache"])
}

// Rule: M-32, M-33.
func TestUpgradeKeepsTheData(t *testing.T) {
	t.Parallel()
	const ownDirectory = "server: {extraConfig: appenddirname log}"
	for before, upgrades := range map[string]map[string]string{
		"": {
			"fullnameOverride: cache":                                  "",
			"fullnameOverride: kv":                                     "set fullnameOverride=cache.",
			"nameOverride: kv":                                         "set fullnameOverride=cache and nameOverride=gosentinel.",
			"{nameOverride: kv, fullnameOverride: cache}":              "nameOverride cannot change",
			"persistence: {enabled: false}":                            "persistence.enabled cannot change",
			ownDirectory:                                               `must keep "appenddirname appendonlydir"`,
			`server: {extraConfig: 'APPENDFILENAME "appendonly.aof"'}`: "",
		},
		"fullnameOverride: kv":          {"": "set fullnameOverride=kv."},
		"persistence: {enabled: false}": {"": "persistence.enabled cannot change", "persistence: {enabled: false}": ""},
		ownDirectory:                    {"": `must keep "appenddirname log"`, ownDirectory: ""},
	} {
		installed := mustDeploy(t, chartDir, nil, before)
		for values, want := range upgrades {
			requireOutcome(t, chartDir, installed, values, want)
		}
	}
}

func TestOtherReleasesDoNotBlockAnUpgrade(t *testing.T) {
	t.Parallel()
	other := mustDeploy(t, chartDir, nil, "fullnameOverride: other")
	at(other["StatefulSet/other-sentinel"], "metadata", "annotations").(map[string]any)["meta.helm.sh/release-name"] = "other"
	requireOutcome(t, chartDir, other, "", "")
}

// parentOf returns a parent chart and its values. Each group is ALIAS=FULLNAMEOVERRIDE.
func parentOf(t *testing.T, groups string) (dir, values string) {
	dir = parentChart(t)
	metadata := "apiVersion: v2\nname: shop\nversion: 1.0.0\ndependencies:\n"
	for group := range strings.FieldsSeq(groups) {
		alias, name, _ := strings.Cut(group, "=")
		metadata += fmt.Sprintf("- {name: gosentinel, version: '*', alias: %s}\n", alias)
		values += fmt.Sprintf("%s: {image: {repository: x}, fullnameOverride: %q}\n", alias, name)
	}
	require.NoError(t, os.WriteFile(dir+"/Chart.yaml", []byte(metadata), 0o600))
	return dir, values
}

// Rule: M-33.
func TestSubchartsAreAddedButNotRenamed(t *testing.T) {
	t.Parallel()
	for before, upgrades := range map[string]map[string]string{
		"m=": {
			"m=kv":         "replace the group cache with an empty group kv",
			"a=one b=two":  "replace the group cache",
			"a=new m=":     "", // Helm renders the aliases in a fixed order, so try both
			"m= z=new":     "",
			"a=cache b=kv": "",
		},
		"a=one b=two": {
			"a=one b=":    "set fullnameOverride=two",
			"a=one c=new": "set fullnameOverride=two",
			"a=one":       "",
		},
	} {
		dir, values := parentOf(t, before)
		installed := mustDeploy(t, dir, nil, values)
		for groups, want := range upgrades {
			dir, values = parentOf(t, groups)
			requireOutcome(t, dir, installed, values, want)
		}
	}
}

func TestNestedSubchartIsAdded(t *testing.T) {
	t.Parallel()
	dir := parentChart(t)
	const first = "gosentinel: {image: {repository: x}}\n"
	installed := mustDeploy(t, dir, nil, first)
	require.NoError(t, os.CopyFS(dir+"/charts/shop", os.DirFS(parentChart(t))))
	upgraded := mustDeploy(t, dir, installed, first+"shop: {gosentinel: {image: {repository: x}, fullnameOverride: nested}}")
	require.Contains(t, upgraded, "StatefulSet/nested-server")
}

// Another alias renames the ConfigMap, which must not hide the installed settings.
func TestRenamedAliasKeepsItsMasterName(t *testing.T) {
	t.Parallel()
	dir, values := parentOf(t, "a=")
	installed := mustDeploy(t, dir, nil, values)
	dir, values = parentOf(t, "b=")
	requireOutcome(t, dir, installed, values, "")
	requireOutcome(t, dir, installed, "b: {image: {repository: x}, sentinel: {masterSet: other}}", "masterSet cannot change")
}

// Rule: M-32.
func TestVolumesMustFitTheData(t *testing.T) {
	t.Parallel()
	memory := func(limit string) string { return "server: {resources: {limits: {memory: " + limit + "}}}\n" }
	requireOutcome(t, chartDir, nil, memory("4Gi"), "")
	requireOutcome(t, chartDir, nil, memory("5Gi"), "it needs 10240Mi")
	requireOutcome(t, chartDir, nil, memory("5Gi")+"persistence: {enabled: false}", "")
	undersized := mustDeploy(t, chartDir, nil, memory("5Gi")+"persistence: {allowUndersized: true}")
	requireOutcome(t, chartDir, undersized, memory("5Gi"), "")
	requireOutcome(t, chartDir, undersized, memory("6Gi"), "it needs 12288Mi")
	delete(undersized, "StatefulSet/cache-server") // as while the volumes grow
	requireOutcome(t, chartDir, undersized, memory("5Gi")+"persistence: {size: 9Gi}", "")
}

// Rule: M-32.
func TestUnquotedVersionIsRefused(t *testing.T) {
	t.Parallel()
	const unquoted = "server: {image: {tag: 8.0}}"
	requireOutcome(t, chartDir, nil, unquoted, "server.image.tag was read as the number 8")
	dated := mustDeploy(t, chartDir, nil, "{image: {tag: 20260101}, metrics: {image: null}}")
	require.Contains(t, fmt.Sprint(dated), "image:gosentinel:20260101 ")
	requireOutcome(t, chartDir, dated, unquoted, "server.image.tag was read as the number 8")
	requireOutcome(t, chartDir, mustDeploy(t, chartDir, nil, `server: {image: {tag: "8"}}`), unquoted, "")
}

// Rule: M-33.
func TestGlobalValuesOfOtherChartsAreRefused(t *testing.T) {
	t.Parallel()
	const foreign = "global: {defaultStorageClass: fast}"
	requireOutcome(t, chartDir, nil, foreign, "global.defaultStorageClass has no effect")
	installed := mustDeploy(t, chartDir, nil, "global: {cattle: {clusterId: local}}")
	requireOutcome(t, chartDir, installed, foreign, "")
	dir, values := parentOf(t, "a=")
	requireOutcome(t, dir, nil, values+foreign, "")
}
