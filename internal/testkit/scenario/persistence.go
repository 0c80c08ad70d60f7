package scenario

import (
	"fmt"
	"time"

	"gosentinel/internal/testkit/sim"
)

// storageOptions are the options persistence=, save-every= and start=.
type storageOptions struct {
	persistence sim.Persistence
	saveEvery   time.Duration
	fixedStart  bool
	unassigned  bool
}

// parseStorage reads the storage options of a command on top of defaults.
func parseStorage(c *command, defaults storageOptions) storageOptions {
	o := defaults
	o.saveEvery = c.duration("save-every", o.saveEvery)
	switch c.text("persistence", "") {
	case "":
	case "none":
		o.persistence = sim.NoPersistence
	case "snapshots":
		o.persistence = sim.Snapshots
	case "aof":
		o.persistence = sim.AppendOnly
	default:
		c.bad("persistence must be none, snapshots or aof")
	}
	switch c.text("start", "") {
	case "":
	case "fixed":
		o.fixedStart, o.unassigned = true, false
	case "rewritten":
		o.fixedStart, o.unassigned = false, false
	case "unassigned":
		o.fixedStart, o.unassigned = false, true
	default:
		c.bad("start must be fixed, rewritten or unassigned")
	}
	return o
}

// persistent reports whether the cluster command has persistence=.
func (r *runner) persistent() bool { return r.storage.persistence != sim.Scripted }

// serverOptions reads the options of a command that describes a server.
func (r *runner) serverOptions(c *command, at sim.Addr) sim.InstanceOptions {
	o := instanceOptions(c, at)
	storage := parseStorage(c, r.storage)
	if !r.persistent() && storage != (storageOptions{}) {
		c.bad("storage options need persistence= in the cluster command")
	}
	if r.persistent() && o.Offset != 0 {
		c.bad("offset= cannot be combined with persistence=; use write")
	}
	o.Persistence = storage.persistence
	o.SaveEvery = storage.saveEvery
	o.FixedStart = storage.fixedStart
	o.StartsAsReplica = storage.unassigned
	return o
}

// writeID is the ID of the nth write of one write command. The checker of I-60 needs unique IDs.
func (r *runner) writeID(i *sim.Instance, n int) uint64 {
	if !r.persistent() {
		return i.OwnWrite(uint64(n))
	}
	r.written++
	return r.written
}

func (r *runner) stop(c *command) {
	r.each(c, (*sim.Node).Crash, (*sim.Instance).Stop, nil)
}

func (r *runner) start(c *command) {
	startServer := func(i *sim.Instance) { i.Start(false) }
	startHost := func(ip string) { r.w.HostRestart(ip, sim.AllData) }
	r.each(c, (*sim.Node).Start, startServer, startHost)
}

func (r *runner) wipe(c *command) {
	if !r.persistent() {
		c.bad("wipe needs persistence= in the cluster command")
		return
	}
	refuse := func(n *sim.Node) { c.bad("%s is not a server", n.Name()) }
	r.each(c, refuse, (*sim.Instance).Wipe, nil)
}

func (r *runner) dumpCopies() {
	for _, i := range r.w.Instances() {
		fmt.Fprintln(&r.out, i.Copies())
	}
}
