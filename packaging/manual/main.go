// Command manual writes gosentinel's man pages and shell completions to a directory
// laid out like /usr/share. Run it from the packaging directory: manual DIRECTORY.
package main

import (
	"cmp"
	"log"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"

	"gosentinel/internal/cli"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 {
		log.Fatal("usage: manual DIRECTORY")
	}
	if err := write(os.Args[1], ".."); err != nil {
		log.Fatal(err)
	}
}

// write writes all pages and completions below share, with the texts of the
// repository at source.
//
// Rule: O-95.
func write(share, source string) error {
	root := cli.Root(nil)
	root.Use = "gosentinel" + strings.TrimPrefix(root.Use, root.Name()) // redis-sentinel(1) belongs to Redis
	root.DisableAutoGenTag = true

	proxy, err := section(settingsPath(source), "Proxy options")
	if err != nil {
		return err
	}
	for _, c := range root.Commands() {
		if c.Name() == "proxy" {
			c.Long = cmp.Or(c.Long, c.Short+".") + "\n\n" + proxy
		}
	}
	settings, err := settingsPage(source)
	if err != nil {
		return err
	}

	man1, man5 := filepath.Join(share, "man", "man1"), filepath.Join(share, "man", "man5")
	for _, dir := range []string{man1, man5} {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
	}
	if err := os.WriteFile(filepath.Join(man5, "gosentinel.conf.5"), settings, 0o644); err != nil {
		return err
	}
	if err := completions(root, share); err != nil {
		return err
	}
	plain(root)
	return doc.GenManTree(root, &doc.GenManHeader{Section: "1", Source: "gosentinel", Manual: "gosentinel"}, man1)
}

// plain has the usage of c and all below it shown as it stands: what is in angle
// brackets is no HTML, and commands that read their own flags have none of cobra's.
func plain(c *cobra.Command) {
	c.Use = strings.NewReplacer("<", `\<`, ">", `\>`).Replace(c.Use)
	c.Use = strings.Replace(c.Use, "[options]", "[flags]", 1) // or cobra appends its own
	if c.DisableFlagParsing {
		c.DisableFlagsInUseLine = true
		c.InitDefaultHelpFlag()
		c.Flags().Lookup("help").Hidden = true
	}
	for _, sub := range c.Commands() {
		plain(sub)
	}
}

// completions writes those of bash, zsh and fish, if the program can be asked by
// them, which is so if it has the sub-command that prints them.
func completions(root *cobra.Command, share string) error {
	if c, _, err := root.Find([]string{"completion"}); err != nil || c == root {
		return nil
	}
	for _, shell := range []struct {
		path  string
		write func(string) error
	}{
		{"bash-completion/completions/gosentinel", func(path string) error { return root.GenBashCompletionFileV2(path, true) }},
		{"zsh/vendor-completions/_gosentinel", root.GenZshCompletionFile}, // where Debian's zsh looks
		{"zsh/site-functions/_gosentinel", root.GenZshCompletionFile},     // and where that of others does
		{"fish/vendor_completions.d/gosentinel.fish", func(path string) error { return root.GenFishCompletionFile(path, true) }},
	} {
		path := filepath.Join(share, filepath.FromSlash(shell.path))
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := shell.write(path); err != nil {
			return err
		}
	}
	return nil
}
