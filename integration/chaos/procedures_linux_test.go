package chaos

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
)

// The procedures follow docs/guides/operations.md. Each begins and ends with a healthy group.

// step records a step of a procedure, which counts as a fault.
func (g *group) step(name string, server *node) {
	g.note("fault: %s (%s)", name, server.Name)
	g.result.faults[name]++
}

func (g *group) awaitMaster() (master *node) {
	g.await("a single master", func() (err error) {
		master, err = g.actingMaster()
		return err
	})
	return master
}

// restartAll restarts one server at a time, beginning with the master.
func (g *group) restartAll() {
	first := g.awaitMaster()
	for _, server := range append([]*node{first}, g.shuffled(without(g.servers, first))...) {
		if server.isMaster() {
			g.switchOver(server)
		}
		g.step("rolling restart", server)
		g.stop(server)
		if g.random.IntN(2) == 0 {
			g.awaitTolerated()
		}
		g.start(server)
		g.awaitMember(server)
	}
	g.repair()
}

// stop shuts a server down cleanly, so that it saves its data if it has persistence.
func (g *group) stop(server *node) {
	server.faulty = true
	g.await(server.Name+" to shut down", func() error {
		if !server.Running() {
			return nil
		}
		// The signal is repeated because a server ignores it while it writes its first append-only file.
		server.Signal(syscall.SIGTERM)
		return errors.New("it is still running")
	})
}

// switchOver moves the master. It names the target, so that a repeated request cannot move it back.
func (g *group) switchOver(master *node) {
	g.step("switchover", master)
	sentinel := g.any(g.sentinels)
	target := g.any(without(g.servers, master))
	g.await("the switchover to "+target.Name, func() error {
		if sentinel.namesMaster(target) {
			return nil
		}
		_, err := testbed.Do(sentinel.addr, "", "SENTINEL", "FAILOVER", masterName, "COORDINATED", "TO", target.host.IP, "6379")
		return errors.Join(fmt.Errorf("%s names another master", sentinel.Name), err)
	})
	g.awaitTolerated()
	g.awaitHealthy()
}

// awaitMember waits until the current process of a server is a valid member. Like an operator, it
// queries only one Sentinel, so the next step can begin before the others have the record.
func (g *group) awaitMember(server *node) {
	sentinel := g.any(g.sentinels)
	g.await(server.Name+" to be a valid member", func() error {
		info, err := server.info() // a role change can close this connection
		if err != nil {
			return err
		}
		v, err := testbed.Do(sentinel.addr, "", "SENTINEL", "SYNC", masterName)
		if err != nil {
			return err
		}
		members := syncMembers(v)
		isValid := func(m reply.Fields) bool { return m["runid"] == info["run_id"] && m["state"] == "valid" }
		if !slices.ContainsFunc(members, isValid) {
			return fmt.Errorf("the members on %s are %v", sentinel.Name, members)
		}
		return nil
	})
}

// replaceMember destroys a member, adds an empty server at a new address and crashes the master.
func (g *group) replaceMember(forget bool) {
	victim := g.anyServer()
	name := "member replaced without FORGET"
	if forget {
		name = "member replaced with FORGET"
	}
	g.step(name, victim)
	position := slices.Index(g.servers, victim)
	g.destroy(victim)
	g.awaitTolerated()
	if forget {
		g.forget(victim)
	}
	newcomer := g.addServer(position)
	// The destroyed server counts as lost until it has left, which can be after the newcomer has joined.
	g.awaitHealthy()
	g.lastMaster = g.awaitMaster()
	g.survive(fault{"crash after a replacement", func(g *group) func() {
		if g.random.IntN(2) == 0 {
			return g.killServer(g.master(), false)
		}
		// The newcomer then has writes that the other replicas lack.
		return g.stallThenCrash(func(replicas []*node) []*node { return without(replicas, newcomer) })
	}, true})
}

// destroy removes a server permanently. Its host then refuses connections, or is unreachable.
func (g *group) destroy(server *node) {
	server.Kill()
	g.servers = without(g.servers, server)
	if g.random.IntN(2) == 0 {
		g.note("disconnect the host of %s", server.Name)
		require.NoError(g.t, server.host.Link("down"))
	}
}

// forget removes a destroyed server from all Sentinels. The command is repeated because it is refused
// while the master lists the server, and because an error can mean that only a peer has missed it.
func (g *group) forget(server *node) {
	g.await("all Sentinels to forget "+server.Name, func() error {
		for _, sentinel := range g.sentinels {
			if sentinel.namesMaster(server) {
				return fmt.Errorf("it is the master for %s", sentinel.Name)
			}
		}
		listing := g.sentinelsListing(server)
		if len(listing) == 0 {
			return nil
		}
		_, err := testbed.Do(listing[0].addr, "", "SENTINEL", "FORGET", masterName, "REPLICA", server.host.IP, "6379")
		return errors.Join(fmt.Errorf("it is a replica for %s", names(listing)), err)
	})
}

func (n *node) namesMaster(server *node) bool {
	v, _ := testbed.Do(n.addr, "", "SENTINEL", "GET-MASTER-ADDR-BY-NAME", masterName)
	return strings.Join(testbed.Texts(v), ":") == server.addr
}

func (g *group) sentinelsListing(replica *node) []*node {
	return filter(g.sentinels, func(sentinel *node) bool {
		v, _ := testbed.Do(sentinel.addr, "", "SENTINEL", "REPLICAS", masterName)
		for _, listed := range v.Elems {
			if reply.FieldsOf(listed)["ip"] == replica.host.IP {
				return true
			}
		}
		return false
	})
}

// addServer starts an empty server on a spare host, and waits until a Sentinel has discovered it.
func (g *group) addServer(position int) *node {
	host := g.spares[0]
	g.spares = g.spares[1:]
	server := g.startServer(fmt.Sprintf("spare%d", g.spareHosts-len(g.spares)), host, priority(position), "replicaof 127.0.0.1 1")
	g.await("the discovery of "+server.Name, func() error {
		if len(g.sentinelsListing(server)) > 0 {
			return nil
		}
		// The request is repeated because no Sentinel repoints an unknown replica after a failover.
		master, err := g.actingMaster()
		if err != nil {
			return err
		}
		_, err = testbed.Do(server.addr, "", "REPLICAOF", master.host.IP, "6379")
		return errors.Join(errors.New("no Sentinel lists it"), err)
	})
	g.servers = slices.Insert(g.servers, position, server)
	return server
}
