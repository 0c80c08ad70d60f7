package refusal

// NotForClusters is an option of SENTINEL SET that only a plain master has.
//
// Rule: CL-2.
type NotForClusters struct{ Option string }

func (r NotForClusters) String() string {
	return "ERR Option '" + r.Option + "' does not apply to a cluster"
}
