package cli

import (
	"os"
	"regexp"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"gosentinel/internal/proxy/proxyd"
)

// The manual defines what must keep working, so its reference names every visible flag.
func TestReferenceListsEveryFlag(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/cli.md")
	require.NoError(t, err)
	// Compare whole names, so that --keys does not stand in for --key.
	listed := map[string]bool{}
	for _, name := range regexp.MustCompile(`--[a-z][a-z0-9-]*`).FindAllString(string(page), -1) {
		listed[name] = true
	}
	var visit func(c *cobra.Command)
	visit = func(c *cobra.Command) {
		if c.Hidden {
			return
		}
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden && !listed["--"+f.Name] {
				t.Errorf("docs/reference/cli.md lacks --%s of %q", f.Name, c.CommandPath())
			}
		})
		for _, sub := range c.Commands() {
			visit(sub)
		}
	}
	visit(Root(nil))
}

// The proxy parses its own flags, which are also the options of its file.
func TestReferenceListsEveryProxyOption(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/settings.md")
	require.NoError(t, err)
	for _, o := range proxyd.Options() {
		if !regexp.MustCompile("`" + o.Name + "`").Match(page) {
			t.Errorf("docs/reference/settings.md lacks the proxy option %s", o.Name)
		}
	}
}
