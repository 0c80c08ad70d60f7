package proxyd

import (
	"context"
	"math/rand/v2"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"gosentinel/guard"
	"gosentinel/internal/proxy"
	"gosentinel/internal/proxy/sockets"
	"gosentinel/internal/reply"
	"gosentinel/internal/resp"
)

const (
	lanesMost      = 64
	replicasPeriod = time.Second // how often the Sentinels are asked for replicas
	avoided        = time.Second // how long a replica is left alone that gives trouble
)

// readers is the read-only address; nil if there is none. Its clients are spread over lanes, one for each
// replica. A lane whose replica is gone leads to another one, or to the master.
//
// Rule: P-60, P-63, P-64.
type readers struct {
	make   func(trouble func()) (*proxy.Proxy, error)
	lanes  atomic.Pointer[[]*lane]
	found  map[string]map[string]bool // by run id of a Sentinel: the replicas that it takes for good
	avoid  map[string]time.Time
	master string
	hold   time.Duration
	epoch  uint64 // of the next route: each is another one
}

// lane is the clients of one replica.
type lane struct {
	p       *proxy.Proxy
	home    string // its replica; "" = it has none
	at      string // where it leads
	trouble atomic.Bool
}

func newReaders(set *Settings, main *proxy.Proxy, dial func(netip.AddrPort) (sockets.Socket, error), hold time.Duration, wanted func()) *readers {
	r := &readers{found: map[string]map[string]bool{}, avoid: map[string]time.Time{}, hold: hold}
	r.make = func(trouble func()) (*proxy.Proxy, error) {
		return proxy.New(proxy.Options{
			Master: set.Master, Hold: r.hold, Beside: main, Reactors: 1, ReadOnly: true, Dial: dial,
			Passed: func(guard.Passed) {}, Wanted: func() {
				trouble()
				wanted()
			},
		})
	}
	r.lanes.Store(&[]*lane{})
	return r
}

// accept gives a client to the emptier one of two lanes.
func (r *readers) accept(c sockets.Socket) {
	lanes := *r.lanes.Load()
	l, other := lanes[rand.IntN(len(lanes))], lanes[rand.IntN(len(lanes))]
	if other.p.Clients() < l.p.Clients() {
		l = other
	}
	l.p.Accept(c)
}

// takeOver is accept for a client of another process: his connection to a replica is good in its
// lane only.
func (r *readers) takeOver(c *proxy.State) {
	lanes := *r.lanes.Load()
	l := lanes[rand.IntN(len(lanes))]
	for _, o := range lanes {
		if len(c.Files) > 1 && o.home == c.Route.Addr {
			l = o
		}
	}
	l.p.TakeOver(c)
}

// handOver is proxy.Proxy.HandOver for all lanes.
func (r *readers) handOver(to *proxy.Hands) {
	if r == nil {
		return
	}
	for _, l := range *r.lanes.Load() {
		l.p.HandOver(to)
	}
}

// hasRoom is proxy.Proxy.HasRoom for all lanes.
func (r *readers) hasRoom() {
	if r == nil {
		return
	}
	for _, l := range *r.lanes.Load() {
		l.p.HasRoom()
	}
}

// add makes a lane for a replica.
func (r *readers) add(home string) error {
	l := &lane{home: home}
	var err error
	if l.p, err = r.make(func() { l.trouble.Store(true) }); err != nil {
		return err
	}
	lanes := append(append([]*lane{}, *r.lanes.Load()...), l)
	r.lanes.Store(&lanes)
	return nil
}

// hear takes a Sentinel's list of replicas.
func (r *readers) hear(source string, v resp.Value) {
	good := map[string]bool{}
	for _, row := range v.Elems {
		f := reply.FieldsOf(row)
		bad := strings.Contains(f["flags"], "down") || strings.Contains(f["flags"], "disconnected")
		if !bad && f["master-link-status"] == "ok" && f["role-reported"] == "slave" {
			good[net.JoinHostPort(f["ip"], f["port"])] = true
		}
	}
	r.found[source] = good
}

// forget is told that a Sentinel is not connected any more.
func (r *readers) forget(source string) {
	if r != nil {
		delete(r.found, source)
	}
}

// again has all lanes be told anew where they lead: a name has an address now.
func (r *readers) again() {
	if r == nil {
		return
	}
	for _, l := range *r.lanes.Load() {
		l.at = ""
	}
}

// usable reports whether a Sentinel takes a replica for good, and it has given no trouble
// just now.
func (r *readers) usable(addr string) bool {
	if addr == "" || addr == r.master || time.Since(r.avoid[addr]) < avoided {
		return false
	}
	for _, good := range r.found { // any order: one is enough
		if good[addr] {
			return true
		}
	}
	return false
}

// steer gives each replica a lane, and each lane a place to lead to.
func (r *readers) steer(ctx context.Context, master string, names *names) error {
	if r == nil {
		return nil
	}
	r.master = master
	homes := map[string]bool{}
	for _, l := range *r.lanes.Load() {
		homes[l.home] = true
	}
	for _, good := range r.found { // any order: each gets its own
		for addr := range good {
			if !homes[addr] && len(homes) < lanesMost && addr != r.master {
				homes[addr] = true
				if err := r.add(addr); err != nil {
					return err
				}
			}
		}
	}
	lanes := *r.lanes.Load()
	for _, l := range lanes {
		if l.trouble.Swap(false) && l.at != r.master {
			r.avoid[l.at] = time.Now()
		}
	}
	for k, l := range lanes {
		to := r.master
		for n := range lanes { // its own replica first, then that of the next lane
			if home := lanes[(k+n)%len(lanes)].home; r.usable(home) {
				to = home
				break
			}
		}
		if to != l.at && to != "" {
			l.at = to
			r.epoch++
			l.p.Show(guard.Lease{Route: guard.Route{Addr: to, Epoch: r.epoch}, Until: 1 << 62, Sends: to != r.master, Round: r.epoch}, names.find(ctx, to))
		}
	}
	return nil
}

// setHold is proxy.Proxy.SetHold for all lanes, and those to come.
func (r *readers) setHold(d time.Duration) {
	if r == nil {
		return
	}
	r.hold = d
	for _, l := range *r.lanes.Load() {
		l.p.SetHold(d)
	}
}

func (r *readers) clients() (n int) {
	if r == nil {
		return 0
	}
	for _, l := range *r.lanes.Load() {
		n += l.p.Clients()
	}
	return n
}

func (r *readers) drain() {
	if r == nil {
		return
	}
	for _, l := range *r.lanes.Load() {
		l.p.Drain()
	}
}

func (r *readers) close() {
	if r == nil {
		return
	}
	for _, l := range *r.lanes.Load() {
		l.p.Close()
	}
}
