package defaults

import "slices"

// withdrawUnreachableAfter removes the line that init wrote for synchronous mode, once the operator has turned that
// mode off. A failover after so short an outage would then lose writes. Any other value is the operator's choice.
//
// Rule: M-51.
func (f *file) withdrawUnreachableAfter() {
	key := "#gosentinel unreachable-after " + f.Name
	generated, isGenerated := last(f.template, key)
	k := slices.IndexFunc(f.lines, func(l line) bool { return l.is(generated.text) })
	if !isGenerated || k < 0 {
		return
	}
	all, isComplete := f.effective()
	mode, isSet := last(all, "#gosentinel sync-replicas "+f.Name)
	isSynchronous := isSet && !mode.is("#gosentinel sync-replicas "+f.Name+" 0")
	if isSynchronous || !isComplete {
		return
	}
	f.lines = slices.Delete(f.lines, k, k+1)
	f.supplied = append(f.supplied, Supplied{File: f.name, Key: key, Old: generated.text})
}
