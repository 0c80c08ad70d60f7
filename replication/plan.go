package replication

import (
	"slices"
	"strconv"
	"time"

	"gosentinel/internal/base/invariant"
)

// Rename gives the word by which a command is known to an instance.
type Rename func(command string) string

// Follow is the transaction that makes an instance a replica of host:port.
//
// Rule: B-713; SLAVEOF, not REPLICAOF, for existing ACLs and renames.
func Follow(rename Rename, host string, port int) [][]string {
	return slaveof(rename, host, strconv.Itoa(port))
}

// Promote is the transaction that makes a replica a master.
//
// Rule: B-713.
func Promote(rename Rename) [][]string { return slaveof(rename, "NO", "ONE") }

// Resync is Follow for a replica that must not continue with a partial sync. SLAVEOF NO ONE gives
// it a replication ID that the master does not know.
//
// Rule: SY-15.
func Resync(rename Rename, host string, port int) [][]string {
	return slices.Insert(Follow(rename, host, port), 1, []string{rename("SLAVEOF"), "NO", "ONE"})
}

// detachedHost, with port 0, is the master of a server that Detach has detached.
const detachedHost = "127.0.0.1"

// Detach is the command that stops a server's replication without making it a master or changing
// its data. No process can listen on port 0.
//
// Rule: D-14.
func Detach(rename Rename) []string { return []string{rename("SLAVEOF"), detachedHost, "0"} }

// Redial is the transaction that makes a replica drop its connection attempt to host:port, and start another. It
// ignores SLAVEOF for its present master, and CLIENT KILL does not end a connection attempt.
//
// Rule: B-736.
func Redial(rename Rename, host string, port int) [][]string {
	return [][]string{{rename("MULTI")}, Detach(rename), {rename("SLAVEOF"), host, strconv.Itoa(port)}, {rename("EXEC")}}
}

// Detached reports whether a server has executed the command of Detach.
func (in *Info) Detached() bool {
	return in.Role == Replica && in.MasterPort == 0 && in.MasterHost == detachedHost
}

func slaveof(rename Rename, host, port string) [][]string {
	cmds := [][]string{
		{rename("MULTI")},
		{rename("SLAVEOF"), host, port},
		{rename("CONFIG"), "REWRITE"},
	}
	cmds = append(cmds, DisconnectClients(rename)...)
	return append(cmds, []string{rename("EXEC")})
}

// DisconnectClients returns the commands that close all connections of a server, except its
// replication links and the caller's connection.
//
// Rule: B-713, B-734.
func DisconnectClients(rename Rename) [][]string {
	return [][]string{
		{rename("CLIENT"), "KILL", "TYPE", "normal"},
		{rename("CLIENT"), "KILL", "TYPE", "pubsub"},
	}
}

// Alone are the commands of a transaction of Follow or Promote without it: the
// SLAVEOF is the first, what rounds it off follows.
//
// Rule: E-52.
func Alone(transaction [][]string) [][]string {
	invariant.That(len(transaction) > 2, "E-52", "a transaction of %d commands contains no role change", len(transaction))
	return transaction[1 : len(transaction)-1]
}

// PromotionPoll is the wait before the n-th look (from 1) whether a promoted
// replica reports role:master; the first look travels with the transaction.
//
// Rule: E-52.
func PromotionPoll(n int) time.Duration {
	return min(10*time.Millisecond<<max(0, min(n-1, 4)), 100*time.Millisecond)
}

// HandoverPoll is how often the replica that a master hands over to is looked at,
// and asked to acknowledge, age after the master was told to. Writers wait for it.
//
// Rule: G-18.
func HandoverPoll(age time.Duration) time.Duration {
	switch {
	case age < 20*time.Millisecond:
		return 2 * time.Millisecond
	case age < 2*time.Second:
		return 10 * time.Millisecond
	}
	return 100 * time.Millisecond
}

// SyncPoll is how often a replica that was told to follow the new master is
// asked for INFO, age after it was told.
//
// Rule: E-56.
func SyncPoll(age time.Duration) time.Duration {
	switch {
	case age < 2*time.Second:
		return 100 * time.Millisecond
	case age < 12*time.Second:
		return 500 * time.Millisecond
	}
	return time.Second
}
