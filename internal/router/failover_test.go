package router

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// After NOSCRIPT, redis-py sends SCRIPT LOAD and retries EVALSHA only once.
//
// Rule: P-72: SCRIPT LOAD reaches a promoted replica that the proxy knows only from a MOVED reply.
func TestScriptLoadReachesPromotedReplica(t *testing.T) {
	b, master, replica := newBench(t, Options{}), newFake(t), newFake(t)
	b.show(func(v *View) {
		v.Nodes[1].Lowest = -1
		clear(v.Owners[:])
	}, master, replica)
	c := b.client()
	c.sends("EVALSHA abc 1 a")
	master.is("EVALSHA abc 1 a").answer("-MOVED " + slotOfA + " " + replica.addr + "\r\n")
	replica.is("EVALSHA abc 1 a").answer("-NOSCRIPT No matching script\r\n")
	c.gets("-NOSCRIPT No matching script\r\n")

	c.sends("SCRIPT LOAD text")
	master.is("SCRIPT LOAD text").answer("$3\r\nabc\r\n")
	replica.is("SCRIPT LOAD text").answer("$3\r\nabc\r\n")
	c.gets("$3\r\nabc\r\n")

	c.sends("DBSIZE") // both nodes hold the same keys, so only one may be counted
	master.is("DBSIZE").answer(":7\r\n")
	c.gets(":7\r\n")
	replica.idles()
}

// Rule: P-72: a demoted node closes the connection after UNBLOCKED, so the retry needs another one.
func TestUnblockedConnectionIsNotReused(t *testing.T) {
	b, first, _ := two(t, Options{})
	c := b.client()
	c.sends("BLPOP b 0")
	blocked := first.is("BLPOP b 0")
	blocked.answer("-UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)\r\n")
	retried := first.is("BLPOP b 0")
	require.NotEqual(t, blocked.on, retried.on)
	retried.answer("*-1\r\n")
	c.gets("*-1\r\n")
}
