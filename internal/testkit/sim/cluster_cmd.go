package sim

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/wire/resp"
)

// busPort is how far above its port a node listens for the others.
const busPort = 10000

// clusterCommand runs CLUSTER, with the words of redis-server 7.0.15.
func (i *Instance) clusterCommand(cmd []string) resp.Value {
	if i.node == nil {
		return resp.Err("ERR This instance has cluster support disabled")
	}
	if len(cmd) < 2 {
		return resp.Err("ERR wrong number of arguments for 'cluster' command")
	}
	b, args := i.node, cmd[2:]
	name := strings.ToLower(cmd[1])
	c, known := clusterCommands[name]
	switch {
	case !known:
		return resp.Err(fmt.Sprintf("ERR unknown subcommand '%s'. Try CLUSTER HELP.", cmd[1]))
	case len(args) < c.least || len(args) > c.most:
		return resp.Err("ERR wrong number of arguments for 'cluster|" + name + "' command")
	}
	return c.run(b, args)
}

var clusterCommands = map[string]struct {
	least, most int
	run         func(b *member, args []string) resp.Value
}{
	"myid":             {0, 0, func(b *member, _ []string) resp.Value { return resp.Str(b.me.id) }},
	"info":             {0, 0, func(b *member, _ []string) resp.Value { return resp.Str(b.info()) }},
	"nodes":            {0, 0, func(b *member, _ []string) resp.Value { return resp.Str(b.nodes()) }},
	"failover":         {0, 1, (*member).failover},
	"bumpepoch":        {0, 0, (*member).bumpEpoch},
	"set-config-epoch": {1, 1, (*member).setEpoch},
	"replicate":        {1, 1, (*member).replicate},
	"meet":             {2, 3, (*member).meetCommand},
	"forget":           {1, 1, (*member).forget},
	"reset":            {0, 1, (*member).reset},
}

func (b *member) info() string {
	text := make(infoWriter, 0, 256)
	var assigned, good, pfail, fail int64
	for k := range b.of.opt.Shards {
		first, last := b.of.Slots(k)
		p, n := b.owner(k), int64(last-first+1)
		if p == nil {
			continue
		}
		assigned += n
		switch {
		case p.fail:
			fail += n
		case p.pfail:
			pfail += n
		default:
			good += n
		}
	}
	state := "fail"
	if b.ok {
		state = "ok"
	}
	size, _ := b.size()
	text.line("cluster_state", state)
	text.number("cluster_slots_assigned", assigned)
	text.number("cluster_slots_ok", good)
	text.number("cluster_slots_pfail", pfail)
	text.number("cluster_slots_fail", fail)
	text.number("cluster_known_nodes", int64(len(b.table)))
	text.number("cluster_size", int64(size))
	text.number("cluster_current_epoch", int64(b.current))
	text.number("cluster_my_epoch", int64(b.shownEpoch(b.me)))
	return string(text)
}

// shownEpoch is the config epoch that is told of a node: of a replica, that of its master.
func (b *member) shownEpoch(p *peer) uint64 {
	if m := b.peer(p.master); m != nil {
		return m.epoch
	}
	return p.epoch
}

// nodes is the text of CLUSTER NODES.
func (b *member) nodes() string {
	var text strings.Builder
	text.Grow(160 * len(b.table))
	for _, p := range b.table {
		role, master, link := "master", "-", "connected"
		if p.master != "" {
			role, master = "slave", p.master
		}
		if p == b.me {
			role = "myself," + role
		}
		if p.fail {
			role += ",fail"
		} else if p.pfail {
			role += ",fail?"
		}
		if !p.linked {
			link = "disconnected"
		}
		asked := int64(0)
		if p.waits {
			asked = b.wall(p.since)
		}
		slots := b.of.ranges(p.slots)
		if p == b.me {
			for _, o := range b.open {
				slots += o.text
			}
		}
		fmt.Fprintf(&text, "%s %s@%d %s %s %d %d %d %s%s\n", p.id, p.addr, p.addr.Port+busPort, role, master,
			asked, b.wall(p.pongAt), b.shownEpoch(p), link, slots)
	}
	return text.String()
}

// wall is a moment as the clock of the server had it, in ms.
func (b *member) wall(t time.Duration) int64 { return b.i.w.opt.WallBase + t.Milliseconds() }

// ranges lists the slots of some shards, each range behind a blank.
func (c *RedisCluster) ranges(s shardSet) string {
	text, begun := "", -1
	for k := range c.opt.Shards + 1 {
		switch {
		case s.has(k) && k < c.opt.Shards:
			if begun < 0 {
				begun = k
			}
		case begun >= 0:
			first, _ := c.Slots(begun)
			_, last := c.Slots(k - 1)
			text, begun = text+fmt.Sprintf(" %d-%d", first, last), -1
		}
	}
	return text
}

// failover runs CLUSTER FAILOVER. That it says OK proves nothing.
func (b *member) failover(args []string) resp.Value {
	how, m := "", b.master()
	if len(args) > 0 {
		how = strings.ToUpper(args[0])
	}
	switch {
	case how != "" && how != "FORCE" && how != "TAKEOVER":
		return resp.Err("ERR syntax error")
	case b.me.master == "":
		return resp.Err("ERR You should send CLUSTER FAILOVER to a replica")
	case m == nil:
		return resp.Err("ERR I'm a replica but my master is unknown to me")
	case how == "" && (m.fail || !m.linked):
		return resp.Err("ERR Master is down or failed, please use CLUSTER FAILOVER FORCE")
	}
	b.manual = manual{until: b.i.w.now + manualFor}
	switch how {
	case "TAKEOVER":
		b.bump()
		b.promote()
	case "FORCE":
		b.manual.ready = true // its next cron begins
	default:
		b.send(m.addr, packet{kind: busHand})
	}
	return resp.OK
}

func (b *member) bumpEpoch([]string) resp.Value {
	word := "STILL"
	if b.bump() {
		word = "BUMPED"
	}
	return resp.Status(word + " " + strconv.FormatUint(b.me.epoch, 10))
}

func (b *member) setEpoch(args []string) resp.Value {
	epoch, ok := integer(args[0])
	switch {
	case !ok:
		return resp.Err(notInteger)
	case len(b.table) > 1:
		return resp.Err("ERR The user can assign a config epoch only when the node does not know any other node.")
	}
	b.me.epoch, b.current = uint64(epoch), max(b.current, uint64(epoch))
	return resp.OK
}

func (b *member) replicate(args []string) resp.Value {
	p := b.peer(args[0])
	switch {
	case p == nil:
		return resp.Err("ERR Unknown node " + args[0])
	case p == b.me:
		return resp.Err("ERR Can't replicate myself")
	case p.master != "":
		return resp.Err("ERR I can only replicate a master, not a replica.")
	case b.me.master == "" && (b.me.slots != 0 || b.i.keys > 0):
		return resp.Err("ERR To set a master the node must be empty and without assigned slots.")
	}
	i, linked := b.i, b.i.Synced()
	b.follow(p)
	// A moved replica keeps the keys and the replication ID of its former shard until the full sync ends, and
	// Redis 6.2 and 7.0 report its link as down for no longer than since the move.
	if m := i.w.Instance(p.addr); m != nil && m.opt.Group != i.opt.Group && m.opt.isShard() {
		if i.opt.Group = m.opt.Group; linked {
			i.link.downSince = i.w.now
		}
	}
	return resp.OK
}

func (b *member) meetCommand(args []string) resp.Value {
	port, ok := integer(args[1])
	if !ok {
		return resp.Err("ERR Invalid TCP base port specified: " + args[1])
	}
	b.meet(Addr{args[0], int(port)})
	b.greet()
	return resp.OK
}

func (b *member) forget(args []string) resp.Value {
	p := b.peer(args[0])
	switch {
	case p == nil:
		return resp.Err("ERR Unknown node " + args[0])
	case p == b.me:
		return resp.Err("ERR I tried hard but I can't forget myself...")
	case p.id == b.me.master:
		return resp.Err("ERR Can't forget my master!")
	}
	b.table = slices.DeleteFunc(b.table, func(o *peer) bool { return o == p })
	b.forgotten = append(b.forgotten, forgotten{p.id, b.i.w.now + forgetFor})
	return resp.OK
}

// reset makes it a master without slots or known peers. A replica loses its data.
func (b *member) reset(args []string) resp.Value {
	hard := len(args) > 0 && strings.EqualFold(args[0], "HARD")
	switch {
	case len(args) > 0 && !hard && !strings.EqualFold(args[0], "SOFT"):
		return resp.Err("ERR syntax error")
	case b.me.master == "" && b.i.keys > 0:
		return resp.Err("ERR CLUSTER RESET can't be called with master nodes containing keys")
	}
	b.me.master, b.me.slots = "", 0
	b.table, b.greeted, b.forgotten, b.manual = b.table[:1:1], nil, nil, manual{}
	if hard {
		b.me.id, b.me.epoch, b.current, b.voted = b.i.w.hex40(), 0, 0, 0
	}
	b.i.writes, b.i.keys = nil, 0
	b.i.reassign(Addr{})
	b.judge()
	return resp.OK
}

// configGet runs CONFIG GET, as far as a cluster is concerned: names, or the beginning of
// some with a star behind it.
func (i *Instance) configGet(names []string) resp.Value {
	var out []resp.Value
	if names[0] == "replica-priority" {
		return resp.List(resp.Str(names[0]), resp.Str(strconv.Itoa(i.opt.Priority)))
	}
	if i.store != nil {
		return i.storageSettings(names)
	}
	if i.opt.FsyncAlways {
		return durabilitySettings()
	}
	if i.node == nil {
		return resp.List()
	}
	for _, s := range [][2]string{
		{"cluster-allow-replica-migration", "yes"},
		{"cluster-node-timeout", strconv.FormatInt(i.node.of.opt.NodeTimeout.Milliseconds(), 10)},
		{"cluster-replica-no-failover", "no"},
		{"cluster-require-full-coverage", yesNo(!i.node.of.opt.Partial)},
	} {
		if slices.ContainsFunc(names, func(name string) bool {
			begin, open := strings.CutSuffix(name, "*")
			return name == s[0] || open && strings.HasPrefix(s[0], begin)
		}) {
			out = append(out, resp.Str(s[0]), resp.Str(s[1]))
		}
	}
	return resp.List(out...)
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// pauseClients runs CLIENT PAUSE and CLIENT UNPAUSE: what writes has to wait.
func (i *Instance) pauseClients(cmd []string) resp.Value {
	ms := int64(0)
	if strings.EqualFold(cmd[1], "PAUSE") {
		var ok bool
		if ms, ok = integer(cmd[2]); !ok || ms < 0 {
			return resp.Err("ERR timeout is not an integer or out of range")
		}
	}
	i.pausedTill = i.w.now + time.Duration(ms)*time.Millisecond
	life := i.life
	i.w.after(time.Duration(ms)*time.Millisecond, call(func() {
		if i.life == life && i.w.now >= i.pausedTill {
			i.do(i.unpark)
		}
	}), 0)
	return resp.OK
}

// holdsWrites reports whether clients that write have to wait.
func (i *Instance) holdsWrites() bool {
	return i.handingOver() || i.exitsAt != 0 || i.w.now < i.pausedTill || i.node != nil && i.node.holdsWrites()
}
