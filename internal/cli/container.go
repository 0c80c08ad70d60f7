package cli

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"gosentinel/internal/survey"
	"gosentinel/internal/sys/safefile"
)

// These commands replace cp and redis-cli in an image that has no shell.

// Rule: M-30.
func copyBinaryCommand() *cobra.Command {
	c := &cobra.Command{
		Use:     "copy-binary DIRECTORY",
		Short:   "Copy this program into a volume",
		Long:    "Writes DIRECTORY/gosentinel, so that a stock Redis or Valkey image can run it.",
		Example: "  gosentinel copy-binary /opt/gosentinel",
		Args:    arguments(0, "DIRECTORY"),
		RunE:    func(_ *cobra.Command, args []string) error { return copyBinary(args[0]) },
	}
	wrongUsage(c)
	return c
}

// copyBinary renames the copy into place, because an earlier one may be running.
func copyBinary(dir string) error {
	path, err := os.Executable()
	if err != nil {
		return err
	}
	source, err := os.Open(path)
	if err != nil {
		return err
	}
	defer source.Close()
	return safefile.Replace(filepath.Join(dir, defaultName), 0o755, source)
}

// Rule: M-30.
func checkWriteCommand() *cobra.Command {
	var r reach
	c := &cobra.Command{
		Use:   "check-write -u URL",
		Short: "Write and read a key, as an application would",
		Long: "Sets a random key under gosentinel:check: for one minute, and reads it back.\n" +
			"Here the connection options describe a proxy or a server, not a Sentinel.",
		Example: "  gosentinel check-write -u redis://10.0.0.1:6380 --pass-file app.pass",
		Args:    arguments(0),
		RunE: func(c *cobra.Command, _ []string) error {
			if !slices.ContainsFunc([]string{"uri", "port", "socket"}, c.Flags().Changed) {
				return &failure{statusUsage, errors.New("give the endpoint with -u, -p or -s")}
			}
			if !c.Flags().Changed("port") {
				r.port = 6379
			}
			login, err := r.options(c)
			if err != nil {
				return &failure{statusUsage, err}
			}
			client := survey.New(login)
			defer client.Close()
			address, key, value := r.addresses()[0], "gosentinel:check:"+rand.Text(), rand.Text()
			replies := client.AskAll(c.Context(), address, [][]string{{"SET", key, value, "EX", "60"}, {"GET", key}})
			err = cmp.Or(replies[0].Err, replies[1].Err)
			if err == nil && replies[1].Text() != value {
				err = errors.New(address + " did not return the value that was written")
			}
			if err != nil {
				return &failure{statusNotSo, withTLSAdvice(err)}
			}
			_, err = fmt.Fprintln(c.OutOrStdout(), "Wrote and read a key at", printable(address))
			return err
		},
	}
	r.register(c)
	wrongUsage(c)
	return c
}
