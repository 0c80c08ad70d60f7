package sim

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"gosentinel/internal/rules/syncrep"
	"gosentinel/internal/wire/resp"
)

const helloChannel = "__sentinel__:hello"

const textMisconf = "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to disk."

// handle takes what comes on a connection.
func (i *Instance) handle(c *conn, end int, m msg) {
	if end == 0 {
		i.upstream(c, &m)
		return
	}
	if m.kind == msgAccepted {
		cl := &client{c: c, authed: i.opt.Password == ""}
		c.ends[1].user = cl
		i.clients = append(i.clients, cl)
		return
	}
	cl := c.ends[1].user.(*client)
	switch m.kind {
	case msgDown:
		cl.closing = true
		i.sweep()
	case msgRequest:
		i.afterRewrite(cl, &m)
	case msgAck:
		i.acknowledged(cl, m.num)
	}
}

// afterRewrite runs a request, after blocking the server for RewriteTakes if it contains CONFIG REWRITE.
func (i *Instance) afterRewrite(cl *client, m *msg) {
	isRewrite := func(cmd []string) bool { return slices.Equal(cmd, []string{"CONFIG", "REWRITE"}) }
	if i.RewriteTakes == 0 || cl.closing || !slices.ContainsFunc(m.cmds, isRewrite) {
		i.request(cl, m)
		return
	}
	blocked, life := *m, i.life
	i.Pause()
	i.do(func() { i.request(cl, &blocked) })
	i.w.At(i.w.now+i.RewriteTakes, func() {
		if i.life == life {
			i.Resume()
		}
	})
}

// request runs the commands of one request and answers with the last reply.
func (i *Instance) request(cl *client, m *msg) {
	if len(cl.parked) > 0 {
		cl.parked = append(cl.parked, *m)
		return
	}
	var last resp.Value
	refused := int64(0)
	var num int64
	for k, cmd := range m.cmds {
		if cl.closing {
			break
		}
		if paused := i.parks(cl, cmd); paused || i.blocksInWait(cl, cmd) {
			rest := *m
			rest.cmds = m.cmds[k:]
			if cl.parked = append(cl.parked, rest); paused {
				i.parked = append(i.parked, func() { i.goOn(cl) })
			}
			i.sweep()
			return
		}
		if i.w.OnCommand != nil {
			i.w.OnCommand(i, cl.name, cmd)
		}
		if i.node != nil {
			i.w.check.shards.runs(i, cl.c.ends[0].p, cmd)
		}
		last = i.command(cl, cmd)
		if strings.EqualFold(cmd[0], "SUBSCRIBE") && last.Kind == resp.Error {
			refused = 1
		}
		if cmd[0] == "PSYNC" {
			num = i.offset
		}
		if i.InfoDelay > 0 && strings.EqualFold(cmd[0], "INFO") {
			f := &cl.c.flows[1]
			f.last = max(f.last, i.w.now+i.InfoDelay)
		}
	}
	if cl.c.ends[1].open && (m.tag != 0 || refused != 0) && last.Kind != resp.None {
		if num == 0 {
			num = refused
		}
		cl.c.send(1, msg{kind: msgReply, tag: m.tag, value: last, num: num})
	}
	i.sweep()
}

// goOn serves what came on a connection while it had to wait.
func (i *Instance) goOn(cl *client) {
	waiting := cl.parked
	cl.parked = nil
	for k := range waiting {
		i.request(cl, &waiting[k])
	}
}

// Command runs a command as a client of the instance would that does not wait: it
// returns None, and nothing happens, if it is dead or paused, or if the command has
// to wait for the end of a hand-over.
func (i *Instance) Command(cmd ...string) resp.Value {
	v, cl := resp.Value{Kind: resp.None}, &client{authed: true}
	if i.up && !i.paused && !i.parks(cl, cmd) {
		v = i.command(cl, cmd)
		i.sweep()
	}
	return v
}

// Ask is Command for a client that waits for the end of a hand-over. Reply is
// called with the answer, or never if the instance dies.
func (i *Instance) Ask(reply func(resp.Value), cmd ...string) {
	if i.parks(&client{authed: true}, cmd) {
		i.parked = append(i.parked, func() { i.Ask(reply, cmd...) })
		return
	}
	reply(i.Command(cmd...))
}

// command runs one command, or queues it in a transaction.
func (i *Instance) command(cl *client, cmd []string) resp.Value {
	name := i.renamed(cmd[0])
	replicates := name == "PSYNC" || name == "REPLCONF" && !isGetAck(cmd)
	if !cl.authed && name != "AUTH" && !replicates {
		cl.aborted = cl.multi
		return resp.Err("NOAUTH Authentication required.")
	}
	if slices.Contains(i.Denied, name) && !replicates {
		cl.aborted = cl.multi
		return i.noPermission(cl, name)
	}
	if cl.multi && name != "EXEC" && name != "DISCARD" && name != "MULTI" {
		if !known(name) {
			cl.aborted = true
			return unknown(cmd[0])
		}
		if why := i.unavailable(name); why != "" { // refused when queued, which discards the transaction
			cl.aborted = true
			return resp.Err(why)
		}
		if i.Full {
			cl.aborted = true
			return resp.Err("OOM command not allowed when used memory > 'maxmemory'.")
		}
		cl.queued = append(cl.queued, cmd)
		return resp.Status("QUEUED")
	}
	switch name {
	case "MULTI":
		cl.multi, cl.aborted, cl.queued = true, false, nil
		return resp.OK
	case "DISCARD":
		cl.multi, cl.queued = false, nil
		return resp.OK
	case "EXEC":
		return i.exec(cl)
	}
	return i.run(cl, name, cmd)
}

// noPermission refuses a command; an EXEC that is refused discards what it would
// have run.
func (i *Instance) noPermission(cl *client, name string) resp.Value {
	text := fmt.Sprintf("NOPERM this user has no permissions to run the '%s' command", strings.ToLower(name))
	if name == "EXEC" && cl.multi {
		cl.multi, cl.queued = false, nil
		return resp.Err("EXECABORT Transaction discarded because of: " + text)
	}
	return resp.Err(text)
}

func (i *Instance) exec(cl *client) resp.Value {
	if !cl.multi {
		return resp.Err("ERR EXEC without MULTI")
	}
	cmds := cl.queued
	cl.multi, cl.queued = false, nil
	if cl.aborted {
		return resp.Err("EXECABORT Transaction discarded because of previous errors.")
	}
	var out []resp.Value
	for _, cmd := range cmds {
		out = append(out, i.run(cl, i.renamed(cmd[0]), cmd))
	}
	return resp.List(out...)
}

// renamed gives the true name of a command as it is called here.
func (i *Instance) renamed(word string) string {
	name := strings.ToUpper(word)
	if len(i.opt.Renames) == 0 {
		return name
	}
	if old, ok := i.opt.Renames[name]; ok {
		return old
	}
	for _, old := range i.opt.Renames { // any order: the answer is the same
		if old == name {
			return ""
		}
	}
	return name
}

func known(name string) bool {
	switch name {
	case "AUTH", "CLIENT", "PING", "INFO", "SUBSCRIBE", "PUBLISH", "SLAVEOF", "REPLICAOF", "CONFIG", "SCRIPT",
		"CLUSTER", "REPLCONF", "PSYNC", "ROLE", "SET", "FAILOVER", "MULTI", "EXEC", "DISCARD", "SHUTDOWN":
		return true
	}
	return false
}

func unknown(name string) resp.Value {
	return resp.Err(fmt.Sprintf("ERR unknown command '%s', with args beginning with: ", name))
}

// run carries out one command.
func (i *Instance) run(cl *client, name string, cmd []string) resp.Value {
	switch name {
	case "AUTH":
		if i.opt.Password == "" || cmd[len(cmd)-1] != i.opt.Password {
			return resp.Err("WRONGPASS invalid username-password pair or user is disabled.")
		}
		cl.authed = true
		return resp.OK
	case "CLIENT":
		if !i.Busy || len(cmd) > 1 && strings.EqualFold(cmd[1], "SETNAME") {
			return i.client(cl, cmd)
		}
	case "REPLCONF":
		if isGetAck(cmd) {
			return i.getAck(cmd)
		}
		port, _ := strconv.Atoi(cmd[2])
		cl.replica = &Addr{cmd[1], port}
		return resp.OK
	case "PSYNC":
		return i.psync(cl, cmd)
	case "SCRIPT":
		if i.Unkillable {
			return resp.Err("UNKILLABLE Sorry the script already executed write commands against the dataset.")
		}
		i.Busy = false
		return resp.OK
	}
	if why := i.unavailable(name); why != "" {
		return resp.Err(why)
	}
	switch name {
	case "INFO":
		if i.DenyInfo {
			return resp.Err("NOPERM this user has no permissions to run the 'info' command")
		}
		if i.node != nil && len(cmd) == 2 && strings.EqualFold(cmd[1], "commandstats") {
			return resp.Str(i.node.commandStats())
		}
		return resp.Str(i.info())
	case "SUBSCRIBE":
		cl.pubsub = true
		cl.c.send(1, msg{kind: msgPush, num: 1})
		return resp.Value{Kind: resp.None}
	case "PING":
		if i.DiskFull && (i.masterHost == "" || !i.opt.Redis6) {
			return resp.Err(textMisconf)
		}
		return resp.Status("PONG")
	case "PUBLISH":
		return i.publishCommand(cmd[1], cmd[2])
	case "WAIT": // see blocksInWait
		return resp.Int(int64(i.replicasAt(i.offset)))
	case "CLUSTER":
		return i.clusterCommand(cmd)
	case "SLAVEOF", "REPLICAOF":
		return i.slaveOfCommand(cmd)
	case "FAILOVER":
		return i.failover(cmd)
	case "SHUTDOWN":
		return i.shutdownCommand(cmd)
	case "CONFIG":
		if len(cmd) > 2 && strings.EqualFold(cmd[1], "GET") {
			return i.configGet(cmd[2:])
		}
		if i.FailRewrite {
			return resp.Err("ERR Rewriting config file: Permission denied")
		}
		i.config.masterHost, i.config.masterPort = i.masterHost, i.masterPort
		return resp.OK
	case "SET":
		return i.setCommand(cmd)
	case "GET":
		id, _ := strconv.ParseUint(cmd[len(cmd)-1], 10, 64)
		i.w.check.sync.executed(id, i)
		return resp.Int(int64(len(i.writes)))
	}
	return unknown(cmd[0])
}

func (i *Instance) setCommand(cmd []string) resp.Value {
	id, _ := strconv.ParseUint(cmd[2], 10, 64)
	if i.masterHost == "" && i.lacksReplicas() {
		return resp.Err("NOREPLICAS Not enough good replicas to write.")
	}
	if i.DiskFull {
		return resp.Err(textMisconf)
	}
	if i.node != nil && i.node.refuses(id) != "" {
		return resp.Err(i.node.refuses(id))
	}
	if !i.Write(id) {
		return resp.Err("READONLY You can't write against a read only replica.")
	}
	i.w.check.ran(id, i)
	i.w.check.sync.executed(id, i)
	return resp.OK
}

func (i *Instance) publishCommand(channel, text string) resp.Value {
	if channel == syncrep.Channel { // it has no subscribers
		if i.masterHost == "" {
			i.propagate(msg{kind: msgStream})
		}
		return resp.Int(0)
	}
	n := i.publish(text)
	if i.node != nil {
		i.node.spread(text)
	} else if i.masterHost == "" {
		i.propagate(msg{kind: msgStream, text: text})
	}
	return resp.Int(int64(n))
}

// unavailable is the error of a command that the server refuses because it is
// running a script or loading its data, or "".
func (i *Instance) unavailable(name string) string {
	switch {
	case i.Busy:
		return "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE."
	case i.w.now < i.loadUntil && !slices.Contains([]string{"CLIENT", "CONFIG", "INFO", "SUBSCRIBE"}, name):
		return "LOADING Redis is loading the dataset in memory"
	}
	return ""
}

func (i *Instance) slaveOfCommand(cmd []string) resp.Value {
	if len(cmd) != 3 {
		return resp.Err("ERR wrong number of arguments for 'slaveof' command")
	}
	if i.node != nil {
		return resp.Err("ERR REPLICAOF not allowed in cluster mode.")
	}
	if i.handingOver() {
		return resp.Err("ERR REPLICAOF not allowed while failing over.")
	}
	if i.IgnoreRole {
		return resp.OK
	}
	if strings.EqualFold(cmd[1], "NO") && strings.EqualFold(cmd[2], "ONE") {
		i.slaveOf("", 0)
		return resp.OK
	}
	port, err := strconv.Atoi(cmd[2])
	if err != nil {
		return resp.Err("ERR Invalid master port")
	}
	i.slaveOf(cmd[1], port)
	return resp.OK
}

// client runs CLIENT SETNAME and CLIENT KILL TYPE; the caller is never killed.
func (i *Instance) client(cl *client, cmd []string) resp.Value {
	if len(cmd) == 3 && strings.EqualFold(cmd[1], "SETNAME") {
		cl.name = cmd[2]
		return resp.OK
	}
	if len(cmd) > 2 && strings.EqualFold(cmd[1], "PAUSE") || len(cmd) == 2 && strings.EqualFold(cmd[1], "UNPAUSE") {
		return i.pauseClients(cmd)
	}
	if len(cmd) > 1 && strings.EqualFold(cmd[1], "LIST") { // only blocked clients matter, and none is simulated
		return resp.Str("")
	}
	if len(cmd) != 4 || !strings.EqualFold(cmd[1], "KILL") {
		return resp.Err("ERR syntax error")
	}
	if strings.EqualFold(cmd[2], "ID") { // only the test of a permission uses this form
		return resp.Int(0)
	}
	switch strings.ToLower(cmd[3]) {
	case "master":
		if i.link.state != linkUp {
			return resp.Int(0)
		}
		i.dropLink()
		i.connect()
		return resp.Int(1)
	case "slave":
		n := i.replicas()
		i.dropReplicas()
		return resp.Int(int64(n))
	}
	n := 0
	for _, o := range i.clients {
		if o != cl && o.replica == nil && o.pubsub == strings.EqualFold(cmd[3], "pubsub") && !o.closing {
			i.drop(o)
			n++
		}
	}
	return resp.Int(int64(n))
}

// psync answers a replica that wants to follow.
func (i *Instance) psync(cl *client, cmd []string) resp.Value {
	if i.w.now < i.loadUntil {
		cl.replica = nil
		return resp.Err("LOADING Redis is loading the dataset in memory")
	}
	if len(cmd) > 3 {
		if why := i.takeOver(cl, cmd[1]); why != "" {
			cl.replica = nil
			return resp.Err(why)
		}
	}
	if i.handingOver() {
		cl.replica = nil
		return resp.Err("NOMASTERLINK Can't SYNC while failing over")
	}
	if i.masterHost != "" && i.link.state != linkUp {
		cl.replica = nil
		return resp.Err("NOMASTERLINK Can't SYNC while not connected with my master")
	}
	at, _ := strconv.ParseInt(cmd[2], 10, 64)
	how, common := "FULL", i.second-1 // up to where replID2 names the same data
	if i.w.opt.OldSync {
		common++
	}
	cl.online = cmd[1] == i.replID && at <= i.offset || cmd[1] == i.replID2 && at <= common
	cl.online = i.admitReplica(cl.online, at)
	if cl.online {
		how, cl.ackedAt = "CONTINUE", i.w.now
	}
	cl.snapshot = snapshot{i.replID, i.offset, slices.Clip(i.writes), i.keys}
	i.changed()
	return resp.Value{Kind: resp.Simple, Str: how + " " + i.replID, Int: int64(len(i.writes))}
}

// isGetAck tells the REPLCONF that anybody may send from that of a replica.
func isGetAck(cmd []string) bool { return len(cmd) > 1 && strings.EqualFold(cmd[1], "GETACK") }

// getAck runs REPLCONF GETACK *: a replica tells its master how far it is, and
// the client nothing.
func (i *Instance) getAck(cmd []string) resp.Value {
	if len(cmd) != 3 {
		return resp.Err("ERR syntax error")
	}
	i.acknowledge()
	return resp.Value{Kind: resp.None}
}

// publish gives a hello to all subscribers and says how many there are.
func (i *Instance) publish(text string) int {
	n := 0
	for _, cl := range i.clients {
		if cl.pubsub && !cl.closing {
			cl.c.send(1, msg{kind: msgPush, text: text})
			n++
		}
	}
	return n
}

// drop closes a client's connection; sweep removes it from the list.
func (i *Instance) drop(cl *client) {
	cl.closing = true
	cl.c.hangup(1)
}

func (i *Instance) sweep() {
	keep := i.clients[:0]
	for _, cl := range i.clients {
		if cl.closing {
			if cl.replica != nil {
				i.changed()
			}
			continue
		}
		keep = append(keep, cl)
	}
	clear(i.clients[len(keep):])
	i.clients = keep
}
