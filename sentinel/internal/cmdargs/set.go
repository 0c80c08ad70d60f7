package cmdargs

import (
	"slices"
	"strings"

	"gosentinel/conf"
	"gosentinel/sentinel/internal/refusal"
)

// Option is one option of SENTINEL SET, with as many values as it takes.
//
// Rule: K-2.10.
type Option struct {
	*conf.Option // nil if the option is unknown or lacks values

	Typed string // its name as the client wrote it
	Args  []string
}

// maxOptions limits the options of one SENTINEL SET, because each causes an event and the step blocks all other
// work. It far exceeds the number of distinct options.
const maxOptions = 2 * conf.MaxRenames

// HasTooManyOptions reports whether args has more words than maxOptions options with two values each.
func HasTooManyOptions(args [][]byte) bool { return len(args) > 3*maxOptions }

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

// Target describes the master or cluster whose options SENTINEL SET changes.
type Target struct {
	IsCluster     bool
	PassFile      *conf.SecretFile // the file that overrides auth-pass, or nil
	DeniesScripts bool
	NotExecutable []string // the scripts of the command that cannot be run
}

// Apply stores the option in options, or returns why it is rejected.
func (o Option) Apply(options *conf.Options, to Target) refusal.Reason {
	if why := o.whyForbidden(to); why != nil {
		return why
	}
	before := options.Clone()
	if bad, ok := o.Set(options, o.Args); !ok {
		return refusal.InvalidSetValue{Option: Echo(o.Typed), Value: Echo(bad)}
	}
	// An older conflict is tolerated, so that it can be repaired one option at a time.
	if options.HasConflict() && !before.HasConflict() {
		conflict := options.Conflict()
		*options = before
		return refusal.Quoted("ERR " + conflict)
	}
	return nil
}

// whyForbidden returns why the option must not be set, whatever the other options are, or nil.
//
// Rule: CL-2.
func (o Option) whyForbidden(to Target) refusal.Reason {
	switch {
	case o.Option == nil:
		return refusal.UnknownSetOption{Option: Echo(o.Typed)}
	case slices.ContainsFunc(o.Args, func(s string) bool { return !conf.ValidText(s) }):
		return refusal.Quoted(InvalidCharacter)
	case to.IsCluster && !o.IsOf(conf.OfClusters):
		return refusal.NotForClusters{Option: Echo(o.Typed)}
	case !to.IsCluster && !o.IsOf(conf.OfMasters):
		return refusal.UnknownSetOption{Option: Echo(o.Typed)}
	case to.PassFile != nil && o.Name == "auth-pass":
		return refusal.Quoted(OverriddenBy(to.PassFile))
	case o.IsScript() && to.DeniesScripts:
		return refusal.ScriptsDenied
	case o.IsScript() && o.Args[0] != "" && slices.Contains(to.NotExecutable, o.Args[0]):
		return refusal.Quoted("ERR " + o.Script)
	}
	return nil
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
