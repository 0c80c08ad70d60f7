package sim

import (
	"strconv"
	"time"
)

// sickAfter is how long a write may be in progress before its Sentinel knows that the disk has
// stalled, plus a margin for its timer.
//
// Rule: E-17.
const sickAfter = time.Second + 200*time.Millisecond

// knowsSick reports whether n must know by now that its disk is sick. While it
// was stopped it could not see that its write did not return.
func (n *Node) knowsSick() bool {
	d := &n.Disk
	return d.busy && d.seq > 0 && !d.behind && !n.opt.Original && n.w.now-max(d.started, n.resumed) > sickAfter
}

// asksForVotes: who cannot settle what it is asking for does not keep its voters
// (I-14).
//
// Rule: E-17.
func (k *checker) asksForVotes(n *Node, args []string) {
	if n.knowsSick() {
		k.fail(n.name, "I-14", "asks for votes in epoch %s while its disk is sick", args[4])
	}
	port, _ := strconv.Atoi(args[3])
	if name := n.masterOf(Addr{k.w.meant(args[2]), port}); name != "" {
		k.of(n, name).stands = asked(args) // in a later epoch than that of its +try-failover (E-62), where it is asked for by hand
	}
}

// answersPing: to its peers a Sentinel with a sick disk is stuck (I-14).
//
// Rule: R-8.
func (k *checker) answersPing(n *Node) {
	// A write for which nothing waits is advisory.
	if n.knowsSick() && n.out.Len() > 0 {
		k.fail(n.name, "I-14", "answers PING while its disk is sick")
	}
}
