package transfer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"gosentinel/internal/survey"
)

// This file has the steps that a restore and an import share.
//
// Rule: M-42.

const (
	// stallLimit is how long a server may be disconnected, or the Sentinels may need to accept the
	// master. It covers a restart and the servers' default delay before a full sync.
	stallLimit = 30 * time.Second
	// maxAttempts is how often a server may begin a full sync. A restart or a broken connection can each cost one.
	maxAttempts = 4
)

// follow makes s a replica of an address. A server that is loading refuses that until it has finished.
func (s *server) follow(ctx context.Context, address string) error {
	host, port := "NO", "ONE"
	if address != "" {
		host, port, _ = net.SplitHostPort(address)
	}
	_, err := s.askLoaded(ctx, "REPLICAOF", host, port)
	return err
}

var disconnectClients = []string{"CLIENT", "KILL", "TYPE", "normal"}

// announce makes the Sentinels and the proxies notice the master's new role, and invalidates the caches of clients.
func (g *Group) announce(ctx context.Context) error {
	return g.master().do(ctx, disconnectClients...)
}

// These errors follow a server's address.
var (
	errSyncLoop       = errors.New("repeats its full sync; check its log, its disk space and its source's client-output-buffer-limit")
	errNotReplicating = errors.New("does not replicate the new data; its log has the cause")
)

// copying is what awaitServers remembers about a server.
type copying struct {
	activeAt time.Time
	syncing  bool
	attempts int
	// sourceSaves counts the snapshots and rewrites that its source has begun while it was connecting.
	sourceSaves    int
	isSourceSaving bool
}

// awaitsSource reports whether a full sync is postponed, which a source does until its running snapshot or
// rewrite has ended. A replica that has missed several of those is not waiting for one.
func (c *copying) awaitsSource(source *server) bool {
	isSaving := source != nil && (source.info["rdb_bgsave_in_progress"] == "1" || source.info["aof_rewrite_in_progress"] == "1")
	if isSaving && !c.isSourceSaving {
		c.sourceSaves++
	}
	c.isSourceSaving = isSaving
	return isSaving && c.sourceSaves <= maxAttempts
}

// step describes what a server is doing to reach a position, or returns "" if it has stored it.
// source is the server that it copies, or nil if that is this command.
func (c *copying) step(s, source *server, target position, now time.Time) (string, error) {
	syncing := s.info["master_sync_in_progress"] == "1"
	if syncing && !c.syncing {
		c.attempts++
	}
	c.syncing = syncing
	doing := ""
	switch {
	case c.attempts > maxAttempts:
		return "", errSyncLoop
	case s.info["loading"] == "1":
		doing = "is loading (" + s.info["loading_loaded_perc"] + "%)"
	case syncing:
		doing = "has received " + Megabytes(s.info.Number("master_sync_read_bytes"))
	case !s.isLinked() || s.position().replID != target.replID:
		if c.awaitsSource(source) {
			doing = "is waiting until " + source.address + " has saved its data"
			break
		}
		if now.Sub(c.activeAt) > stallLimit {
			return "", errNotReplicating
		}
		return "is connecting", nil
	case !s.position().covers(target):
		doing = "is " + Megabytes(target.offset-s.position().offset) + " behind"
	case s.info["aof_rewrite_in_progress"] == "1":
		doing = "is writing its append-only file"
	case s.info["aof_enabled"] == "1" && s.info["aof_last_bgrewrite_status"] == "err":
		return "", errors.New("cannot write its append-only file; check its disk space")
	case s.info["aof_rewrite_scheduled"] == "1":
		doing = "is about to write its append-only file"
	}
	c.activeAt = now
	return doing, nil
}

// awaitServers waits until each server has the data up to a position, in memory and in its files.
// target is called after each poll, and ends the wait if it fails.
func (g *Group) awaitServers(ctx context.Context, servers []*server, target func() (position, error)) error {
	runID := g.master().info["run_id"]
	for _, s := range servers {
		progress := copying{activeAt: time.Now()}
		for {
			err := g.master().refresh(ctx)
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			if err != nil || g.master().info["run_id"] != runID {
				return errors.Join(errors.New("the master has stopped or restarted"), err)
			}
			g.reattach(ctx, s)
			goal, err := target()
			if err != nil {
				return err
			}
			source := g.master()
			if s == g.master() {
				source = g.upstream
			}
			doing, err := progress.step(s, source, goal, time.Now())
			if err != nil {
				return fmt.Errorf("%s %w", s.address, err)
			}
			if doing == "" {
				break
			}
			g.Progress(s.address + " " + doing)
			err = sleep(ctx, slowPoll)
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// reattach polls a replica. The Sentinels attach none that has restarted while the master is itself a replica.
func (g *Group) reattach(ctx context.Context, s *server) {
	if s == g.master() {
		return
	}
	err := s.refresh(ctx)
	if err == nil && !s.isLinked() && s.info["master_sync_in_progress"] != "1" {
		_ = s.follow(ctx, g.master().address) // the caller's wait reports a failure
	}
}

// promote makes the master accept writes again. It does nothing to one that already does.
func (g *Group) promote(ctx context.Context) error {
	named, err := g.sentinelFields(ctx, "MASTER")
	if err != nil {
		return err
	}
	if named.Address() != g.master().address {
		return errors.New("the Sentinels have replaced the master meanwhile")
	}
	// The replicas reconnect immediately, and are normal clients during their handshake. Closing that
	// connection would delay them by up to a second, so both commands go in one pipeline.
	answers := g.master().client.AskAll(ctx, g.master().address, [][]string{{"REPLICAOF", "NO", "ONE"}, disconnectClients})
	if answers[0].Err == nil && answers[1].Err == nil {
		return nil
	}
	// The separate commands wait for a server that is loading, and replace a closed connection.
	err = g.master().follow(ctx, "")
	if err != nil {
		return err
	}
	return g.announce(ctx)
}

// reopen ends maintenance mode, and waits until the Sentinels count every server again.
func (g *Group) reopen(ctx context.Context) error {
	err := g.master().refresh(ctx)
	if err != nil {
		return err
	}
	// Until the replicas have the master's new replication ID, a failover could still select older data.
	promoted := g.master().position()
	err = g.awaitReplicas(ctx, promoted)
	if err != nil {
		return err
	}
	err = g.resumeFailover(ctx)
	if err != nil {
		return err
	}
	return g.awaitServing(ctx)
}

func (g *Group) awaitServing(ctx context.Context) error {
	deadline := time.Now().Add(stallLimit)
	for {
		obstacle := g.checkServing(ctx)
		if obstacle == nil || time.Now().After(deadline) {
			return obstacle
		}
		g.Progress("waiting for the Sentinels")
		err := sleep(ctx, slowPoll)
		if err != nil {
			return err
		}
	}
}

func (g *Group) awaitReplicas(ctx context.Context, promoted position) error {
	return g.awaitServers(ctx, g.servers[1:], func() (position, error) {
		return position{g.master().position().replID, promoted.offset}, nil
	})
}

// checkServing returns nil if the group accepts writes.
func (g *Group) checkServing(ctx context.Context) error {
	master, masterErr := g.sentinelFields(ctx, "MASTER")
	answer, err := g.askSentinel(ctx, "SYNC")
	err = errors.Join(masterErr, err)
	if err != nil {
		return err
	}
	mode, members := survey.FieldsOf(answer), survey.ListOf(valueOf(answer, "members"))
	// If the master has restarted during the transfer, synchronous mode is still looking for the replaced data.
	hasRestarted := len(members) > 0 && members[0]["state"] == "restarted"
	isOutdated := slices.ContainsFunc(members, func(m survey.Fields) bool { return m["state"] == "other-history" })
	if master.Down() && hasRestarted && isOutdated {
		_, _ = g.askSentinel(ctx, "FAILOVER", "FORCE") // the next poll repeats it
	}
	switch {
	case master["flags"] != "master" || master["role-reported"] != "master":
		return fmt.Errorf("the Sentinels report the master as %s with the role %s", master["flags"], master["role-reported"])
	case mode["state"] != "off" && mode["state"] != "active":
		return fmt.Errorf("synchronous mode is %s: %s", mode["state"], mode["reason"])
	case slices.ContainsFunc(members, func(m survey.Fields) bool { return m["state"] != "valid" }):
		return errors.New("a member has not rejoined the synchronous group")
	}
	return nil
}

// valueOf returns one field of a reply that consists of names and values.
func valueOf(answer any, name string) any {
	pairs, _ := answer.([]any)
	for pair := range slices.Chunk(pairs, 2) {
		if pair[0] == name {
			return pair[len(pair)-1]
		}
	}
	return nil
}
