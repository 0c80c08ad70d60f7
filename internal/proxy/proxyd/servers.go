package proxyd

import (
	"context"
	"maps"
	"net"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
)

const (
	pollPeriod = time.Second            // between queries for the master and its replicas
	pollHurry  = 100 * time.Millisecond // the same while requests are waiting or connections fail
)

// serverReport is what one Sentinel has reported about the master and its replicas.
type serverReport struct {
	master  string            // its address
	healthy []string          // addresses of the replicas that can serve reads
	runIDs  map[string]string // by address
	denied  bool              // its ACL does not allow SENTINEL REPLICAS

	receivedAt   time.Time
	epoch        int64     // of the configuration
	sentinels    int       // including the one that reports
	replicas     []string  // addresses of all replicas
	masterSeenAt time.Time // of the master's last reply to the Sentinel; zero while it is failing
}

func (r *serverReport) recordMaster(fields reply.Fields) {
	r.master = r.recordRunID(fields)
	r.receivedAt = time.Now()
	r.epoch = fields.Number("config-epoch")
	r.sentinels = int(fields.Number("num-other-sentinels")) + 1
	r.masterSeenAt = time.Time{}
	if !isFailing(fields) {
		r.masterSeenAt = r.receivedAt.Add(-fields.Millis("last-ok-ping-reply"))
	}
}

func isFailing(server reply.Fields) bool {
	return strings.Contains(server["flags"], "down") || strings.Contains(server["flags"], "disconnected")
}

func (r *serverReport) recordReplicas(v resp.Value) {
	r.denied, r.healthy = strings.HasPrefix(v.Str, "NOPERM"), nil
	r.replicas = nil
	listed := map[string]bool{r.master: true}
	for _, row := range v.Elems {
		f := reply.FieldsOf(row)
		addr := r.recordRunID(f)
		listed[addr] = true
		r.replicas = append(r.replicas, addr)
		if !isFailing(f) && f["master-link-status"] == "ok" && f["role-reported"] == "slave" {
			r.healthy = append(r.healthy, addr)
		}
	}
	maps.DeleteFunc(r.runIDs, func(addr, _ string) bool { return !listed[addr] })
}

// recordRunID returns the server's address. It keeps a known run ID if the row has none, because a
// Sentinel forgets all run IDs for a moment after a failover.
func (r *serverReport) recordRunID(fields map[string]string) string {
	addr := net.JoinHostPort(fields["ip"], fields["port"])
	if r.runIDs == nil {
		r.runIDs = map[string]string{}
	}
	if id := fields["runid"]; id != "" {
		r.runIDs[addr] = id
	}
	return addr
}

// pollServers queries the Sentinels for the master and its replicas, unless it has done so within period.
func (l *loop) pollServers(period time.Duration) {
	if time.Since(l.polledAt) < period {
		return
	}
	for _, s := range l.sentinels {
		if !s.connected() || s.hasPending(askMaster) {
			continue
		}
		l.polledAt = time.Now()
		s.ask(askMaster, "SENTINEL", "MASTER", l.set.Master)
		if l.readOnly || !s.servers.denied {
			s.ask(askReplicas, "SENTINEL", "REPLICAS", l.set.Master)
		}
	}
}

// runIDs returns the run IDs that the connected Sentinels report for an address, the most frequent
// first. The order does not depend on the proxy process. If no connected Sentinel has one, the last
// reports of the others apply, so that losing the Sentinels does not turn the check off.
func (l *loop) runIDs(addr string) []string {
	votes := map[string]int{}
	for _, connected := range []bool{true, false} {
		for _, s := range l.sentinels {
			if id := s.servers.runIDs[addr]; id != "" && s.connected() == connected {
				votes[id]++
			}
		}
		if len(votes) > 0 {
			break
		}
	}
	ids := slices.Sorted(maps.Keys(votes))
	slices.SortStableFunc(ids, func(a, b string) int { return votes[b] - votes[a] })
	return ids
}

// identify adds what the Sentinels know about a node's process. A plain IP address is not verified:
// the Sentinels see the same server there, and clients would stall after each restart of it.
//
// Rule: P-14, P-49.
func (l *loop) identify(n engine.Node) engine.Node {
	ids := l.runIDs(n.Name)
	if len(ids) > 0 {
		n.Incarnation = ids[0]
	}
	if l.resolver.indirect(n.Name) {
		if n.RunIDs = ids; len(ids) == 0 && !l.polled {
			n.Addr = netip.AddrPort{} // at startup the route arrives just before the run IDs
		}
	}
	return n
}

// resolveMaster returns where to connect for the master. It prefers a lookup from this epoch, and
// otherwise uses the last known address of the same process, or else that of its host.
//
// Rule: P-10.
func (l *loop) resolveMaster(ctx context.Context, master *engine.Node) netip.AddrPort {
	if master.Name != l.master.Name {
		l.masterChangedAt = time.Now()
	}
	lastKnown := l.prefetchServers(ctx)[master.Name]
	if !lastKnown.IsValid() {
		lastKnown = l.addressOnSentinelHost(master.Name)
	}
	if time.Since(l.masterChangedAt) < resolvePatience {
		lastKnown = netip.AddrPort{}
	}
	return l.resolver.resolveOr(ctx, master.Name, master.ID, lastKnown)
}

// addressOnSentinelHost returns where to connect for a server that has the host name of a connected Sentinel.
// That Sentinel shows that the host is still there, even if the server has restarted since the last lookup.
func (l *loop) addressOnSentinelHost(addr string) netip.AddrPort {
	host, port, _ := net.SplitHostPort(l.resolver.mapped(addr))
	for _, s := range l.sentinels {
		sentinelHost, _, _ := net.SplitHostPort(s.addr)
		isConnected := s.connected() || s.twin != nil && s.twin.connected()
		if !isConnected || s.conn == nil || !strings.EqualFold(sentinelHost, host) {
			continue
		}
		ip, _, _ := net.SplitHostPort(s.conn.RemoteAddr().String())
		to, _ := netip.ParseAddrPort(net.JoinHostPort(ip, port)) // invalid if the Sentinel has no IP
		return to
	}
	return netip.AddrPort{}
}

// prefetchServers returns the last known addresses of the master and its replicas, by announced
// address. It omits a server with several reported run IDs, which has restarted and may have moved.
func (l *loop) prefetchServers(ctx context.Context) map[string]netip.AddrPort {
	known := map[string]netip.AddrPort{}
	for _, s := range l.sentinels {
		for addr := range s.servers.runIDs {
			if _, done := known[addr]; done || !l.resolver.indirect(addr) {
				continue
			}
			if ids := l.runIDs(addr); len(ids) == 1 {
				known[addr] = l.resolver.prefetch(ctx, addr, ids[0])
			}
		}
	}
	return known
}

// publish passes changes of the lease, the addresses and the run IDs to the engine.
func (l *loop) publish(ctx context.Context) {
	lease := l.byHand.limit(l.shown)
	master := engine.MasterNode(lease, l.master.Addr)
	master.Sync = l.syncMode(&lease)
	if master.Sync != nil {
		master.Sync.Replicas = l.memberReplicas(ctx, &master.Sync.Record)
	}
	master.Addr = l.resolveMaster(ctx, &master)
	master.ReadsEnd = l.readsEnd(ctx, &master)
	if master = l.identify(master); lease.Round != l.round || !reflect.DeepEqual(master, l.master) {
		l.master, l.round = master, lease.Round
		l.engine.Update(engine.Single(master), lease.Round)
	}
	if l.readOnly && master.Name != "" {
		l.publishReplicas(ctx)
	}
	l.resolver.prune()
	if l.shown.CanSend && master.Addr.IsValid() && resolved(l.readers) && l.polled {
		l.markReady()
	}
}

// publishReplicas routes the read-only endpoint to the replicas that any connected Sentinel considers healthy.
//
// Rule: P-60, P-63, P-64.
func (l *loop) publishReplicas(ctx context.Context) {
	var addrs []string
	for _, s := range l.sentinels {
		if s.connected() {
			addrs = append(addrs, s.servers.healthy...)
		}
	}
	slices.Sort(addrs)
	var nodes []engine.Node
	for _, addr := range slices.Compact(addrs) {
		if addr != l.master.Name {
			nodes = append(nodes, l.identify(engine.Node{ID: addr, Name: addr, Addr: l.resolver.resolve(ctx, addr, addr), Writes: engine.WritesAllowed, LeaseEnd: engine.Forever}))
		}
	}
	// The engine would wait for a replica without an address instead of using another one.
	l.readers = slices.Clone(nodes)
	nodes = slices.DeleteFunc(nodes, func(n engine.Node) bool { return !n.Addr.IsValid() })
	fallback := l.identify(engine.Node{ID: l.master.Name, Name: l.master.Name, Addr: l.master.Addr, Writes: engine.WritesRejected, LeaseEnd: engine.Forever})
	if topology := engine.Replicas(nodes, &fallback); !reflect.DeepEqual(topology, l.readOnlyTopology) {
		l.readOnlyTopology = topology
		l.engine.UpdateReadOnly(topology)
	}
}

// resolved reports whether all nodes that serve requests have an IP address.
func resolved(nodes []engine.Node) bool {
	return !slices.ContainsFunc(nodes, func(n engine.Node) bool { return !n.Standby && !n.Addr.IsValid() })
}
