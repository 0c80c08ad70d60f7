package proxyd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"gosentinel/internal/plural"
	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/syncrep"
	"gosentinel/replication"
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
	ctx, cancel := context.WithTimeout(ctx, serverCheckTimeout)
	defer cancel()
	keys := m.tracking.keys
	conn, err := keys.dial(ctx, n.Addr.String(), keys.now.Load().master)
	if err == nil {
		defer conn.Close()
		defer context.AfterFunc(ctx, func() { conn.Close() })()
		err = confirmOnce(&asker{conn: conn, patience: serverCheckTimeout}, n.Sync)
	}
	if err != nil {
		return fmt.Errorf("synchronous mode cannot confirm commands on master %s: %w", n.Name, err)
	}
	return nil
}

func confirmOnce(c *asker, mode *engine.Sync) error {
	record := &mode.Record
	commands := [][]string{
		{"INFO", "replication"},
		{"PUBLISH", syncrep.Channel, ""},
		{"WAIT", strconv.Itoa(record.Replicas), strconv.FormatInt(syncCheckWait.Milliseconds(), 10)},
		{"INFO", "replication"},
	}
	if mode.User != "" {
		commands = append([][]string{{"AUTH", mode.User, mode.Password}}, commands...)
	} else if mode.Password != "" {
		commands = append([][]string{{"AUTH", mode.Password}}, commands...)
	}
	var infos []string
	for _, command := range commands {
		v, err := c.do(command...)
		if err != nil {
			return fmt.Errorf("%s failed: %w", command[0], err)
		}
		if command[0] == "INFO" {
			infos = append(infos, v.Str)
		}
	}
	var before replication.Info
	if before.Read(infos[0]); !record.Serves(&before) {
		return errors.New("its role or replication ID has changed")
	}
	if record.Committed(infos[1]) < before.MasterOffset {
		return fmt.Errorf("a write needs %s, and fewer confirmed within %v", plural.Count(record.Replicas, "member replica"), syncCheckWait)
	}
	return nil
}
