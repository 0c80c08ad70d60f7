package sentinel

import (
	"strconv"
	"strings"

	"gosentinel/conf"
	"gosentinel/internal/wire/syntax"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/cmdargs"
	"gosentinel/sentinel/internal/names"
)

// settings returns the current values of SENTINEL CONFIG, which GET reports and to which SET applies its changes.
func (c *Core) settings() cmdargs.Settings {
	return cmdargs.Settings{
		ResolveHostnames: c.resolveHostnames, AnnounceHostnames: c.announceHostnames, AnnounceIP: c.announceIP, AnnouncePort: c.announcePort,
		SentinelUser: c.peerUser, SentinelPass: c.peerPass, LogLevel: c.logLevel, VerifyHostnames: c.verifyHostnames,
	}
}

// configCommand handles SENTINEL CONFIG GET and SET.
//
// Rule: K-2.11, C-88.
func (c *Core) configCommand(in Request) {
	switch verb := strings.ToLower(string(in.Args[2])); {
	case verb == "get":
		c.reply(in.ID, c.settings().Get(in.Args[3:]))
	case verb == "set" && len(in.Args) > 4:
		c.configSet(in)
	default:
		c.replyError(in.ID, cmdargs.ConfigUsage)
	}
}

// configSet validates all pairs before it applies any, so a rejected command changes nothing. If the announced address
// changes, it sends hellos immediately so that peers can still reach this Sentinel. New credentials make it reconnect to them.
func (c *Core) configSet(in Request) {
	// sentinel-pass cannot be set while a secret file overrides it.
	change, rejected := c.settings().ParseSet(in.Args[3:], c.globalConf.SecretFiles.Find(conf.SentinelPassFile, ""))
	if rejected != nil {
		c.replyError(in.ID, rejected.String())
		return
	}
	if rejected := change.ErrorIfNamesSaved; rejected != nil && c.savesHostNames(change.To.AnnounceHostnames) {
		c.replyError(in.ID, rejected.String())
		return
	}
	user, pass, announced := c.peerUser, c.peerPass, c.announceSettings()
	c.markChanged()
	c.applySettings(change)
	c.replyOnceSaved(in.ID)
	if user != c.peerUser || pass != c.peerPass {
		c.closePeerLinks()
	}
	if announced != c.announceSettings() {
		c.announceChangedAt = c.now.Mono // echoes of older hellos must not be taken for a clone of this Sentinel
		for _, m := range c.masters {
			c.broadcastHello(m)
		}
	}
}

// applySettings copies the new settings into the core. Those that the command does not name have their current values.
func (c *Core) applySettings(change cmdargs.Change) {
	to := change.To
	c.resolveHostnames, c.announcePort, c.verifyHostnames = to.ResolveHostnames, to.AnnouncePort, to.VerifyHostnames
	c.peerUser, c.peerPass = to.SentinelUser, to.SentinelPass
	// The other settings have effects, which follow the order of the arguments.
	for _, key := range change.Keys {
		switch key {
		case cmdargs.AnnounceHostnames:
			c.setAnnounceHostnames(to.AnnounceHostnames)
		case cmdargs.AnnounceIP:
			c.setAnnounceIP(to.AnnounceIP)
		case cmdargs.LogLevel:
			c.logLevel = to.LogLevel
			c.emit(SetLogLevel{Level: c.logLevel})
		}
	}
}

// savesHostNames reports whether the file would contain a host name with that value of announce-hostnames. configSet then
// refuses to leave resolve-hostnames off, because the next start would reject the file.
func (c *Core) savesHostNames(announce bool) bool {
	named := false
	for _, m := range c.masters {
		m.eachInstance(func(i *instance) { named = named || !names.IsIP(i.addr.Shown(announce)) })
	}
	return named
}

// setAnnounceIP sets announce-ip, and warns about an address such as 0.0.0.0, which announcedHost ignores.
func (c *Core) setAnnounceIP(host string) {
	c.announceIP = host
	if syntax.IsUnspecified(host) {
		c.logLine(event.LevelWarning, syntax.UnspecifiedAnnounceIP(host))
	}
}

// announcedHost returns announce-ip, or "" if hellos carry the local address of their connection.
// An unspecified address counts as unset, because each peer would connect to itself.
//
// Rule: B-1110.
func (c *Core) announcedHost() string {
	if syntax.IsUnspecified(c.announceIP) {
		return ""
	}
	return c.announceIP
}

// announceSettings returns the settings that determine the addresses in a hello, in a form that can be compared.
func (c *Core) announceSettings() [3]string {
	return [...]string{c.announcedHost(), itoa(c.announcePort), strconv.FormatBool(c.announceHostnames)}
}

// setAnnounceHostnames sets announce-hostnames. That changes the form of every address that clients get and that the file
// contains, so each master's view and saved record must be rebuilt.
//
// Rule: B-1121.
func (c *Core) setAnnounceHostnames(useNames bool) {
	if c.announceHostnames == useNames {
		return
	}
	c.announceHostnames = useNames
	for _, m := range c.masters {
		m.invalidateSaved()
		c.publishView(m)
	}
}

// closePeerLinks closes all connections to peers, so that they reconnect with the new credentials.
//
// Rule: B-120.
func (c *Core) closePeerLinks() {
	for _, m := range c.masters {
		for _, p := range m.peers {
			c.closeLink(p.link)
		}
	}
}

// debugCommand handles SENTINEL DEBUG, which lists or changes the timer periods. Changes are not saved.
//
// Rule: K-2.12.
func (c *Core) debugCommand(in Request) {
	c.reply(in.ID, cmdargs.Debug(&c.params, in.Args[2:]))
	if len(in.Args) > 2 {
		c.touchEverything()
	}
}

// touchEverything recomputes the deadlines of all masters and of the scripts, which may depend on a period that has changed.
func (c *Core) touchEverything() {
	for _, m := range c.masters {
		c.touchMaster(m)
	}
	c.touch(&c.scripts)
}
