package advice

import (
	"regexp"
	"strings"

	"gosentinel/internal/rules/membership"
	"gosentinel/internal/wire/syntax"
)

// Suggestion is a command that a text suggests.
//
// Rule: O-53a.
type Suggestion struct {
	// Quoted is the part of the text that stands for Command.
	Quoted  string `json:"quoted"`
	Command string `json:"command"`
	// Args is what follows the program's name, and "" unless that is gosentinel.
	Args string `json:"args,omitempty"`
	// Connects says that the command needs an Invocation's prefix and options to reach a Sentinel.
	Connects bool `json:"connects,omitzero"`
}

var quotedCommand = regexp.MustCompile("(?:^|[ (])(`[^` ][^`]*`)")

// Suggestions returns the commands of a text. Supervisors and peers send their steps as text, so the
// text is the only form that every step has. A backtick in one of the masters' names delimits nothing.
func Suggestions(text string, names []string) (found []Suggestion) {
	if !strings.Contains(text, "`") {
		return nil
	}
	masked := []byte(text)
	for _, name := range names {
		cluster, _, _ := strings.Cut(name, "/")
		for _, form := range []string{name, syntax.LiteralPattern(name), cluster} {
			if !strings.Contains(form, "`") {
				continue
			}
			for k := range len(text) {
				if strings.HasPrefix(text[k:], form) {
					copy(masked[k:], strings.Repeat("_", len(form)))
				}
			}
		}
	}
	for _, at := range quotedCommand.FindAllSubmatchIndex(masked, -1) {
		s := Suggestion{Quoted: text[at[2]:at[3]], Command: text[at[2]+1 : at[3]-1]}
		args, isGosentinel := strings.CutPrefix(s.Command, program+" ")
		if isGosentinel {
			subcommand, _, _ := strings.Cut(args, " ")
			s.Args, s.Connects = args, subcommand != "init" && subcommand != "apply"
		}
		found = append(found, s)
	}
	return found
}

// Invocation makes a command of this program reach a Sentinel: Prefix + Program + " " + arguments + Options.
// Its fields are quoted for a shell.
//
// Rule: O-53a.
type Invocation struct {
	Prefix  string `json:"prefix"`
	Program string `json:"program"`
	Options string `json:"options"`
}

// Invocation is that of a group whose hosts or pods have a profile with the addresses, the login
// and the certificates. sentinelHost is the Sentinel's announced host. It reports false for other groups.
func (g Group) Invocation(sentinelHost string) (Invocation, bool) {
	pod, namespace, isPod := membership.ParsePodName(sentinelHost)
	switch {
	case g.Deployment == Init:
		return Invocation{Prefix: "sudo ", Program: program, Options: " --profile " + syntax.ShellWord(g.Name)}, true
	case g.Deployment == Chart && isPod:
		return Invocation{Prefix: "kubectl exec -it " + syntax.ShellWord(pod) + " -n " + syntax.ShellWord(namespace) + " -c sentinel -- ", Program: program}, true
	}
	return Invocation{}, false
}
