package cmdargs

import (
	"strings"

	"gosentinel/conf"
)

// Option is one option of SENTINEL SET, with as many values as it takes.
//
// Rule: K-2.10.
type Option struct {
	*conf.Option // nil if the option is unknown or lacks values

	Typed string // its name as the client wrote it
	Args  []string
}

// FirstOption parses the option at the start of args.
func FirstOption(args [][]byte) Option {
	o := Option{Typed: string(args[0])}
	found := conf.FindOption(o.Typed)
	if found == nil || len(args) <= found.Values {
		return o
	}
	o.Option = found
	for _, v := range args[1 : 1+found.Values] {
		o.Args = append(o.Args, string(v))
	}
	return o
}

// Redacted returns the option as the +set event shows it, without a password.
func (o Option) Redacted() string {
	if o.Secret {
		return o.Typed + " ******"
	}
	return o.Typed + " " + strings.Join(o.Args, " ")
}

// ScriptPaths returns the scripts that the options name, up to the first invalid option.
func ScriptPaths(options [][]byte) []string {
	var paths []string
	for len(options) > 0 {
		o := FirstOption(options)
		if o.Option == nil {
			break
		}
		if o.IsScript() && o.Args[0] != "" {
			paths = append(paths, o.Args[0])
		}
		options = options[1+o.Values:]
	}
	return paths
}
