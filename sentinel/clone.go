package sentinel

import (
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/hello"
)

// checkForClone checks a hello that has this Sentinel's run ID. Normally it is an echo. With a foreign address, it comes
// from another process with the same ID, usually because sentinel.conf was copied, and causes a warning.
//
// Rule: B-421, B-932.
func (c *Core) checkForClone(payload []byte) {
	ip, port := hello.Address(payload)
	if c.isOwnHelloAddress(ip, port) {
		return
	}
	if line := c.clone.Observe(c.now.Mono, c.myID, ip, port); line != "" {
		c.logLine(event.LevelWarning, line)
	}
}

// isOwnHelloAddress reports whether ip and port may be an address that this Sentinel has announced.
func (c *Core) isOwnHelloAddress(ip, port []byte) bool {
	if c.now.Mono < c.announceChangedAt+discoveryPeriods*c.params.PublishPeriod {
		return true // the announced address has just changed, and older hellos may be in flight
	}
	return hello.OwnAddress{Host: c.announcedHost(), Port: c.helloPort(), LocalIPs: c.localIPs}.Matches(ip, port)
}

// noteOwnIP remembers the local IP of a connection. Without announce-ip, hellos carry that IP, so isOwnHelloAddress must know it.
func (c *Core) noteOwnIP(ip string) {
	if c.localIPs.Add(ip) {
		return
	}
	// Temporary IPv6 addresses and DHCP fill the table (64 IPs) over time. Hellos carry only the IPs of open connections.
	inUse := hello.LocalIPs{}
	for _, cn := range c.conns { // any order: the result is a set
		inUse[cn.localIP] = true
	}
	c.localIPs.KeepOnly(inUse)
	c.localIPs.Add(ip)
}

// expireCloneWarning logs that the process with this Sentinel's run ID has sent no hello for three publish periods, so that
// an operator who saw the warning of checkForClone learns that the conflict has ended.
//
// Rule: B-932.
func (c *Core) expireCloneWarning() {
	if line := c.clone.Expire(c.now.Mono, discoveryPeriods*c.params.PublishPeriod); line != "" {
		c.logLine(event.LevelWarning, line)
	}
}
