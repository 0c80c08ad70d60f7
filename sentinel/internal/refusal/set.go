package refusal

// Set is a reason to reject SENTINEL SET. Its text is the error reply.
//
// Rule: K-2.10.
type Set string

func (r Set) String() string { return string(r) }

// Reasons to reject SENTINEL SET that have no values.
const (
	ScriptsDenied  Set = "ERR Reconfiguration of scripts path is denied for security reasons. Check the deny-scripts-reconfig configuration directive in your Sentinel configuration"
	TooManyOptions Set = "ERR Too many options for SENTINEL SET"
)

// UnknownSetOption is an option that does not exist or lacks values.
type UnknownSetOption struct{ Option string }

func (r UnknownSetOption) String() string {
	return "ERR Unknown option or number of arguments for SENTINEL SET '" + r.Option + "'"
}

// InvalidSetValue is a value that its option does not accept.
type InvalidSetValue struct{ Option, Value string }

func (r InvalidSetValue) String() string {
	return "ERR Invalid argument '" + r.Value + "' for SENTINEL SET '" + r.Option + "'"
}
