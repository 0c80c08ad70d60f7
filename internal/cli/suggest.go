package cli

import (
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"gosentinel/internal/wire/syntax"
)

// This file completes suggested commands, so that they reach the same Sentinels when they are pasted.
//
// Rule: O-142.

// The users that init and the Helm chart create.
const (
	readOnlyUser = "viewer"
	adminUser    = "admin"
)

// routeFlags choose the Sentinels, and loginFlags the user. No flag that can hold a password is listed.
var (
	routeFlags = []string{"profile", "config", "sentinel", "uri", "host", "port", "socket", "tls", "cacert", "cacertdir", "cert", "key", "sni", "insecure"}
	loginFlags = []string{"user", "pass-file", "askpass"}
	// instanceFlags exist only on the commands that log in to the servers.
	instanceFlags = []string{"instance-user", "instance-pass-file", "instance-askpass"}
)

// givenOptions are parts of the command line. Each option in them has a space before it.
type givenOptions struct{ route, login, instanceLogin string }

// readGivenOptions must run before a profile sets flags.
func readGivenOptions(c *cobra.Command) givenOptions {
	return givenOptions{optionsOf(c, routeFlags), optionsOf(c, loginFlags), optionsOf(c, instanceFlags)}
}

var urlPassword = regexp.MustCompile(`(://[^:@/]*):[^/]*@`)

func optionsOf(c *cobra.Command, names []string) (options string) {
	for _, name := range names {
		flag := c.Flags().Lookup(name)
		if flag == nil || !flag.Changed {
			continue
		}
		values := []string{flag.Value.String()}
		if list, isList := flag.Value.(pflag.SliceValue); isList {
			values = list.GetSlice()
		}
		for _, value := range values {
			switch {
			case flag.NoOptDefVal == "":
				options += " --" + name + " " + syntax.ShellWord(urlPassword.ReplaceAllString(value, "$1@"))
			case value == flag.NoOptDefVal:
				options += " --" + name
			default:
				options += " --" + name + "=" + syntax.ShellWord(value)
			}
		}
	}
	return options
}

// changeOptions are those for a command that changes the group, which the read-only user may not.
func (s *session) changeOptions() string {
	if s.reach.user == readOnlyUser {
		return s.given.route + " --user " + adminUser + " --askpass"
	}
	return s.given.route + s.given.login
}

var (
	suggestedCommand = regexp.MustCompile("`gosentinel [^`]*`")
	// changingCommands are those that findings suggest and that connect to a Sentinel, unlike init and apply.
	changingCommands = []string{"failover", "forget", "maintenance", "ack", "config", "finish-migration"}
)

// withOptions completes the commands in backticks in a Sentinel's text.
func (s *session) withOptions(text string) string {
	return suggestedCommand.ReplaceAllStringFunc(text, func(quoted string) string {
		command := strings.Trim(quoted, "`")
		_, arguments, _ := strings.Cut(command, " ")
		subcommand, _, _ := strings.Cut(arguments, " ")
		if !slices.Contains(changingCommands, subcommand) {
			return quoted
		}
		return "`" + command + s.changeOptions() + "`"
	})
}
