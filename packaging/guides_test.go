package packaging

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"
)

// pageSection returns the text below a second-level heading of a page.
func pageSection(t *testing.T, page, heading string) string {
	t.Helper()
	_, text, found := strings.Cut(read(t, page), "\n## "+heading+"\n")
	require.True(t, found, "%s has no section %q", page, heading)
	text, _, _ = strings.Cut(text, "\n## ")
	return text
}

var indentedBlock = regexp.MustCompile(`(?m)(^    .*\n?)+`)

// codeBlock returns the first code block of a page that contains a text.
func codeBlock(t *testing.T, page, containing string) string {
	t.Helper()
	for _, block := range indentedBlock.FindAllString(read(t, page), -1) {
		if strings.Contains(block, containing) {
			return strings.ReplaceAll("\n"+block, "\n    ", "\n")[1:]
		}
	}
	require.Failf(t, "missing code block", "%s has no code block with %q", page, containing)
	return ""
}

// yamlBlock returns the first YAML block below a third-level heading of a page.
func yamlBlock(t *testing.T, page, heading string) (document map[string]any) {
	t.Helper()
	block := regexp.MustCompile("(?s)\n### " + heading + "\n.*?```yaml\n(.*?)```").FindStringSubmatch(read(t, page))
	require.NotNil(t, block, "%s has no YAML below %q", page, heading)
	require.NoError(t, yaml.Unmarshal([]byte(block[1]), &document))
	return document
}

// Kubernetes starts the application after a native sidecar's startup probe has passed, and stops the sidecar last.
func TestSidecarOutlivesTheApplication(t *testing.T) {
	sidecar := at(yamlBlock(t, containerGuide, "Run the proxy as a sidecar"), "spec", "initContainers").([]any)[0]
	require.Equal(t, "Always", at(sidecar, "restartPolicy"))
	require.Equal(t, "/livez", at(sidecar, "startupProbe", "httpGet", "path"), "an outage of the group must not keep the application from starting")
	require.Contains(t, fmt.Sprint(at(sidecar, "args")), fmt.Sprintf("--http :%d ", at(sidecar, "startupProbe", "httpGet", "port")))
}

// Compose stops a service before those that it depends on.
func TestComposeStopsTheApplicationFirst(t *testing.T) {
	var example struct {
		Services map[string]struct {
			DependsOn []string `yaml:"depends_on"`
		}
	}
	require.NoError(t, yaml.Unmarshal([]byte(read(t, "deploy/compose/compose.yaml")), &example))
	servers := []string{"server-1", "server-2", "server-3"}
	require.Equal(t, servers, example.Services["proxy"].DependsOn)
	for _, server := range servers {
		require.Equal(t, []string{"sentinel-1", "sentinel-2", "sentinel-3"}, example.Services[server].DependsOn)
	}

	// Package integration/proxy runs this proxy's command and health check.
	services := yamlBlock(t, "docs/spec/deployment.md", "A local proxy for containers")["services"]
	require.Equal(t, "service_healthy", at(services, "app", "depends_on", "proxy", "condition"))
	require.Nil(t, at(services, "proxy", "network_mode"), "it would make the proxy depend on the application")
}
