package engine_test

import (
	"fmt"
	"strconv"
	"testing"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/syncrep"
	"gosentinel/replication"
)

// confirmBarriers makes s the master of a synchronous group whose replica has every write. It
// returns the change to its node.
func (s *server) confirmBarriers() func(*engine.Node) {
	record := syncrep.Record{Epoch: s.epoch, Replicas: 1, ReplID: fmt.Sprintf("%040d", s.epoch), Members: []syncrep.Member{
		{RunID: "master"}, {Addr: replication.Addr{Host: "127.0.0.2", Port: firstPort}, RunID: "replica"},
	}}
	s.scripted["INFO replication"] = bulk(fmt.Sprintf("# Replication\r\nrole:master\r\nconnected_slaves:1\r\n"+
		"slave0:ip=127.0.0.2,port=%d,state=online,offset=100,lag=0\r\nmaster_replid:%s\r\nmaster_repl_offset:100\r\n", firstPort, record.ReplID))
	s.scripted["PUBLISH "+syncrep.Channel], s.scripted["WAIT 1 "] = integer(0), integer(1)
	return func(n *engine.Node) { n.Sync = &engine.Sync{Record: record} }
}

// A null reply before the timeout would claim that the list is empty, and the new master may have elements.
//
// Rule: P-44, SY-3.
func TestInterruptedPopIsRepeatedInSynchronousMode(t *testing.T) {
	const command = "BLPOP a 60"
	for name, interrupt := range map[string]func(h *harness, s *server, pop *call){
		"the proxy unblocks it": func(h *harness, s *server, pop *call) {
			h.routeWith(func(n *engine.Node) { s.confirmBarriers()(n); n.Writes = engine.WritesHeld }, s)
			s.expect("CLIENT UNBLOCK " + strconv.Itoa(pop.conn.id)).reply(integer(1))
			pop.reply(nullArray)
		},
		"the master is demoted": func(_ *harness, s *server, pop *call) {
			s.role = "slave"
			pop.reply(unblocked)
		},
		"the master is replaced": func(*harness, *server, *call) {},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHarness(t, master)
			s, next := h.newServer(), h.newServer()
			h.routeWith(s.confirmBarriers(), s)
			c := h.connect().send(command)
			interrupt(h, s, s.expect(command))
			h.routeWith(next.confirmBarriers(), next)
			c.expectNothing()
			popped := array(bulk("a"), bulk("element"))
			next.expectRetry(command).reply(popped)
			c.expect(popped)
		})
	}
}
