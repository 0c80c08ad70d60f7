package proxy

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
)

// CLIENT commands act on the proxy's clients, on whichever thread they are, subject to the user's ACL.
//
// Rule: P-61.
func TestClientCommands(t *testing.T) {
	t.Parallel()
	inBothModes(t, [3]int{}, func(t *testing.T, d *deployment) {
		runCases(
			faultCase{"LIST, INFO and ID", clientList},
			faultCase{"KILL", clientKill},
			faultCase{"UNBLOCK", clientUnblock},
			faultCase{"REPLY", clientReply},
			faultCase{"ACL", clientCommandsNeedPermission},
		)(t, d.withProxy(t, "--threads", "2"))
	})
}

// listedClients returns one field of each line of a CLIENT LIST or CLIENT INFO reply.
func listedClients(list, field string) (values []string) {
	for _, c := range parseClientList(list) {
		values = append(values, c[field])
	}
	return values
}

func clientList(t *testing.T, d *deployment) {
	user := d.addUser(t, "")
	admin := d.connect(t)
	names, ids := []string{"bull:a", "bull:b", "rq:a", "rq:b"}, []string(nil)
	var clients []*wireClient
	for _, name := range names {
		c := d.login(t, user)
		c.expect("OK", "CLIENT SETNAME", name)
		clients, ids = append(clients, c), append(ids, c.do("CLIENT ID"))
	}
	for i, c := range clients {
		info := parseClientList(c.do("CLIENT INFO"))[0]
		for field, want := range map[string]string{"id": ids[i], "name": names[i], "user": user, "addr": c.conn.LocalAddr().String(), "laddr": d.addr} {
			require.Equal(t, want, info[field], field)
		}
		require.Contains(t, c.do("HELLO 2"), " id "+ids[i]+" ")
	}
	require.Subset(t, listedClients(admin.do("CLIENT LIST"), "name"), names)
	require.Equal(t, names[1:3], listedClients(admin.do("CLIENT LIST ID", ids[1:3]...), "name"))
	clients[3].do("SUBSCRIBE news")
	require.Equal(t, names[3:], listedClients(admin.do("CLIENT LIST TYPE pubsub"), "name"))
	clients[0].conn.Close()
	admin.eventually("", "CLIENT LIST ID", ids[0])
	admin.expectError("ERR Unknown client type", "CLIENT LIST TYPE other")
}

func clientKill(t *testing.T, d *deployment) {
	progresses := startBystander(t, d)
	admin := d.connect(t)
	for range 2 { // new clients alternate between the threads
		byID, byAddress, oldForm := d.connect(t), d.connect(t), d.connect(t)
		require.Equal(t, "PONG, PONG", byAddress.do("PING")+", "+oldForm.do("PING"))
		id := byID.do("CLIENT ID")
		admin.expect("1", "CLIENT KILL ID", id)
		admin.expect("0", "CLIENT KILL ID", id)
		admin.expect("1", "CLIENT KILL ADDR", byAddress.conn.LocalAddr().String())
		admin.expect("OK", "CLIENT KILL", oldForm.conn.LocalAddr().String())
		admin.expectError("ERR No such client", "CLIENT KILL", oldForm.conn.LocalAddr().String())
		for _, c := range []*wireClient{byID, byAddress, oldForm} {
			c.expectClosed()
		}
	}
	user := d.addUser(t, "")
	idle, blocked := d.login(t, user), d.login(t, user)
	blocked.send("BLPOP {b}nothing 0")
	d.awaitBlocked(t, user, 1)
	admin.expect("2", "CLIENT KILL USER", user)
	idle.expectClosed()
	blocked.expectClosed()
	progresses()

	self := admin.do("CLIENT ID")
	admin.expect("0", "CLIENT KILL ID", self)
	admin.expect("1", "CLIENT KILL ID", self, "SKIPME", "no")
	admin.expectClosed()
}

func clientUnblock(t *testing.T, d *deployment) {
	rules := "-@dangerous"
	if d.before(7, 0) {
		rules = "" // the category includes CLIENT ID there
	}
	admin, user := d.connect(t), d.addUser(t, rules)
	for _, c := range []*wireClient{d.login(t, user), d.login(t, user)} {
		id := c.do("CLIENT ID")
		admin.expect("0", "CLIENT UNBLOCK", id)
		for mode, want := range map[string]string{"": "^nil$", "TIMEOUT": "^nil$", "ERROR": "^-UNBLOCKED "} {
			c.send("BLPOP {b}nothing 0")
			d.awaitBlocked(t, user, 1)
			require.Equal(t, []string{"b"}, listedClients(admin.do("CLIENT LIST ID", id), "flags"))
			admin.expect("1", "CLIENT UNBLOCK "+id+" "+mode)
			require.Regexp(t, want, c.read())
		}
	}
}

func clientReply(t *testing.T, d *deployment) {
	progresses := startBystander(t, d)
	c := d.connect(t)
	c.sendAll("CLIENT REPLY OFF", "INCR {b}replies", "INCR {a}replies", "UNKNOWN", "MULTI", "INCR {b}replies", "EXEC")
	progresses()
	c.sendAll("CLIENT REPLY ON", "CLIENT REPLY SKIP", "INCR {b}replies", "INCR {b}replies", "GET {a}replies")
	c.expectNext("OK", "4", "1")
	c.expectError("ERR syntax error", "CLIENT REPLY SOMETIMES")
}

func clientCommandsNeedPermission(t *testing.T, d *deployment) {
	victim, user := d.connect(t), d.addUser(t, "")
	id := victim.do("CLIENT ID")
	victim.expect("OK", "AUTH", user, "pw")
	victim.send("BLPOP {b}permitted 0")
	d.awaitBlocked(t, user, 1)
	dangerous := []string{"CLIENT LIST", "CLIENT KILL ID " + id, "CLIENT KILL USER " + user, "CLIENT UNBLOCK " + id}
	for rules, denied := range map[string][]string{
		"-@dangerous": dangerous,
		"-client":     slices.Concat(dangerous, []string{"CLIENT ID", "CLIENT INFO", "CLIENT SETNAME name", "CLIENT REPLY OFF"}),
	} {
		c := d.login(t, d.addUser(t, rules))
		for _, command := range denied {
			c.expectError("NOPERM", command)
		}
	}
	monitor := d.login(t, d.addUser(t, "-@all +client|list"))
	require.Equal(t, []string{user}, listedClients(monitor.do("CLIENT LIST ID", id), "user"))
	monitor.expectError("NOPERM", "CLIENT KILL ID", id)
	d.connect(t).expect("1", "RPUSH {b}permitted job")
	victim.expectNext("[{b}permitted job]")
}

// The servers' refusals reach the client instead of being hidden by retries or pooled connections.
//
// Rule: P-43, P-47, P-48, P-53, P-57.
func TestServerErrorsReachTheClient(t *testing.T) {
	t.Parallel()
	inBothModes(t, [3]int{}, runCases(
		faultCase{"deleted stream", deletedStream},
		faultCase{"deleted user", revokedUser("ACL DELUSER %s")},
		faultCase{"disabled and killed user", revokedUser("ACL SETUSER %s off", "CLIENT KILL USER %s")},
		faultCase{"new password and killed user", revokedUser("ACL SETUSER %s resetpass >new", "CLIENT KILL USER %s")},
		faultCase{"disabled user", disabledUser},
		faultCase{"SCRIPT FLUSH", flushedScript},
		faultCase{"maxclients", serverAtMaxClients},
	))
}

func deletedStream(t *testing.T, d *deployment) {
	user := d.addUser(t, "")
	c, other := d.login(t, user), d.connect(t)
	other.expect("OK", "XGROUP CREATE {b}stream group $ MKSTREAM")
	c.send("XREADGROUP GROUP group consumer BLOCK 0 STREAMS {b}stream >")
	d.awaitBlocked(t, user, 1)
	// A proxy that sent the command again would block on the new stream.
	other.pipeline("DEL {b}stream", "XGROUP CREATE {b}stream group $ MKSTREAM")
	if d.before(7, 0) { // these servers keep the client blocked
		other.expect("1-1", "XADD {b}stream 1-1 f v")
		c.expectNext("[[{b}stream [[1-1 [f v]]]]]")
		return
	}
	require.Regexp(t, "^-(UNBLOCKED the stream key no longer exists|NOGROUP )", c.read())
	c.expect("PONG", "PING")
}

func revokedUser(commands ...string) func(*testing.T, *deployment) {
	return func(t *testing.T, d *deployment) {
		progresses := startBystander(t, d)
		user := d.addUser(t, "")
		reader, writer, inMulti, subscriber, blocked := d.login(t, user), d.login(t, user), d.login(t, user), d.login(t, user), d.login(t, user)
		require.Equal(t, "OK, secret", writer.stepwise("SET {b}secret secret", "GET {b}secret"))
		inMulti.stepwise("MULTI", "SET {b}secret changed")
		subscriber.do("SUBSCRIBE secrets")
		blocked.send("BLPOP {b}nothing 0")
		d.awaitBlocked(t, user, 1)
		for _, command := range commands {
			d.onServers(t, fmt.Sprintf(command, user))
		}
		subscriber.expectClosed()
		blocked.expectClosed()
		for c, command := range map[*wireClient]string{reader: "GET {b}secret", writer: "SET {b}secret changed", inMulti: "EXEC"} {
			require.Regexp(t, `^(-WRONGPASS |\(closed\))`, c.try(command), command)
			c.expectClosed()
		}
		d.connect(t).expectError("WRONGPASS", "AUTH", user, "pw")
		d.connect(t).expect("secret", "GET {b}secret")
		progresses()
	}
}

// A server keeps a disabled user's connections, but they must not let a new client in.
func disabledUser(t *testing.T, d *deployment) {
	user := d.addUser(t, "")
	c := d.login(t, user)
	require.Equal(t, "OK, v", c.stepwise("SET {b}k v", "GET {b}k"))
	d.onServers(t, "ACL SETUSER "+user+" off -set")
	d.connect(t).expectError("WRONGPASS", "AUTH", user, "pw")
	d.connect(t).expectError("WRONGPASS", "HELLO 2 AUTH", user, "pw")
	c.expectError("NOPERM", "SET {b}k v")
}

func flushedScript(t *testing.T, d *deployment) {
	c := d.connect(t)
	c.do("SCRIPT LOAD return(1)")
	require.Equal(t, "1, OK", c.stepwise(evalSHA("return(1)"), "SCRIPT FLUSH"))
	c.expectError("NOSCRIPT", evalSHA("return(1)"))
}

func serverAtMaxClients(t *testing.T, d *deployment) {
	d = d.withProxy(t, "--threads", "1")
	progresses := startBystander(t, d)
	server := dialWire(t, d.master().Addr())
	rejected, start := infoNumber(server, "rejected_connections"), time.Now()
	server.expect("OK", "CONFIG SET maxclients 1")
	defer server.do("CONFIG SET maxclients 1000")
	var clients [8]*wireClient
	for i := range clients {
		clients[i] = d.connect(t)
	}
	for range 200 {
		for _, c := range clients {
			c.send("BLPOP {b}nothing 0") // needs a new server connection
		}
		for _, c := range clients {
			require.Regexp(t, "^-ERR max number of clients", c.read())
		}
	}
	progresses()
	attempts := infoNumber(server, "rejected_connections") - rejected
	require.Less(t, float64(attempts), 20+10*time.Since(start).Seconds())
	fixture.Logged(t, d.Process, "max number of clients")
	require.Less(t, strings.Count(d.Tail(1<<20), "max number of clients"), 10)

	server.expect("OK", "CONFIG SET maxclients 1000")
	clients[0].eventually("nil", "BLPOP {b}nothing 0.01")
}

// CLIENT UNBLOCK crashes Redis 6.2 and 7.0 if a write pause has postponed the command, so the
// proxy must not send it. Without a reply to the pop, it then closes the client.
//
// Rule: P-44.
func TestSwitchoverWithAPausedPop(t *testing.T) {
	t.Parallel()
	d := deployMaster(t, 1)
	user := d.addUser(t, "")
	c, old := d.login(t, user), d.master()
	c.expect("OK", "SET lease 1")
	d.replicate(t)
	onServer(t, old, "CLIENT PAUSE 60000 WRITE")
	c.send("BLPOP jobs 0")
	d.awaitBlocked(t, user, 1)
	must(t)(d.sentinel.Do("SENTINEL", "FAILOVER", "mm"))
	fixture.Until(t, patience, d.shards[0][1].IsMaster)
	d.connect(t).expect("1", "RPUSH jobs a")
	c.expectClosed()
	d.connect(t).expect("[a]", "LRANGE jobs 0 -1")
	// The Sentinel closes all connections when it demotes the old master, so one attempt is not enough.
	fixture.Until(t, patience, func() error { return old.Follows(d.shards[0][1].Addr()) })
}
