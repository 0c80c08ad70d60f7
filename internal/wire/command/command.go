package command

import "strings"

// ID numbers the commands and subcommands of a Table from 0, densely; it is
// the same for every Table of one build.
type ID uint8

// MaxCommands is above every ID.
const MaxCommands = 128

// Flags is a set of command flags.
type Flags uint16

// The flags in the order in which COMMAND shows them.
const (
	Admin Flags = 1 << iota
	PubSub
	NoScript
	Loading
	Stale
	Fast
	NoAuth // allowed before authentication, never refused by ACL
	NoMulti
	AllowBusy
)

// Names lists the flags in the order of COMMAND.
func (f Flags) Names() []string {
	return pick(uint32(f), "admin", "pubsub", "noscript", "loading", "stale", "fast", "no_auth", "no_multi", "allow_busy")
}

// Command is one command or subcommand. Commands are immutable and may be
// compared by pointer within one Table.
type Command struct {
	ID          ID
	Name        string // original name, lower case: `sentinel`, `masters`
	FullName    string // `sentinel`, `sentinel|masters`
	Parent      *Command
	AliasOf     *Command // of which this is another spelling; nil of none
	Arity       int      // all words of the request; negative: at least
	Flags       Flags
	Categories  Categories
	Tips        []string
	Docs        Docs
	Subcommands []*Command // by name; empty for a plain command
	help        string     // what Help says of the subcommands
	// Actions are the nested subcommands that write, of a command that otherwise reads.
	Actions []Action
}

// Action is a nested subcommand that needs the permission of a second command. ACL rules cannot name
// it, so allowing its command for reading would otherwise allow it too.
//
// Rule: K-2.25.
type Action struct {
	Word  string // lower case; it follows the name of the master or cluster
	Needs *Command
}

// actionPosition is the index of an Action's word in a request: SENTINEL <subcommand> <name> <action>.
const actionPosition = 3

// AlsoNeeds returns the second command whose permission a request for c needs, or nil.
func (c *Command) AlsoNeeds(args [][]byte) *Command {
	if len(args) <= actionPosition {
		return nil
	}
	for _, action := range c.Actions {
		// The handlers compare with strings.ToUpper or EqualFold, which also accept some non-ASCII letters.
		if strings.EqualFold(strings.ToUpper(string(args[actionPosition])), action.Word) {
			return action.Needs
		}
	}
	return nil
}

// Canonical is the command whose permission this one has: that of which it is
// another spelling, or itself.
//
// Rule: K-2.17.
func (c *Command) Canonical() *Command {
	if c.AliasOf != nil {
		return c.AliasOf
	}
	return c
}

// Accepts tells whether a request of n words, command included, has the right
// number of them.
func (c *Command) Accepts(n int) bool {
	if c.Arity < 0 {
		return n >= -c.Arity
	}
	return n == c.Arity
}

// Help gives the lines of `<container> HELP`, each a simple string; typed is
// the command word of the request. Nil if the command has no HELP. SENTINEL's
// lines are those of 7.2.4; of the others the usage lines are, and the number of lines.
//
// Rule: K-2.16, appendix A.
func Help(container *Command, typed string) []string {
	if container.help == "" {
		return nil
	}
	lines := []string{strings.ToUpper(typed) + " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:"}
	lines = append(lines, strings.Split(container.help[1:], "\n")...)
	return append(lines, "HELP", "    Print this help.")
}

// Docs is what COMMAND DOCS tells of a command; an empty field is not shown.
type Docs struct {
	Summary         string
	Since           string
	Group           string
	Complexity      string
	DocFlags        []string
	DeprecatedSince string
	ReplacedBy      string
	History         []Change
	Arguments       []Argument
}

// Change is one line of the history of a command.
type Change struct{ Version, Text string }

// Argument is one argument in COMMAND DOCS; an empty field is not shown.
type Argument struct {
	Name            string
	Type            ArgType
	DisplayText     string // of every argument but OneOf and Block
	Token           string
	Since           string
	DeprecatedSince string
	Flags           []string // optional, multiple, multiple_token
	Arguments       []Argument
}

// ArgType is the type of an argument as COMMAND DOCS spells it.
type ArgType string

// The types of arguments that Sentinel's commands have.
const (
	String    ArgType = "string"
	Integer   ArgType = "integer"
	Pattern   ArgType = "pattern"
	PureToken ArgType = "pure-token"
	OneOf     ArgType = "oneof"
	Block     ArgType = "block"
)

// pick gives the names whose bit is set.
func pick(bits uint32, names ...string) []string {
	var out []string
	for i, name := range names {
		if bits&(1<<i) != 0 {
			out = append(out, name)
		}
	}
	return out
}

func lowerByte(b byte) byte {
	if 'A' <= b && b <= 'Z' {
		return b + 'a' - 'A'
	}
	return b
}
