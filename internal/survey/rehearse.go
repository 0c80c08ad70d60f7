package survey

import "context"

// Rehearse has a node queue commands behind a MULTI, which is never followed by an
// EXEC: what it would permit is QUEUED, and nothing is carried out. The error is why
// there could be no MULTI; then no command was sent. It has a connection of its own,
// which is never made again: on a new one the commands would have no MULTI before them.
//
// Rule: O-72.
func (a *Asker) Rehearse(ctx context.Context, address string, commands [][]string) ([]Answer, error) {
	select {
	case a.turns <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	defer func() { <-a.turns }()
	socket, err := a.dial(ctx, address)
	if err != nil {
		return nil, errorAt(address, err)
	}
	c := newConnection(socket)
	defer c.Close()
	err = c.logIn(ctx, a.replyTimeout(), a.options)
	if err == nil {
		err = c.exchange(ctx, a.replyTimeout(), [][]string{{"MULTI"}})[0].Err
	}
	if err != nil {
		return nil, errorAt(address, err)
	}
	return withAddress(address, c.exchange(ctx, a.replyTimeout(), commands)), nil
}
