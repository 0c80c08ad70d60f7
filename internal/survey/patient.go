package survey

import (
	"cmp"
	"context"
	"time"
)

// Patient returns an Asker that connects as a does but waits up to timeout for each
// reply. Commands that change something need it: their replies wait for a disk write
// and for peers.
func (a *Asker) Patient(timeout time.Duration) *Asker {
	o := a.options
	o.replyTimeout = timeout
	return New(o)
}

// AskWithin is Ask with a longer timeout for this command alone. If ctx ends first, it closes the connection.
func (a *Asker) AskWithin(ctx context.Context, timeout time.Duration, address string, command ...string) (any, error) {
	answer := a.askAll(ctx, address, [][]string{command}, max(timeout, patience))[0]
	return answer.Value, answer.Err
}

func (a *Asker) replyTimeout() time.Duration { return cmp.Or(a.options.replyTimeout, patience) }

// patientDial covers a lost SYN, or a TLS handshake on a busy host. It is shorter than the wait for
// a reply, because every unreachable host delays a command by that much.
const patientDial = 3 * time.Second

func (a *Asker) dialTimeout() time.Duration {
	if a.options.replyTimeout == 0 {
		return patience
	}
	return patientDial
}
