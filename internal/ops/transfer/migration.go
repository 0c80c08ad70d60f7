package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/survey"
	"gosentinel/internal/wire/reply"
)

// This file finishes slot migrations. redis-cli --cluster fix is no substitute: if the target has most of
// the keys, it changes the owner first, and a Redis 8 source can then drop the rest.
//
// Rule: CL-64.

// FinishedSlot is a slot that FinishMigrations has assigned to its target.
type FinishedSlot struct {
	Slot   int    `json:"slot"`
	Target string `json:"target"`
	Keys   int    `json:"keys"` // how many it took from the source
}

const (
	// migrateList is how many keys are listed at a time.
	migrateList = "100"
	// migrateBatch is small, because the source serves no client during a MIGRATE.
	migrateBatch = 10
	// maxBatchedBytes is half of the lowest size limit that a server accepts, because a serialized value has another size.
	maxBatchedBytes = 512 << 10
	// migrateTimeout expires before replyTimeout, so that the source's error names the cause.
	migrateTimeout = replyTimeout / 2
	// recoveryTimeout allows for the 5 s for which a node can stay down after its slots are covered again.
	recoveryTimeout = 15 * time.Second
)

// clusterMaster is a running master with the nodes that it knows.
type clusterMaster struct {
	*server
	id    string
	nodes []cluster.Node
}

// completion is a planned step with its two ends. The source is nil if it has finished.
type completion struct {
	cluster.Completion
	source, target *clusterMaster
	replace        bool
}

// FinishMigrations moves the remaining keys of every open slot, and only then changes its owner.
// It stops at a key that both ends have, unless replace allows it to overwrite the target's.
func (g *Group) FinishMigrations(ctx context.Context, replace bool) (finished []FinishedSlot, err error) {
	if !g.IsCluster() {
		return nil, fmt.Errorf("%s is not a Redis Cluster", g.Name)
	}
	masters, plan, err := g.planCompletions(ctx)
	if err != nil || len(plan) == 0 {
		return []FinishedSlot{}, err
	}
	var lines []string
	for _, c := range plan {
		lines = append(lines, fmt.Sprintf("slot %d to %s", c.Slot, masters[c.Target].address))
	}
	err = g.Confirm("This moves " + strings.Join(lines, ", ") + ". Stop any tool that is still moving slots.")
	if err != nil {
		return nil, err
	}
	for _, c := range plan {
		keys, err := g.complete(ctx, completion{c, masters[c.Source], masters[c.Target], replace})
		if err != nil && ctx.Err() != nil {
			err = errors.New("interrupted")
		}
		if errors.Is(err, errKeyTooLarge) {
			return nil, fmt.Errorf("cannot finish the migration of slot %d: %w", c.Slot, err)
		}
		if err != nil {
			return nil, fmt.Errorf("cannot finish the migration of slot %d: %w. It is safe to repeat the command", c.Slot, explainLogin(err))
		}
		finished = append(finished, FinishedSlot{c.Slot, masters[c.Target].address, keys})
	}
	return finished, nil
}

// planCompletions also queries the masters without slots, because a migration can be a new master's first.
func (g *Group) planCompletions(ctx context.Context) (masters map[string]*clusterMaster, plan []cluster.Completion, err error) {
	masters = map[string]*clusterMaster{}
	var reports []cluster.MasterReport
	for _, n := range g.nodes {
		if !n.Master || n.Unknown || !n.IsUp() {
			continue
		}
		m := &clusterMaster{server: g.addNode(n), id: n.ID}
		text, err := m.clusterNodesText(ctx)
		if err == nil {
			err = m.probe(ctx)
		}
		if err != nil {
			return nil, nil, fmt.Errorf("cannot query a master: %w", explainLogin(err))
		}
		self, open, selfErr := cluster.ParseSelf(text)
		m.nodes, err = cluster.ParseNodes(text)
		err = cmp.Or(selfErr, err)
		if err != nil {
			return nil, nil, fmt.Errorf("%s: %w", m.address, err)
		}
		if self.ID != n.ID || !self.Master {
			return nil, nil, fmt.Errorf("the topology is changing: %s is no longer the same master. Repeat the command", m.address)
		}
		masters[n.ID], reports = m, append(reports, cluster.MasterReport{Node: self, Open: open, IsValkey: m.info["valkey_version"] != ""})
	}
	plan, err = cluster.PlanCompletions(reports, g.nodes)
	return masters, plan, err
}

// complete assigns the slot on the target first. In the other order, the two would redirect clients to each other.
func (g *Group) complete(ctx context.Context, c completion) (keys int, err error) {
	slot, source, target := strconv.Itoa(c.Slot), c.source, c.target
	if c.MovesKeys {
		err = reopen(ctx, c.Slot, source, target)
		if err != nil {
			return 0, err
		}
	}
	if source != nil {
		keys, err = g.emptySlot(ctx, c)
		if err != nil {
			return keys, err
		}
	}
	err = target.do(ctx, "CLUSTER", "SETSLOT", slot, "NODE", target.id)
	if err != nil || source == nil {
		return keys, err
	}
	err = source.do(ctx, "CLUSTER", "SETSLOT", slot, "NODE", target.id)
	// A source that loses its last slot can become a replica before it receives the command.
	if err != nil && source.refresh(ctx) == nil && !source.isMaster() {
		return keys, nil
	}
	return keys, err
}

// reopen restores both ends, because a promoted Redis replica does not know its master's open slots.
// From then on, the source redirects each key that it lacks, and so gets no new one.
func reopen(ctx context.Context, slot int, source, target *clusterMaster) error {
	number := strconv.Itoa(slot)
	err := target.do(ctx, "CLUSTER", "SETSLOT", number, "IMPORTING", source.id)
	if err != nil {
		return err
	}
	// An importing node ignores the slot's new owner after a failover, and rejects all queries.
	knowsOwner := slices.ContainsFunc(target.nodes, func(n cluster.Node) bool { return n.ID == source.id && n.Has(slot) })
	if !knowsOwner {
		err = target.do(ctx, "CLUSTER", "SETSLOT", number, "NODE", source.id)
		if err != nil {
			return err
		}
	}
	return source.do(ctx, "CLUSTER", "SETSLOT", number, "MIGRATING", target.id)
}

// emptySlot returns once the source has no key of the slot in any database. Valkey 9 can have several.
func (g *Group) emptySlot(ctx context.Context, c completion) (moved int, err error) {
	source := c.source
	err = source.refresh(ctx)
	if err != nil {
		return 0, err
	}
	for _, number := range source.databases() {
		database := strconv.Itoa(number)
		for {
			answer, err := source.askIn(ctx, database, "CLUSTER", "GETKEYSINSLOT", strconv.Itoa(c.Slot), migrateList)
			if err != nil {
				return moved, err
			}
			keys, _ := answer.([]any)
			if len(keys) == 0 {
				break
			}
			if !c.MovesKeys {
				return moved, fmt.Errorf("%s still has keys of it, but is no longer its only owner", source.address)
			}
			names := make([]string, len(keys))
			for k, key := range keys {
				names[k], _ = key.(string)
			}
			for batch := range slices.Chunk(names, migrateBatch) {
				err = c.moveBatch(ctx, database, batch)
				if err != nil {
					return moved, err
				}
				moved += len(batch)
			}
			g.Progress(fmt.Sprintf("Slot %d: moved %d keys", c.Slot, moved))
		}
	}
	return moved, nil
}

func (m *clusterMaster) askIn(ctx context.Context, database string, command ...string) (any, error) {
	answers := m.client.AskAll(ctx, m.address, [][]string{{"SELECT", database}, command})
	return answers[1].Value, cmp.Or(answers[0].Err, answers[1].Err)
}

// memoryUsage returns 0 for a key that has expired, and for all keys if the login lacks the permission.
func (m *clusterMaster) memoryUsage(ctx context.Context, database string, keys []string) (sizes []int64) {
	commands := [][]string{{"SELECT", database}}
	for _, key := range keys {
		commands = append(commands, []string{"MEMORY", "USAGE", key, "SAMPLES", "0"})
	}
	for _, answer := range m.client.AskAll(ctx, m.address, commands)[1:] {
		size, _ := answer.Value.(int64)
		sizes = append(sizes, size)
	}
	return sizes
}

// moveBatch sends only small keys together, because a MIGRATE that fails at a large key leaves the others on both ends.
func (c completion) moveBatch(ctx context.Context, database string, keys []string) error {
	sizes := c.source.memoryUsage(ctx, database, keys)
	if slices.Min(sizes) > 0 && slices.Max(sizes) <= maxBatchedBytes {
		err := c.migrate(ctx, database, keys...)
		if !isTargetError(err, "BUSYKEY") {
			return err
		}
	}
	for k, key := range keys {
		err := c.moveKey(ctx, database, key, sizes[k])
		if err != nil {
			return err
		}
	}
	return nil
}

// moveKey names the key and the cause if the target rejects it.
func (c completion) moveKey(ctx context.Context, database, key string, size int64) error {
	err := c.migrate(ctx, database, key)
	switch {
	case err == nil:
		return nil
	// A promoted Redis source lets a client create a key that has already moved, so each copy can have writes that the other lacks.
	case isTargetError(err, "BUSYKEY"):
		return fmt.Errorf("both %s and %s have the key %q. The target accepts a command for it after ASKING. "+
			"Delete one copy, or add --replace to discard the target's copy of every such key", c.source.address, c.target.address, key)
	case !isTargetError(err, "IOERR") && !isTargetError(err, "Protocol error"):
		return fmt.Errorf("cannot move the key %.100q: %w", key, err)
	}
	settings, _ := c.target.settings(ctx) // without the permission, the cause stays unknown
	exceeded, commands := exceededLimits(size, settings)
	if exceeded == "" {
		return fmt.Errorf("cannot move the key %.100q: %w. Check that the source reaches %s, and that the key fits its proto-max-bulk-len and client-query-buffer-limit",
			key, err, c.target.address)
	}
	return fmt.Errorf("the key %.100q of about %s %w %s. Run %s on %s and its replicas, and then repeat the command",
		key, Megabytes(size), errKeyTooLarge, exceeded, strings.Join(commands, " and "), c.target.address)
}

var errKeyTooLarge = errors.New("exceeds the target's")

// exceededLimits names a setting that rejects a key with this memory usage, or "". The commands leave a margin,
// because the serialized value has another size.
func exceededLimits(size int64, settings reply.Fields) (exceeded string, commands []string) {
	for _, name := range []string{"proto-max-bulk-len", "client-query-buffer-limit"} {
		limit := settings.Number(name)
		if limit > 0 && limit < size {
			exceeded = cmp.Or(exceeded, name)
		}
		if limit > 0 && limit < 2*size {
			commands = append(commands, fmt.Sprintf("`CONFIG SET %s %d`", name, 2*size))
		}
	}
	return exceeded, commands
}

// isTargetError looks for a code in the text, because MIGRATE quotes the target's error in its own.
func isTargetError(err error, code string) bool {
	return survey.Code(err) != "" && strings.Contains(err.Error(), code)
}

func (c completion) migrate(ctx context.Context, database string, keys ...string) error {
	m, target := c.source, c.target
	k := slices.IndexFunc(m.nodes, func(n cluster.Node) bool { return n.ID == target.id })
	if k < 0 {
		return errors.New(m.address + " does not know the target")
	}
	at := m.nodes[k].Addr
	command := []string{"MIGRATE", at.Host, strconv.Itoa(at.Port), "", database, strconv.FormatInt(migrateTimeout.Milliseconds(), 10)}
	if c.replace {
		command = append(command, "REPLACE")
	}
	if m.login.User != "" || m.login.Password != "" {
		command = append(command, "AUTH2", cmp.Or(m.login.User, "default"), m.login.Password)
	}
	command = append(append(command, "KEYS"), keys...)
	for deadline := time.Now().Add(recoveryTimeout); ; {
		_, err := m.askIn(ctx, database, command...)
		if !isTargetError(err, "CLUSTERDOWN") || time.Now().After(deadline) {
			return err
		}
		_ = sleep(ctx, slowPoll) // the next request fails if ctx has ended
	}
}
