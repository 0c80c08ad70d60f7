package names

import (
	"maps"
	"slices"
	"strings"
	"time"

	"gosentinel/quorum"
	"gosentinel/replication"
)

const (
	// MaxEntries bounds the cache, far above what any deployment needs.
	MaxEntries = 65536
	// MaxIdle bounds the entries that no instance uses. The least recently used one is evicted.
	MaxIdle = 1024
	// LookupPatience is how long a failover waits for one lookup. A name server that fails
	// after this long is not waited for again until it has replied.
	LookupPatience = 2 * time.Second
)

// Cache holds the last known IPs of host names. U is data that the caller attaches to each entry.
// Call Init before use, and do not copy a Cache afterwards.
type Cache[U any] struct {
	entries   map[string]*Entry[U]
	idle      Entry[U] // head of the ring of unpinned entries; idle.older is the most recently used
	idleCount int
}

// Entry is what is known about one host name.
type Entry[U any] struct {
	Host  string // lower case
	Users U

	IPs      []string       // in use, the preferred one first
	Latest   []string       // of the last successful lookup, even if the caller did not adopt them
	FormerIP string         // the last IP that the name has lost, unless it has it again (M-7)
	Relinked []int          // ports of the masters whose links at FormerIP this Sentinel has closed
	reached  map[int]string // by port: the IP to use instead of the first (B-1128)

	InFlight     bool          // a lookup is in progress
	StartedAt    time.Duration // start of the last lookup, or quorum.DistantPast
	CheckedAt    time.Duration // start of the last lookup that has returned, or quorum.DistantPast
	Failed       bool          // that lookup returned no IP
	Unresponsive bool          // it failed after LookupPatience or longer
	repeat       bool          // another lookup follows the one in flight

	InSettings bool // a candidate or zone-of line uses the name

	newer, older *Entry[U] // neighbours in the idle ring; nil while pinned
}

// Init makes an empty cache.
func (c *Cache[U]) Init() {
	c.entries = map[string]*Entry[U]{}
	c.idle.newer, c.idle.older = &c.idle, &c.idle
}

// Find returns the entry of host, in any case, or nil.
func (c *Cache[U]) Find(host string) *Entry[U] { return c.entries[strings.ToLower(host)] }

// Entries returns all entries by lower-case name. The caller must not change the map.
func (c *Cache[U]) Entries() map[string]*Entry[U] { return c.entries }

// Add returns the entry of host, creating it if necessary, and marks it as recently used.
// It returns nil if the cache is full.
func (c *Cache[U]) Add(host string) *Entry[U] {
	key := strings.ToLower(host)
	e := c.entries[key]
	if e != nil && e.Pinned() {
		return e
	}
	if e == nil {
		if len(c.entries) >= MaxEntries {
			return nil
		}
		e = &Entry[U]{Host: key, StartedAt: quorum.DistantPast, CheckedAt: quorum.DistantPast}
		c.entries[key] = e
	}
	c.Unpin(e)
	return e
}

// Pin protects e from eviction while an instance uses it.
func (c *Cache[U]) Pin(e *Entry[U]) {
	if e.Pinned() {
		return
	}
	e.older.newer, e.newer.older = e.newer, e.older
	e.older, e.newer = nil, nil
	c.idleCount--
}

// Unpin makes e the most recently used idle entry, and evicts the oldest if there are too many.
func (c *Cache[U]) Unpin(e *Entry[U]) {
	c.Pin(e) // takes it out of the ring if it is already idle
	e.older, e.newer = c.idle.older, &c.idle
	e.older.newer, c.idle.older = e, e
	if c.idleCount++; c.idleCount > MaxIdle {
		oldest := c.idle.newer
		c.Pin(oldest)
		delete(c.entries, oldest.Host)
	}
}

// Pinned reports whether e is protected from eviction.
func (e *Entry[U]) Pinned() bool { return e.older == nil }

// IP returns the preferred IP of host, or "".
func (c *Cache[U]) IP(host string) string {
	if e := c.Find(host); e != nil && len(e.IPs) > 0 {
		return e.IPs[0]
	}
	return ""
}

// CountIPs returns the number of known IPs of host.
func (c *Cache[U]) CountIPs(host string) int {
	e := c.Find(host)
	if e == nil {
		return 0
	}
	return len(e.IPs)
}

// Complete gives an address with a host name the IP and alias that are known for its port.
func (c *Cache[U]) Complete(a replication.Addr) replication.Addr {
	e := c.Find(a.Host)
	if e == nil || len(e.IPs) == 0 {
		return a
	}
	a.IP = e.IPFor(a.Port)
	return a.WithAlias(e.OtherFamily(a.IP))
}

// Rotate returns a with the IP whose turn it is in the given round.
func (c *Cache[U]) Rotate(a replication.Addr, round int) replication.Addr {
	e := c.Find(a.Host)
	if e == nil || len(e.IPs) == 0 {
		return a
	}
	return replication.Addr{Host: a.Host, IP: e.IPs[round%len(e.IPs)], Port: a.Port}
}

// IsOlderThan reports whether no lookup has started within the last period.
func (e *Entry[U]) IsOlderThan(now, period time.Duration) bool {
	return e.StartedAt == quorum.DistantPast || now-e.StartedAt >= period
}

// StartLookup reports whether the caller should start a lookup. Only one per name is in flight.
func (e *Entry[U]) StartLookup(now time.Duration) bool {
	if e.InFlight {
		return false
	}
	e.InFlight, e.StartedAt = true, now
	return true
}

// RepeatLookup requests another lookup after the one in flight, unless that one has started just now.
func (e *Entry[U]) RepeatLookup(now time.Duration) { e.repeat = e.repeat || e.StartedAt < now }

// TakeRepeat reports whether RepeatLookup has requested a lookup, and clears the request.
func (e *Entry[U]) TakeRepeat() bool {
	repeat := e.repeat
	e.repeat = false
	return repeat
}

// FinishLookup records the result of a lookup. The IPs in use change only with SetIPs.
func (e *Entry[U]) FinishLookup(now time.Duration, ips []string) {
	e.InFlight, e.CheckedAt, e.Failed = false, e.StartedAt, len(ips) == 0
	e.Unresponsive = e.Failed && now-e.StartedAt >= LookupPatience
	if !e.Failed {
		e.Latest = slices.Clone(ips) // a snapshot cannot hold slices that share memory
	}
}

// SetIPs adopts the IPs of a successful lookup, and reports whether the preferred IP has changed.
// That IP stays preferred while the name has it, because name servers rotate their replies.
//
// Rule: B-1125.
func (e *Entry[U]) SetIPs(ips []string) (moved bool) {
	if slices.Contains(ips, e.FormerIP) {
		e.FormerIP = ""
	}
	adopted := slices.Clone(ips)
	moved = true
	if len(e.IPs) > 0 {
		if k := slices.Index(adopted, e.IPs[0]); k >= 0 {
			adopted[0], adopted[k] = adopted[k], adopted[0]
			moved = false
		} else {
			e.FormerIP, e.Relinked = e.IPs[0], nil
		}
	}
	e.IPs = adopted
	maps.DeleteFunc(e.reached, func(_ int, ip string) bool { return !slices.Contains(ips, ip) })
	return moved
}

// IPFor returns the IP at which the server with this port was last reached, or else the preferred
// one. Servers on one host may listen on different IPs. The name must have an IP.
//
// Rule: B-1128.
func (e *Entry[U]) IPFor(port int) string {
	if ip, ok := e.reached[port]; ok {
		return ip
	}
	return e.IPs[0]
}

// NoteReached makes the IP of a working connection the first choice for its port, if the name has that IP.
func (e *Entry[U]) NoteReached(a replication.Addr) {
	if !slices.Contains(e.IPs, a.IP) || e.IPFor(a.Port) == a.IP {
		return
	}
	if e.reached == nil {
		e.reached = map[int]string{}
	}
	e.reached[a.Port] = a.IP
}

// OtherFamily returns the counterpart of ip if e has exactly one IPv4 and one IPv6 address, and
// otherwise "". More addresses than that may belong to several hosts. e may be nil.
func (e *Entry[U]) OtherFamily(ip string) string {
	if e == nil || len(e.IPs) != 2 || strings.Contains(e.IPs[0], ":") == strings.Contains(e.IPs[1], ":") {
		return ""
	}
	k := slices.Index(e.IPs, ip)
	if k < 0 {
		return ""
	}
	return e.IPs[1-k]
}
