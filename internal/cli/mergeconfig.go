package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gosentinel/conf"
	"gosentinel/internal/daemon"
)

// mergeConfigCommand prints a config file that needs no state file.
//
// Rule: R-23.
func mergeConfigCommand() *cobra.Command {
	var target string
	c := &cobra.Command{
		Use:   "merge-config FILE [-- OPTION...]",
		Short: "Merge sentinel.conf with its state file, for a rollback",
		Long: "Prints one config file with the effective settings, the current masters, the\n" +
			"epochs and the ACL users. Includes are expanded and the state file is merged\n" +
			"in. With --for, Redis Sentinel can start with it. After --, give the options\n" +
			"that the Sentinel is started with, if any.\n\n" +
			"It changes no file. The output contains the passwords, except those that are\n" +
			"read from password files. Stop the Sentinel first, and redirect the output to\n" +
			"a new file.\n\n" +
			"Exit status: 0 printed; 1 invalid or unreadable configuration; 2 usage error.",
		Example: `  # Prepare a rollback to Redis Sentinel 7.0
  umask 077
  gosentinel merge-config sentinel.conf --for redis-7.0 > merged.conf`,
		Args: func(cmd *cobra.Command, args []string) error {
			if dash := cmd.ArgsLenAtDash(); dash != 1 && (dash >= 0 || len(args) != 1) {
				return errors.New("expected one config file, and the Sentinel's options only after --")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			return mergeConfig(args[0], args[1:], target, cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	c.Flags().StringVar(&target, "for", "", "omit ACL rules that this `version` of Redis Sentinel lacks, and fail if it would reject the result: "+
		strings.Join(conf.OriginalNames(), ", "))
	complete(c, "for", conf.OriginalNames())
	wrongUsage(c)
	return c
}

func mergeConfig(file string, options []string, target string, out, messages io.Writer) error {
	version, known := conf.FindOriginal(target)
	if target != "" && !known {
		return &failure{statusUsage, fmt.Errorf("--for must be one of %s, not %q", strings.Join(conf.OriginalNames(), ", "), target)}
	}
	if info, err := os.Stat(file); err == nil && info.IsDir() {
		return fmt.Errorf("%s is a directory", file)
	} else if err == nil && info.Mode().IsRegular() && info.Size() == 0 {
		return fmt.Errorf("%s is empty; a redirection to the same file truncates it before it is read", file)
	}
	report := daemon.ReadConfig(file, options)
	if report.Failed() {
		return rejected(messages, report, file, "the configuration is invalid")
	}
	cfg := report.Config
	if err := checkMergeInputs(file, cfg, out); err != nil {
		return err
	}
	for _, line := range cfg.Log {
		fmt.Fprintln(messages, line.Text)
	}
	for _, f := range cfg.State.SecretFiles {
		fmt.Fprintf(messages, "WARNING: Redis Sentinel ignores '%s' and would run without that password. "+
			"Add the password from %s to the merged file.\n", f, f.Path)
	}
	merged := report.Merged(version)
	if _, err := out.Write(merged); err != nil || !known {
		return err
	}
	check := daemon.CheckConfig("", merged)
	if check.For(version); check.Failed() {
		return rejected(messages, check, "<output>", version.String()+" would reject the output; correct the lines above in the merged file")
	}
	return nil
}

// checkMergeInputs requires the saved state, without which the output could name a former
// master, and an output that is neither of the two files.
func checkMergeInputs(file string, cfg *conf.Config, out io.Writer) error {
	state := cfg.State.StateFile
	switch {
	case state != "" && cfg.Saved.Text == nil:
		return fmt.Errorf("the state file %s does not exist; run this command on the Sentinel's host, in its working directory", state)
	case state != "" && len(cfg.Saved.Text) == 0:
		return fmt.Errorf("the state file %s is empty, so the current masters are unknown; "+
			"start the Sentinel, let it learn them from its peers, and repeat the command with its output in a new file", state)
	}
	for _, input := range []string{file, state} {
		if writesTo(out, input) {
			return fmt.Errorf("the output would be written to the input %s; redirect it to a new file", input)
		}
	}
	return nil
}

// writesTo reports whether out is the regular file at path.
func writesTo(out io.Writer, path string) bool {
	f, isFile := out.(*os.File)
	if !isFile {
		return false
	}
	opened, openedErr := f.Stat()
	named, namedErr := os.Stat(path)
	return openedErr == nil && namedErr == nil && named.Mode().IsRegular() && os.SameFile(opened, named)
}

// rejected prints the errors of a report and returns the command's error.
func rejected(messages io.Writer, report *conf.Report, name, summary string) error {
	problems := slices.DeleteFunc(report.Problems, func(p conf.Problem) bool { return p.Severity != conf.IsError })
	if err := writeProblems(messages, inOrder(problems, name), "text"); err != nil {
		return err
	}
	return errors.New(summary)
}
