package proxyd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/proxy/commit"
	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/wire/resp"
)

// syncCheckWait is how long the readiness check gives the replicas, within serverCheckTimeout.
const syncCheckWait = 300 * time.Millisecond

// syncFields are the fields of STATUS for a mode, which is nil while it is off.
//
// Rule: P-110.
func syncFields(mode *engine.Sync) [][2]string {
	if mode == nil {
		return [][2]string{{"sync", "off"}}
	}
	return [][2]string{{"sync", "on"}, {"sync-replicas", strconv.Itoa(mode.Record.Replicas)}, {"sync-reason", mode.Reason}}
}

// syncNode returns the master if it is in synchronous mode, or nil.
func (s snapshot) syncNode() *engine.Node {
	if len(s.nodes) == 0 || s.nodes[0].Sync == nil {
		return nil
	}
	return &s.nodes[0]
}

// checkSync sends the commands of a barrier on a new connection, because an idle engine sends none.
//
// Rule: P-114.
func (m *monitor) checkSync(ctx context.Context, n *engine.Node) error {
	if n.Sync.Reason != "" || !n.Sync.Record.On() {
		return errors.New("synchronous mode is holding commands: " + cmp.Or(n.Sync.Reason, "the Sentinels have not reported the members"))
	}
	err := confirmOn(ctx, m.tracking.keys, n)
	if err != nil {
		return fmt.Errorf("synchronous mode cannot confirm commands on master %s: %w", n.Name, err)
	}
	return nil
}

// confirmOn runs one barrier on a new connection to a master.
func confirmOn(ctx context.Context, keys *keys, n *engine.Node) error {
	conn, err := keys.dial(ctx, n.Addr.String(), keys.now.Load().master, serverCheckTimeout)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	return confirmOnce(&asker{conn: conn, patience: serverCheckTimeout}, n.Sync)
}

// commandError is the failure of one command of a barrier.
type commandError struct {
	command string
	cause   error
}

func (e *commandError) Error() string { return e.command + " failed: " + e.cause.Error() }

func confirmOnce(c *asker, mode *engine.Sync) error {
	err := logIn(c, mode)
	if err != nil {
		return &commandError{"AUTH", err}
	}
	barrier := commit.Barrier{Timeout: syncCheckWait}
	barrier.Follow(&mode.Record)
	ticket := barrier.Await(nil)
	var flight commit.Flight
	commands := barrier.Begin(&flight, engine.Now())
	var pipeline []byte
	for _, command := range commands {
		pipeline = resp.AppendCommand(pipeline, command...)
	}
	for _, command := range commands {
		v, err := c.exchange(pipeline)
		pipeline = nil
		if err != nil {
			return &commandError{command[0], err}
		}
		barrier.Reply(&flight, engine.Now(), v.Str, false)
	}
	switch {
	case !barrier.Health(engine.Now()).Known:
		return errors.New("its role or replication ID has changed")
	case barrier.Release(ticket, nil, true) != commit.Pass:
		return fmt.Errorf("a write needs %s, and fewer confirmed within %v", plural.Count(mode.Record.Replicas, "member replica"), syncCheckWait)
	}
	return nil
}

func logIn(c *asker, mode *engine.Sync) (err error) {
	switch {
	case mode.User != "":
		_, err = c.do("AUTH", mode.User, mode.Password)
	case mode.Password != "":
		_, err = c.do("AUTH", mode.Password)
	}
	return err
}
