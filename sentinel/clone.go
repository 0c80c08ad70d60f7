package sentinel

import (
	"bytes"
	"maps"
	"strconv"

	"gosentinel/sentinel/event"
)

// hearOwn looks at a hello with our run id: one of ours, which every instance
// sends back, says where we are.
//
// Rule: B-421, B-932.
func (c *Core) hearOwn(payload []byte) {
	ip, rest, _ := bytes.Cut(payload, []byte{','})
	port, _, _ := bytes.Cut(rest, []byte{','})
	if c.isOurs(ip, port) {
		return
	}
	if line := c.clone.Observe(c.now.Mono, c.myID, ip, port); line != "" {
		c.logLine(event.LevelWarning, line)
	}
}

// isOurs reports whether we announce ourselves so, or have lately.
func (c *Core) isOurs(ip, port []byte) bool {
	if c.now.Mono < c.movedAt+discoveryPeriods*c.params.PublishPeriod {
		return true // what we said before may be under way
	}
	var b [8]byte
	if !bytes.Equal(port, strconv.AppendInt(b[:0], int64(c.helloPort()), 10)) {
		return false
	}
	if host := c.announcedHost(); host != "" {
		return string(ip) == host
	}
	return len(c.ownIPs) == 0 || c.ownIPs[string(ip)]
}

// maxOwnIPs bounds the addresses of ours that are remembered; a host has few.
const maxOwnIPs = 64

// noteOwnIP remembers an address of ours, as a connection has it.
func (c *Core) noteOwnIP(ip string) {
	if ip == "" || c.ownIPs[ip] {
		return
	}
	// Temporary IPv6 addresses and DHCP fill the table over time. Hellos carry only the IPs of open connections.
	if len(c.ownIPs) >= maxOwnIPs {
		inUse := map[string]bool{}
		for _, cn := range c.conns { // any order: the result is a set
			inUse[cn.local] = true
		}
		maps.DeleteFunc(c.ownIPs, func(old string, _ bool) bool { return !inUse[old] })
	}
	if len(c.ownIPs) < maxOwnIPs {
		c.ownIPs[ip] = true
	}
}

// endClone tells the log that the other has not been heard any more.
//
// Rule: B-932.
func (c *Core) endClone() {
	if line := c.clone.Expire(c.now.Mono, discoveryPeriods*c.params.PublishPeriod); line != "" {
		c.logLine(event.LevelWarning, line)
	}
}
