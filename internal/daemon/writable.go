package daemon

import (
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"gosentinel/sentinel"
)

// writablePeriod is that of the findings, which report the result.
const writablePeriod = 10 * time.Second

// watchWritable has the core try a save when the state's directory ceases to be writable, as after a
// remount. It acts only on a change, because a file in a read-only directory may be written in place.
//
// Rule: O-147.
func (p *service) watchWritable() {
	isWritable := func() bool { return unix.Access(filepath.Dir(p.node.persister.path), unix.W_OK) == nil }
	for was := isWritable(); wait(p.ctx, writablePeriod); {
		is := isWritable()
		if was && !is {
			p.node.inbox.put(item{input: sentinel.StateUnwritable{}})
		}
		was = is
	}
}
