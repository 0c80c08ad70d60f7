package survey

import "time"

// Patient returns an Asker that connects as a does but waits up to timeout for each
// reply. Commands that change something need it: their replies wait for a disk write
// and for peers.
func (a *Asker) Patient(timeout time.Duration) *Asker {
	o := a.options
	o.replyTimeout = timeout
	return New(o)
}
