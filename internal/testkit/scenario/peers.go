package scenario

import (
	"slices"
	"strconv"
	"strings"

	"gosentinel/conf"
	"gosentinel/internal/testkit/sim"
	"gosentinel/replication"
)

// knownLine is a known-replica line or, with a run id, a known-sentinel line.
type knownLine struct {
	sentinels []string
	master    string
	peer      conf.Peer
}

func (r *runner) knows(c *command) {
	if !c.want(3, 4) {
		return
	}
	host, port, _ := replication.Split(c.args[2])
	n, err := strconv.Atoi(port)
	if err != nil {
		c.bad("%s is not host:port", c.args[2])
	}
	line := knownLine{strings.Split(c.args[0], ","), c.args[1], conf.Peer{Addr: conf.Endpoint{Host: host, Port: n}}}
	if len(c.args) == 4 {
		line.peer.RunID = c.args[3]
	}
	r.knownLines = append(r.knownLines, line)
}

// addKnownLines writes the lines of the knows commands into a Sentinel's file.
func (r *runner) addKnownLines(o sim.SentinelOptions) {
	for _, line := range r.knownLines {
		for _, m := range o.Boot.Masters {
			switch {
			case m.Name != line.master || !slices.Contains(line.sentinels, o.Name):
			case line.peer.RunID == "":
				m.Replicas = append(m.Replicas, line.peer.Addr)
			default:
				m.Sentinels = append(m.Sentinels, line.peer)
			}
		}
	}
}

func (r *runner) acl(c *command) {
	denied := c.list("deny")
	if !c.want(1, -1) {
		return
	}
	for _, name := range c.args {
		if n := r.node(c, name); n != nil {
			n.DeniedToPeers = denied
		}
	}
}

func (r *runner) nameServer(c *command) {
	delay, silent := c.duration("delay", 0), c.flag("silent")
	if c.want(0, 0) {
		r.set(func(w *sim.World) { w.DNSDelay, w.DNSSilent = delay, silent })
	}
}
