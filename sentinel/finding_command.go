package sentinel

import (
	"fmt"

	"gosentinel/internal/wire/syntax"
)

// This file writes the commands that findings suggest. Each is in backticks and has all its arguments,
// so that the operator can paste it.
//
// Rule: O-142.

// failoverCommand moves a working master. It is coordinated, so that following the advice loses no write.
func failoverCommand(m *master, target string) string {
	return "`gosentinel failover " + syntax.ShellWord(m.name) + " --to " + syntax.ShellWord(target) + " --coordinated`"
}

// clusterTool is a command of redis-cli --cluster, which needs the address of any node.
func (c *Core) clusterTool(action string, node *instance) string {
	return "`redis-cli --cluster " + action + " " + syntax.ShellWord(c.replicaName(node.addr)) + "`"
}

// addReplicaCommand names the shard's master, because redis-cli otherwise chooses the one with the fewest replicas.
func (c *Core) addReplicaCommand(m *master) string {
	if m.hasSupervisedServer() {
		return "`gosentinel apply " + syntax.ShellWord(m.familyName()) + "`"
	}
	at := m.currentInstance().addr
	command := "`redis-cli --cluster add-node NEW_HOST:PORT " + syntax.ShellWord(c.replicaName(at)) + " --cluster-slave"
	node := m.shard.of.nodeAt(at)
	if node != nil {
		command += " --cluster-master-id " + syntax.ShellWord(node.ID)
	}
	return command + "`"
}

// meetCommand introduces a node to the cluster. It includes the bus port, which cluster-port can change.
func (c *Core) meetCommand(rc *redisCluster, node *instance) string {
	return c.nodeCommand(rc.respondingNode(), fmt.Sprintf("CLUSTER MEET %s %d %d", syntax.ShellWord(node.addr.IP), node.addr.Port, rc.busPort(node)))
}

// nodeCommand sends a command, whose arguments are quoted for a shell, to one node.
func (c *Core) nodeCommand(node *instance, command string) string {
	return fmt.Sprintf("`redis-cli -h %s -p %d %s`", syntax.ShellWord(node.addr.Shown(c.announceHostnames)), node.addr.Port, command)
}

// respondingNode returns a master that is up and that the other nodes know, or else the first master.
func (rc *redisCluster) respondingNode() *instance {
	for _, m := range rc.shards {
		at := m.currentInstance()
		node := rc.nodeAt(at.addr)
		if !at.sdown && node != nil && !node.Missing {
			return at
		}
	}
	return rc.shards[0].currentInstance()
}
