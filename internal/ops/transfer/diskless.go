package transfer

import (
	"context"
	"errors"
	"slices"

	"gosentinel/internal/survey"
)

// A snapshot for a paused shard must begin immediately. A diskless one waits for repl-diskless-sync-delay. One
// on disk does not, but if it fills that disk, the node rejects all writes with MISCONF. The request therefore
// lifts the delay and restores it in the same packet, which the node executes even if this command dies.
//
// Rule: M-88.

var fullSyncCommand = []string{"PSYNC", "?", "-1"}

// immediateDisklessSync returns that request, after testing its permissions.
func (c *replicaConn) immediateDisklessSync(ctx context.Context, s *server) ([][]string, error) {
	answer, err := s.ask(ctx, "CONFIG", "GET", "repl-diskless-sync*")
	if err != nil {
		return nil, err
	}
	present := survey.FieldsOf(answer)
	configure := func(diskless, delay string) [][]string {
		return [][]string{{"CONFIG", "SET", "repl-diskless-sync", diskless}, {"CONFIG", "SET", "repl-diskless-sync-delay", delay}}
	}
	restore := configure(present["repl-diskless-sync"], present["repl-diskless-sync-delay"])
	_, setErr := c.command(restore[1]...)
	_, err = c.command("CLIENT", "REPLY", "ON")
	if setErr != nil || err != nil {
		return nil, errors.New(oneLine([]error{setErr, err}))
	}
	_, err = c.command("REPLCONF", "capa", "eof")
	// A server disconnects a replica to which it would have to reply.
	silence := [][]string{{"CLIENT", "REPLY", "OFF"}}
	return slices.Concat(silence, configure("yes", "0"), [][]string{fullSyncCommand}, restore), err
}
