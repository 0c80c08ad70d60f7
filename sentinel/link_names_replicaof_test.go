package sentinel

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/internal/rules/syncrep"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/internal/names"
)

// namedGroup is one Sentinel's view of a master, the replica db2, and at most one peer. The test plays
// DNS and all three processes.
type namedGroup struct {
	*wires
	master, ownHost, peerHost string

	dns        map[string]string // a missing name does not resolve
	supervised bool
	peerIP     string // the peer's report of the master's IP; "" if it has sent none

	follows string // "" while the replica claims to be a master
	link    string // "up", "down" or "sync"
	listed  bool
	oldLink string // the state of a second link that the master lists for the replica, or ""
	kills   int    // how often the master received a command to close its replication links
	shared  string // the last report to the peer
}

func (g *namedGroup) start(t *testing.T) *namedGroup {
	st := watched("mm", g.master, 6379, 1)
	st.ResolveHostnames, st.AnnounceHostnames, st.AnnounceIP = true, true, g.ownHost
	m := st.Masters[0]
	m.GuardForeign = false
	m.Replicas = []conf.Endpoint{{Host: "db2", Port: 7000}}
	if g.peerHost != "" {
		m.Sentinels = []conf.Peer{{Addr: conf.Endpoint{Host: g.peerHost, Port: 26379}, RunID: peerID(0)}}
	}
	g.wires = newWires(t, st)
	return g
}

// run returns the hosts that SLAVEOF names in the next 30 s, which is far below failover-timeout.
func (g *namedGroup) run() (orders []string) {
	m := g.c.masters[0]
	for range 30 {
		m.replicas[0].process.IsSupervised = g.supervised
		sent := g.pass(time.Second)
		for _, host := range []string{g.master, "db2", g.peerHost} {
			sent = append(sent, g.put(Resolved{Host: host, IPs: strings.Fields(g.dns[host])})...)
		}
		sent = append(sent, g.pass(tickPeriod)...)
		sent = append(sent, g.replyToAll()...)
		for _, line := range sent {
			words := strings.Fields(line)
			if words[0] == "SLAVEOF" {
				orders = append(orders, words[1])
				g.follows, g.link, g.listed = words[1], "up", true
			}
			if line == "CLIENT KILL TYPE slave" {
				g.kills++
			}
			if strings.HasPrefix(line, "SENTINEL ACK mm HOST") {
				g.shared = words[5]
			}
		}
	}
	return slices.Compact(orders) // INFO is a second old, so the Sentinel can repeat an order
}

func (g *namedGroup) replyToAll() (sent []string) {
	for _, port := range []int{6379, 7000, 26379} {
		id := g.to(port, false)
		if id == 0 {
			continue
		}
		if g.c.conns[id].state != connUp {
			g.up(port, false)
		}
		g.pong(port)
	}
	if g.peerHost != "" {
		m := g.c.masters[0]
		m.peers[0].link.isGosentinel = true
		hello := fmt.Sprintf("%s,26379,%s,0,mm,%s,6379,0", g.peerHost, peerID(0), g.master)
		sent = g.put(request(1, "PUBLISH", helloChannel, hello))
	}
	if g.peerIP != "" {
		report := fmt.Sprintf(`{"server_ips":{%q:%q}}`, g.master, g.peerIP)
		sent = append(sent, g.put(request(2, "SENTINEL", "ACK", "mm", hostWord, peerID(0), report))...)
	}
	master, replica := "role:master\r\n", "role:master\r\n"
	if g.listed {
		master += "slave0:ip=db2,port=7000,state=online,offset=0,lag=0\r\n"
	}
	if g.oldLink != "" {
		master += "slave1:ip=db2,port=7000,state=" + g.oldLink + ",offset=0,lag=0\r\n"
	}
	if g.follows != "" {
		status := map[string]string{"up": "up", "down": "down", "sync": "down\r\nmaster_sync_in_progress:1"}[g.link]
		replica = "role:slave\r\nmaster_host:" + g.follows + "\r\nmaster_port:6379\r\nmaster_link_status:" + status + "\r\n"
	}
	sent = append(sent, g.reply(6379, "INFO", resp.Str(master+"run_id:"+peerID(1)+"\r\n"))...)
	return append(sent, g.reply(7000, "INFO", resp.Str(replica+"run_id:"+peerID(2)+"\r\n"))...)
}

func zone(master, ip string) map[string]string {
	return map[string]string{master: ip, "db2": "10.0.0.2", "db3": "10.0.0.3"}
}

// Rule: M-7.
func TestReplicaGetsNameOrIP(t *testing.T) {
	const service, pod = "db-0.shop.svc.cluster.local", "db-0.db.shop.svc.cluster.local"
	for _, tc := range []struct {
		name  string
		group namedGroup
		ownIP string
		want  string
	}{
		{"a Service", namedGroup{master: service, supervised: true}, "10.0.0.1", "10.0.0.1"},
		{"a Service without supervisors", namedGroup{master: service}, "10.0.0.1", service},
		{"a pod", namedGroup{master: pod, supervised: true}, "10.0.0.1", pod},
		{"a container", namedGroup{master: "db1", ownHost: "db3", supervised: true}, "10.0.0.1", "db1"},
		{"no Sentinel on the replica's host", namedGroup{master: "db1", ownHost: "db1", supervised: true}, "10.0.0.1", "db1"},
		{"this Sentinel on the replica's host", namedGroup{master: "db1", ownHost: "db2", peerHost: "db1", supervised: true}, "10.0.0.1", "10.0.0.1"},
		{"a host without supervisors", namedGroup{master: "db1", ownHost: "db2", peerHost: "db1"}, "10.0.0.1", "db1"},
		{"Debian", namedGroup{master: "db1", ownHost: "db1", peerHost: "db2", peerIP: "10.0.0.1", supervised: true}, "127.0.1.1", "10.0.0.1"},
		{"Debian without a report", namedGroup{master: "db1", ownHost: "db1", peerHost: "db2", supervised: true}, "127.0.1.1", "db1"},
		{"an invalid report", namedGroup{master: "db1", ownHost: "db1", peerHost: "db2", peerIP: "NO", supervised: true}, "127.0.1.1", "db1"},
		{"another IP on the replica's host", namedGroup{master: "db1", ownHost: "db1", peerHost: "db2", peerIP: "192.0.2.1", supervised: true}, "10.0.0.1", "192.0.2.1"},
		{"another IP on a third host", namedGroup{master: "db1", ownHost: "db1", peerHost: "db3", peerIP: "192.0.2.1", supervised: true}, "10.0.0.1", "db1"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			g := tc.group.start(t)
			g.dns = zone(g.master, tc.ownIP)
			require.Equal(t, []string{tc.want}, g.run())
			require.True(t, g.c.masters[0].replicas[0].followsAddr(g.c.masters[0].addr))
		})
	}
}

// Rule: M-7.
func TestReplicaFollowsChangedIP(t *testing.T) {
	for _, tc := range []struct {
		name, link string
		listed     bool
	}{
		{"both ends have closed the link", "down", false},
		{"only the replica has", "down", true},
		{"neither has", "up", true},
	} {
		for _, master := range []string{"db1", "db-0.shop.svc.cluster.local"} {
			t.Run(tc.name+" "+master, func(t *testing.T) {
				g := (&namedGroup{master: master, ownHost: "db1", peerHost: "db2", peerIP: "10.0.0.1", supervised: true}).start(t)
				g.dns = zone(master, "10.0.0.1")
				require.Equal(t, []string{"10.0.0.1"}, g.run())
				require.Contains(t, g.shared, `"`+master+`":"10.0.0.1"`)

				// The peer keeps reporting the old IP, so only a Service's new IP is known to work on its host.
				g.dns[master], g.link, g.listed = "10.0.0.8", tc.link, tc.listed
				want := "10.0.0.8"
				if master == "db1" {
					want = master
				}
				require.Equal(t, []string{want}, g.run())
				require.Contains(t, g.shared, `"`+master+`":"10.0.0.8"`)
			})
		}
	}
}

// Rule: M-7.
func TestGuessWithoutDNSAvoidsTheMastersOwnView(t *testing.T) {
	for name, tc := range map[string]struct{ ownHost, peerHost, ownIP, peerIP string }{
		"a private IP on this host":       {"db1", "db3", "172.31.1.5", "10.0.0.1"},
		"a loopback IP on this host":      {"db1", "db3", "127.0.1.1", "10.0.0.1"},
		"a private IP on the peer's host": {"db3", "db1", "10.0.0.1", "172.31.1.5"},
	} {
		t.Run(name, func(t *testing.T) {
			g := (&namedGroup{master: "db1", ownHost: tc.ownHost, peerHost: tc.peerHost, peerIP: tc.peerIP, supervised: true}).start(t)
			g.dns = zone("db1", tc.ownIP)
			require.Equal(t, []string{"db1"}, g.run())
			g.dns, g.link, g.listed = nil, "down", false
			require.Equal(t, []string{"10.0.0.1"}, g.run())
		})
	}
}

// Rule: M-7.
func TestLocalSentinelCorrectsAnUnreachableIP(t *testing.T) {
	for link, want := range map[string][]string{"down": {"10.0.0.1"}, "up": nil, "sync": nil} {
		t.Run(link, func(t *testing.T) {
			g := (&namedGroup{master: "db1", ownHost: "db2", peerHost: "db1", peerIP: "172.31.1.5", supervised: true}).start(t)
			g.dns, g.follows, g.link, g.listed = zone("db1", "10.0.0.1"), "172.31.1.5", link, link != "down"
			require.Equal(t, want, g.run())
		})
	}
}

// Rule: M-7, G-100.
func TestReplicaFollowsChangedIPDuringMaintenance(t *testing.T) {
	for follows, want := range map[string][]string{"10.0.0.1": {"10.0.0.8"}, "192.0.2.1": nil} {
		t.Run(follows, func(t *testing.T) {
			g := (&namedGroup{master: "db1", ownHost: "db2", peerHost: "db1", supervised: true}).start(t)
			g.dns = zone("db1", "10.0.0.1")
			require.Equal(t, []string{"10.0.0.1"}, g.run())
			g.c.masters[0].maintenanceUntil = g.c.now.Mono + time.Hour
			g.dns["db1"], g.follows, g.link, g.listed = "10.0.0.8", follows, "down", false
			require.Equal(t, want, g.run(), "only an operator can have chosen another IP than the former one")
		})
	}
}

// Rule: M-7.
func TestReplicaKeepsAnIPThatMayBeRight(t *testing.T) {
	for name, tc := range map[string]struct{ ownIP, peerIP, link string }{
		"the peer uses it":                 {"10.0.0.1", "192.0.2.1", "down"},
		"this Sentinel knows only its own": {"127.0.1.1", "", "down"},
		"the link works":                   {"10.0.0.1", "", "up"},
		"a full sync is in progress":       {"10.0.0.1", "", "sync"},
	} {
		t.Run(name, func(t *testing.T) {
			g := (&namedGroup{master: "db1", ownHost: "db1", peerHost: "db3", peerIP: tc.peerIP, supervised: true}).start(t)
			g.dns, g.follows, g.link, g.listed = zone("db1", tc.ownIP), "192.0.2.1", tc.link, tc.link != "down"
			require.Empty(t, g.run())
		})
	}
}

// Rule: M-7.
func TestReplicaWithANameGetsTheIP(t *testing.T) {
	for _, tc := range []struct {
		name, ownHost, link string
		supervised, dnsDown bool
		want                []string
	}{
		{"from the Sentinel on its host", "db2", "up", true, false, []string{"10.0.0.1"}},
		{"not from another", "db3", "up", true, true, nil},
		{"from any, if it has neither a link nor DNS", "db3", "down", true, true, []string{"10.0.0.1"}},
		{"not if it has DNS", "db3", "down", true, false, nil},
		{"not during a full sync", "db2", "sync", true, true, nil},
		{"not without supervisors", "db2", "down", false, true, nil},
	} {
		t.Run(tc.name, func(t *testing.T) {
			g := (&namedGroup{master: "db1", ownHost: tc.ownHost, peerHost: "db1"}).start(t)
			g.dns, g.follows, g.link, g.listed = zone("db1", "10.0.0.1"), "db1", tc.link, tc.link != "down"
			require.Empty(t, g.run())
			g.supervised = tc.supervised
			if tc.dnsDown {
				g.dns = nil
			}
			require.Equal(t, tc.want, g.run())
		})
	}
}

// Rule: M-7, G-36.
func TestSwitchoverAvoidsFailingDNS(t *testing.T) {
	g := (&namedGroup{master: "db1", supervised: true}).start(t)
	g.dns, g.follows, g.link, g.listed = zone("db1", "10.0.0.1"), "db1", "up", true
	g.run()
	for _, host := range []string{"db1", "db2"} { // ends the periodic lookups
		g.put(Resolved{Host: host, IPs: []string{g.dns[host]}})
	}
	m := g.c.masters[0]
	r := m.replicas[0]
	require.False(t, g.c.awaitsDNSCheck(m) || g.c.switchesWithoutDNS(m))
	require.Equal(t, "db2", g.c.switchoverHost(r, "db2"))

	// Only the master's lookup hangs, as on the replica's own host.
	g.c.resolveAgain(&m.instance)
	require.True(t, g.c.awaitsDNSCheck(m))
	g.pass(names.SlowLookup)
	require.False(t, g.c.awaitsDNSCheck(m))
	require.True(t, g.c.switchesWithoutDNS(m))
	require.Equal(t, "10.0.0.2", g.c.switchoverHost(r, "db2"))
	require.Equal(t, "192.0.2.2", g.c.switchoverHost(r, "192.0.2.2"))
}

// Rule: M-7.
func TestLinksAtTheFormerIPAreClosed(t *testing.T) {
	for _, tc := range []struct {
		name, ip, oldLink string
		synchronous       bool
		want              int
	}{
		{"once after a change of IP", "10.0.0.8", "online", true, 1},
		{"not with the same IP", "10.0.0.1", "online", true, 0},
		{"not if the master has closed them", "10.0.0.8", "", true, 0},
		{"not during a full sync", "10.0.0.8", "send_bulk", true, 0},
		{"not in an asynchronous group", "10.0.0.8", "online", false, 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			g := (&namedGroup{master: "db1", ownHost: "db1", supervised: true}).start(t)
			g.dns = zone("db1", "10.0.0.1")
			g.run()
			g.dns["db1"], g.oldLink = tc.ip, tc.oldLink
			g.run()
			m := g.c.masters[0]
			if tc.synchronous {
				members := []syncrep.Member{{Addr: m.addr, RunID: peerID(1)}, {Addr: m.replicas[0].addr, RunID: peerID(2)}}
				m.sync.record = syncrep.Record{Replicas: 1, Members: members}
				m.options.SyncReplicas = 1
				m.maintenanceUntil = g.c.now.Mono + time.Hour // dead links block writes during maintenance too
				g.c.touchMaster(m)
			}
			g.run()
			require.Equal(t, tc.want, g.kills)
		})
	}
}
