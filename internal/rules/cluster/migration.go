package cluster

import (
	"fmt"
	"strconv"
	"strings"
)

// Migration is a slot that a node reports as MIGRATING or IMPORTING. A node lists these on its own line of
// CLUSTER NODES only, and does not gossip them.
//
// Rule: CL-41.
type Migration struct {
	Slot      int
	Importing bool   // the reporting node is the target; otherwise it is the source
	Peer      string // node id of the other end
}

// ParseSelf reads only the line of the replying node from a CLUSTER NODES reply, which in a large cluster costs a
// small fraction of ParseNodes. It also returns the node's open slots.
//
// Rule: CL-41.
func ParseSelf(text string) (Node, []Migration, error) {
	// Flags follow the address, which has no spaces, so a host name cannot match.
	at := strings.Index(text, " myself")
	if at < 0 || !strings.HasSuffix(text, "\n") {
		return Node{}, nil, errTorn
	}
	line, _, _ := strings.Cut(text[strings.LastIndexByte(text[:at], '\n')+1:], "\n")
	n, err := parseNode(line)
	if err != nil || !n.Myself {
		return Node{}, nil, fmt.Errorf("%w: %.120q", errTorn, line)
	}
	var open []Migration
	for _, word := range strings.Fields(line)[8:] {
		if word[0] != '[' {
			continue
		}
		m, ok := parseMigration(word)
		if !ok || len(open) == 2*Slots {
			return Node{}, nil, fmt.Errorf("%w: %.120q", errTorn, word)
		}
		open = append(open, m)
	}
	return n, open, nil
}

// ParseLineOf reads only the line of one node from a CLUSTER NODES reply.
func ParseLineOf(text, id string) (Node, error) {
	if !strings.HasPrefix(text, id+" ") {
		at := strings.Index(text, "\n"+id+" ")
		if at < 0 {
			return Node{}, errTorn
		}
		text = text[at+1:]
	}
	line, _, _ := strings.Cut(text, "\n")
	return parseNode(line)
}

// parseMigration reads `[5->-id]` or `[5-<-id]`.
func parseMigration(word string) (Migration, bool) {
	word = strings.Trim(word, "[]")
	slot, peer, migrating := strings.Cut(word, "->-")
	if !migrating {
		slot, peer, _ = strings.Cut(word, "-<-")
	}
	n, err := strconv.Atoi(slot)
	return Migration{Slot: n, Importing: !migrating, Peer: strings.Clone(peer)}, err == nil && n >= 0 && n < Slots && isID(peer)
}

// ImportedKeys is the number of keys that a node has received through MIGRATE, directly or from its master, according
// to its INFO commandstats. On Redis this is the only trace of a slot import that a replica shows.
//
// Rule: CL-42.
func ImportedKeys(commandStats string) uint64 {
	_, rest, _ := strings.Cut(commandStats, "cmdstat_restore-asking:calls=")
	calls, _, _ := strings.Cut(rest, ",")
	n, _ := strconv.ParseUint(calls, 10, 64) // servers omit commands that were never called
	return n
}

// Ends returns the owners of the shards that a migration affects, given the node that reported it. It returns nil if
// the target's shard owns the slot: the migration has finished and the report is outdated.
//
// Rule: CL-41.
func (v *View) Ends(reporter string, m Migration) (owners []string) {
	target, holder := m.Peer, v.shardWith(m.Slot)
	if m.Importing {
		target = reporter
	}
	if holder != nil && holder == v.ShardOf(target) {
		return nil
	}
	// The holder is the source, even if the peer's id is that of a master it has replaced since.
	for _, s := range []*Shard{v.ShardOf(reporter), v.ShardOf(m.Peer), holder} {
		if s != nil {
			owners = append(owners, s.Owner)
		}
	}
	return owners
}

// HasAtomicMigration reports whether a reply to INFO or CLUSTER INFO shows an atomic slot migration, which
// opens no slot. Redis counts them in CLUSTER INFO. Valkey shows the memory of their connections in INFO,
// so its users need no permission for CLUSTER GETSLOTMIGRATIONS.
//
// Rule: CL-82.
func HasAtomicMigration(reply string) bool {
	for _, field := range []string{"\ncluster_slot_migration_active_tasks:", "\nmem_cluster_slot_import:", "\nmem_cluster_slot_export:"} {
		_, value, found := strings.Cut(reply, field)
		if found && !strings.HasPrefix(value, "0") {
			return true
		}
	}
	return false
}
