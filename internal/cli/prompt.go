package cli

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"golang.org/x/term"
)

// isInteractive reports whether all standard streams are terminals. A script that was started
// from a terminal inherits its input, but usually redirects some output.
func isInteractive(c *cobra.Command) bool {
	return isTerminal(c.InOrStdin()) && isTerminal(c.OutOrStdout()) && isTerminal(c.ErrOrStderr())
}

func isTerminal(stream any) bool {
	file, isFile := stream.(*os.File)
	return isFile && term.IsTerminal(int(file.Fd()))
}

// askYes prompts with a question and reports whether the reply is yes. Ctrl-C counts as no.
//
// Rule: O-64.
func askYes(c *cobra.Command, question string) bool {
	ctx, stop := signal.NotifyContext(c.Context(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	c.PrintErr(question + " Type yes: ")
	reply := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(c.InOrStdin()).ReadString('\n') // the end of the input counts as no
		reply <- line
	}()
	select {
	case line := <-reply:
		return strings.TrimSpace(line) == "yes"
	case <-ctx.Done():
		c.PrintErrln()
		return false
	}
}

// prompt returns an error unless the operator confirms an action.
func (s *session) prompt(question, action string) error {
	if s.unattended() {
		return &failure{statusUsage, errors.New("cannot prompt for confirmation because standard input is not a terminal: pass --yes")}
	}
	confirmed := askYes(s.cmd, question)
	if !confirmed {
		return &failure{statusNotSo, fmt.Errorf("%s canceled", action)}
	}
	return nil
}
