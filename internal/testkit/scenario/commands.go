package scenario

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/testkit/sim"
	"gosentinel/internal/wire/resp"
)

// process is a Sentinel or an instance, whichever who names, or nil.
func (r *runner) process(who string) (n *sim.Node, i *sim.Instance) {
	if n = r.w.Sentinel(who); n != nil {
		return n, nil
	}
	host, port, _ := strings.Cut(who, ":")
	num, _ := strconv.Atoi(port)
	return nil, r.w.Instance(sim.Addr{IP: host, Port: num})
}

// isHost reports whether who is an IP of this world.
func (r *runner) isHost(who string) bool {
	for _, ip := range r.hosts() {
		if ip == who {
			return true
		}
	}
	return false
}

func (r *runner) hosts() []string {
	var out []string
	for _, n := range r.w.Sentinels() {
		out = append(out, n.Addr().IP)
	}
	for _, i := range r.w.Instances() {
		out = append(out, i.Addr().IP)
	}
	for _, p := range r.w.Proxies() {
		out = append(out, p.Addr().IP)
	}
	return out
}

// each calls one of the functions for everything that the words name.
func (r *runner) each(c *command, node func(*sim.Node), inst func(*sim.Instance), host func(string)) {
	if !c.want(1, -1) {
		return
	}
	for _, who := range c.args {
		n, i := r.process(who)
		switch {
		case n != nil:
			node(n)
		case i != nil:
			inst(i)
		case host != nil && r.isHost(who):
			host(who)
		default:
			c.bad("no process is named %s", who)
		}
	}
}

func (r *runner) crash(c *command) {
	r.each(c, func(n *sim.Node) { n.Crash() }, func(i *sim.Instance) { i.Crash() }, r.w.HostDown)
}

func (r *runner) restart(c *command) {
	data := sim.AllData
	switch {
	case c.flag("empty"):
		data = sim.NoData
	case c.flag("saved"):
		data = sim.SavedData
	case c.flag("logged"):
		data = sim.LoggedData
	}
	if r.persistent() && data > sim.NoData {
		c.bad("saved and logged cannot be combined with persistence=")
	}
	r.each(c, func(n *sim.Node) {
		n.Crash()
		n.Start()
	}, func(i *sim.Instance) {
		i.Crash()
		i.StartWith(data)
	}, func(ip string) { r.w.HostRestart(ip, data) })
}

func (r *runner) save(c *command) {
	if !c.want(1, -1) {
		return
	}
	for _, who := range c.args {
		if _, i := r.process(who); i != nil {
			i.Save()
		} else {
			c.bad("no instance %s", who)
		}
	}
}

// reuse starts a new instance at an address, whose former owner is gone.
func (r *runner) reuse(c *command) {
	node := c.flag("cluster")
	if !c.want(2, 2) {
		return
	}
	opt := r.serverOptions(c, c.addr(c.args[0]))
	opt.Group, opt.Empty = c.args[1], !node
	if node {
		opt.Cluster = "another"
	}
	if c.has("of") {
		opt.Master = c.addr(c.text("of", ""))
	}
	if r.named[opt.Group] == nil {
		c.bad("no master %s", opt.Group)
	}
	if c.err == nil {
		r.w.AddInstance(opt)
	}
}

func (r *runner) pause(c *command) {
	r.each(c, func(n *sim.Node) { n.Pause() }, func(i *sim.Instance) { i.Pause() }, nil)
}

func (r *runner) resume(c *command) {
	r.each(c, func(n *sim.Node) { n.Resume() }, func(i *sim.Instance) { i.Resume() }, nil)
}

// pairs calls f for each pair of hosts from the two lists.
func (r *runner) pairs(c *command, f func(a, b string)) {
	left := r.hostList(c, c.args[0], nil)
	right := r.hostList(c, c.args[1], left)
	if c.err != nil {
		return
	}
	for _, a := range left {
		for _, b := range right {
			if a != b {
				f(a, b)
			}
		}
	}
}

func (r *runner) hostList(c *command, list string, but []string) []string {
	var out []string
	if list == "*" {
		for _, ip := range r.hosts() {
			other := true
			for _, b := range but {
				other = other && b != ip
			}
			if other {
				out = append(out, ip)
			}
		}
		return out
	}
	for _, who := range strings.Split(list, ",") {
		n, i := r.process(who)
		switch {
		case n != nil:
			out = append(out, n.Addr().IP)
		case i != nil:
			out = append(out, i.Addr().IP)
		case r.isHost(who):
			out = append(out, who)
		default:
			c.bad("no process is named %s", who)
		}
	}
	return out
}

func (r *runner) cut(c *command) {
	oneway, bus := c.flag("oneway"), c.flag("bus")
	if !c.want(2, 2) {
		return
	}
	if bus {
		r.pairs(c, r.w.CutBus)
		return
	}
	r.pairs(c, func(a, b string) {
		r.w.Cut(a, b)
		if !oneway {
			r.w.Cut(b, a)
		}
	})
}

func (r *runner) heal(c *command) {
	if len(c.args) == 0 {
		r.w.HealAll()
		return
	}
	if !c.want(2, 2) {
		return
	}
	r.pairs(c, func(a, b string) {
		r.w.Heal(a, b)
		r.w.Heal(b, a)
		r.w.HealBus(a, b)
	})
}

func (r *runner) breakLinks(c *command) {
	if c.want(2, 2) {
		r.pairs(c, r.w.Break)
	}
}

func (r *runner) node(c *command, name string) *sim.Node {
	n := r.w.Sentinel(name)
	if n == nil {
		c.bad("no Sentinel %s", name)
	}
	return n
}

func (r *runner) clock(c *command) {
	if !c.want(2, 2) {
		return
	}
	n := r.node(c, c.args[0])
	d, err := time.ParseDuration(c.args[1])
	if err != nil {
		c.bad("%s is not a duration", c.args[1])
	}
	if c.err == nil {
		n.StepClock(d)
	}
}

func (r *runner) disk(c *command) {
	if !c.want(1, 2) {
		return
	}
	n := r.node(c, c.args[0])
	if n == nil {
		return
	}
	d := &n.Disk
	d.Latency = c.duration("latency", d.Latency)
	if len(c.args) == 1 {
		return
	}
	switch c.args[1] {
	case "ok":
		d.Failing, d.Lying, d.Torn = false, false, false
		d.Unstall()
	case "fail":
		d.Failing = true
	case "stall":
		d.Stalled = true
	case "lie":
		d.Lying = true
	case "torn":
		d.Torn = true
	default:
		c.bad("a disk can be ok, fail, stall, lie or torn")
	}
}

func (r *runner) cmd(c *command) {
	if !c.want(2, -1) {
		return
	}
	n, i := r.process(c.args[0])
	words := c.args[1:]
	for k, w := range words {
		if w == `""` {
			words[k] = ""
		}
		for _, s := range r.w.Sentinels() { // <s1> stands for its run id, as in what is shown
			words[k] = strings.ReplaceAll(words[k], "<"+s.Name()+">", s.ID())
		}
		for _, i := range r.w.Instances() {
			words[k] = strings.ReplaceAll(words[k], "<"+i.Name()+">", i.NodeID())
		}
	}
	switch {
	case n != nil:
		n.Command(func(v resp.Value) { r.line(n.Name(), "> "+valueText(v, "")) }, words...)
	case i != nil:
		i.Ask(func(v resp.Value) { r.line(i.Name(), "> "+valueText(v, "")) }, words...)
	default:
		c.bad("no process is named %s", c.args[0])
	}
}

func (r *runner) instance(c *command) {
	if !c.want(1, -1) {
		return
	}
	_, i := r.process(c.args[0])
	if i == nil {
		c.bad("no instance %s", c.args[0])
		return
	}
	for _, word := range c.args[1:] {
		word, on := strings.TrimPrefix(word, "no-"), !strings.HasPrefix(word, "no-")
		switch word {
		case "busy":
			i.Busy = on
		case "unkillable":
			i.Unkillable = on
		case "fail-rewrite":
			i.FailRewrite = on
		case "fsync-hangs":
			i.FsyncHangs = on
		case "deny-info":
			i.DenyInfo = on
		case "ignore-role":
			i.IgnoreRole = on
		case "flushes-early":
			i.FlushesEarly = on
		case "full":
			i.Full = on
		case "disk-full":
			i.DiskFull = on
		case "rejects":
			i.RejectCommand()
		case "run-id":
			i.ChangeRunID()
		default:
			c.bad("unknown word %s", word)
		}
	}
	if c.has("priority") {
		i.SetPriority(c.number("priority", 0))
	}
	if c.has("offset") {
		i.SetOffset(int64(c.number("offset", 0)))
	}
	if c.has("password") {
		i.SetPassword(c.text("password", ""))
	}
	if c.has("deny") {
		i.Denied = c.list("deny")
	}
	i.InfoDelay = c.duration("info-delay", i.InfoDelay)
	i.RewriteTakes = c.duration("rewrite", i.RewriteTakes)
	i.LoadTakes = c.duration("load", i.LoadTakes)
}

func (r *runner) write(c *command) {
	if !c.want(2, 2) {
		return
	}
	_, i := r.process(c.args[0])
	n, err := strconv.Atoi(c.args[1])
	if i == nil || err != nil {
		c.bad("an address and a number are needed")
		return
	}
	for k := range n {
		if !i.Write(r.writeID(i, k+1)) {
			r.line(i.Name(), "refuses to write")
			return
		}
	}
}

// writersAt is the network of the clients, each on a host of its own.
const writersAt = "10.0.8."

func (r *runner) writers(c *command) {
	if !c.want(2, 2) {
		return
	}
	every := c.duration("every", 10*time.Millisecond)
	n, err := strconv.Atoi(c.args[1])
	of := r.w.Cluster(c.args[0])
	if err != nil || n < 1 || r.named[c.args[0]] == nil && of == nil {
		c.bad("a master and a number are needed")
	}
	if c.err != nil {
		return
	}
	for range n {
		r.clients++
		if r.named[c.args[0]] == nil {
			r.w.AddClusterClient(of, writersAt+strconv.Itoa(r.clients), every, r.seed+uint64(r.clients))
			continue
		}
		r.w.AddClient(c.args[0], writersAt+strconv.Itoa(r.clients), every, r.seed+uint64(r.clients))
	}
}

// proxiesAt is the network of the proxies, each on a host of its own.
const proxiesAt = "10.0.7."

func (r *runner) proxies(c *command) {
	add := r.w.AddProxy
	if old := c.flag("old"); r.synchronous() && !old {
		add = r.w.AddSyncProxy
	}
	if c.flag("reads") {
		add = r.w.AddReadingProxy
	}
	if !c.want(2, 2) {
		return
	}
	n, err := strconv.Atoi(c.args[1])
	if err != nil || n < 1 || r.named[c.args[0]] == nil {
		c.bad("a master and a number are needed")
		return
	}
	for range n {
		k := len(r.w.Proxies()) + 1
		add(c.args[0], proxiesAt+strconv.Itoa(k), r.seed+uint64(k))
	}
}

func (r *runner) dumpProxies() {
	for _, p := range r.w.Proxies() {
		where := "may not write"
		if m := p.Master(); m != (sim.Addr{}) {
			where = "writes to " + m.String()
		}
		fmt.Fprintf(&r.out, "%s %s, nothing acknowledged for at most %v\n", p.Addr().IP, where, p.TakePause().Round(time.Millisecond))
	}
}

func (r *runner) dns(c *command) {
	if c.want(1, -1) {
		r.set(func(w *sim.World) { w.SetDNS(c.args[0], c.args[1:]...) })
	}
}

func (r *runner) script(c *command) {
	missing := c.flag("missing")
	res := sim.ScriptResult{
		Takes: c.duration("takes", 0), Code: c.number("code", 0), Signal: c.number("signal", 0), Missing: missing,
	}
	if c.want(1, 1) {
		r.set(func(w *sim.World) { w.SetScript(c.args[0], res) })
	}
}

// set changes a setting of the world, now or as soon as there is one.
func (r *runner) set(f func(w *sim.World)) {
	if r.w == nil {
		r.settings = append(r.settings, f)
		return
	}
	f(r.w)
}

func (r *runner) dump(c *command) {
	if !c.want(1, 1) {
		return
	}
	if c.args[0] == "instances" {
		for _, i := range r.w.Instances() {
			fmt.Fprintln(&r.out, i.State())
		}
		return
	}
	if c.args[0] == "copies" {
		r.dumpCopies()
		return
	}
	if c.args[0] == "figures" {
		w := r.w
		fmt.Fprintf(&r.out, "%d elected, %d promotions announced, %d begun after a later leader, %d outages with a second one\n",
			w.Elections(), w.Promotions(), w.LatePromotions(), w.SecondPromotions())
		return
	}
	if c.args[0] == "writers" {
		r.dumpWriters()
		return
	}
	if c.args[0] == "proxies" {
		r.dumpProxies()
		return
	}
	if of := r.w.Cluster(c.args[0]); of != nil {
		r.dumpCluster(of)
		return
	}
	n, i := r.process(c.args[0])
	switch {
	case n != nil:
		var b strings.Builder
		if err := n.Dump(&b); err != nil {
			c.bad("%v", err)
		}
		for line := range strings.Lines(b.String()) {
			if strings.TrimSpace(line) != "" {
				r.out.WriteString(r.short(line))
			}
		}
	case i != nil:
		fmt.Fprintln(&r.out, i.State())
	default:
		c.bad("no process is named %s", c.args[0])
	}
}

// sentinelOf is the Sentinel that the first word names.
func (r *runner) sentinelOf(c *command, words int) *sim.Node {
	if !c.want(words, words) {
		return nil
	}
	n := r.w.Sentinel(c.args[0])
	if n == nil {
		c.bad("no Sentinel is called %s", c.args[0])
	}
	return n
}

func (r *runner) explain(c *command) {
	if n := r.sentinelOf(c, 2); n != nil {
		if x, ok := n.Explanation(c.args[1]); ok {
			r.out.WriteString(r.short(x.Text()))
		} else {
			fmt.Fprintf(&r.out, "%s has nothing to say of %s\n", c.args[0], c.args[1])
		}
	}
}

func (r *runner) history(c *command) {
	onlyCauses := c.flag("causes")
	n := r.sentinelOf(c, 1)
	if n == nil {
		return
	}
	for _, report := range n.Reports() {
		if onlyCauses {
			fmt.Fprintf(&r.out, "%s: %s, cause %s\n", report.Master, report.Result, report.Cause)
			continue
		}
		r.out.WriteString(r.short(report.Text()))
	}
}

func (r *runner) dumpWriters() {
	var teller *sim.Node
	if all := r.w.Sentinels(); len(all) > 0 {
		teller = all[0]
	}
	tried, acked, lost := r.w.ClientWrites(teller)
	fmt.Fprintf(&r.out, "%d writes, %d acknowledged, %d of them lost, the longest answer took %v\n",
		tried, acked, lost, r.w.LongestWrite().Round(time.Millisecond))
}

func (r *runner) settle(c *command) {
	limit := c.duration("max", settleMax)
	if !c.want(0, 0) || c.err != nil {
		return
	}
	took, why := r.w.Settle(limit)
	if why != "" {
		fmt.Fprintf(&r.out, "(not settled within %v: %s)\n", limit, r.short(why))
		return
	}
	fmt.Fprintf(&r.out, "settled after %v\n", took.Round(time.Millisecond))
}
