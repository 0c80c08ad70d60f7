package proxyd

import (
	"net/netip"
	"net/url"
	"strings"
	"syscall"

	"gosentinel/internal/rules/logins"
)

const clientNamePrefix = "gosentinel-proxy"

// Announcement is how a proxy describes itself to Sentinels. It is the name of its connection,
// which needs no ACL permission and which every kind of Sentinel shows in CLIENT LIST.
//
// Rule: P-116.
type Announcement struct {
	ID       string // random for each process
	Master   string
	Embedded bool
	// MasterError is why the proxy cannot reach its master, or "" (O-132). The tracker appends it to the name.
	MasterError string
	// Listeners are host:port or unix:path, by the option that declares them.
	Listeners map[string][]string
	// ExposedServer is a server without a password that the proxy opens to the network, or "" (P-94).
	ExposedServer string
	// Logins are the passwords in use (P-151). The tracker appends them to the name.
	Logins logins.Report
}

// ClientName encodes a. Redis allows only printable ASCII without spaces in a name, and some
// parsers of CLIENT LIST fail on a second equals sign in a field.
func (a *Announcement) ClientName() string {
	name := clientNamePrefix
	add := func(key, value string) {
		name += announcedField(key, value)
	}
	add("id", a.ID)
	add("master", a.Master)
	if a.Embedded {
		add("embedded", "yes")
	}
	for _, option := range ListenOptions {
		for _, address := range a.Listeners[option.Name] {
			add(option.Name, address)
		}
	}
	if a.ExposedServer != "" {
		add("exposed-server", a.ExposedServer)
	}
	return name
}

func announcedField(key, value string) string {
	return "," + key + ":" + strings.ReplaceAll(url.PathEscape(value), "=", "%3D")
}

// ParseAnnouncement decodes a client name. It returns false for other clients, and for the
// proxies of releases that did not describe themselves.
func ParseAnnouncement(clientName string) (a Announcement, ok bool) {
	fields, isProxy := strings.CutPrefix(clientName, clientNamePrefix+",")
	if !isProxy {
		return a, false
	}
	a.Listeners = map[string][]string{}
	for field := range strings.SplitSeq(fields, ",") {
		key, escaped, _ := strings.Cut(field, ":")
		value, err := url.PathUnescape(escaped)
		if err != nil {
			return Announcement{}, false
		}
		switch key {
		case "id":
			a.ID = value
		case "master":
			a.Master = value
		case "master-error":
			a.MasterError = value
		case "logins":
			a.Logins = logins.Report(value)
		case "embedded":
			a.Embedded = value == "yes"
		case "exposed-server":
			a.ExposedServer = value
		}
		if IsListenOption(key) {
			a.Listeners[key] = append(a.Listeners[key], value)
		}
	}
	return a, a.ID != ""
}

// clientName is the announcement of the open listeners.
func (s *server) clientName(set *Settings) string {
	a := Announcement{ID: s.keys.id, Master: set.Master, Embedded: s.child, Listeners: map[string][]string{}}
	a.ExposedServer = s.tracking.exposure.exposedServer()
	for _, option := range ListenOptions {
		for _, address := range option.Addresses(set) {
			if d := s.doors[address+option.suffix()]; d != nil && strings.HasPrefix(address, "fd:") {
				address = boundAddress(descriptor(d.f), address)
			}
			a.Listeners[option.Name] = append(a.Listeners[option.Name], address)
		}
	}
	return a.ClientName()
}

// announcedIn adds the report, if there is one, to the proxy's announcement.
func (r *loginReport) announcedIn(clientName string) string {
	report := r.current()
	if report == "" {
		return clientName
	}
	return clientName + announcedField("logins", string(report))
}

// currentName is the whole announcement to the Sentinels.
func (l *loop) currentName() string {
	return l.probe.announcedIn(l.keys.report.announcedIn(l.set.clientName))
}

// announce renames the connections whose name is outdated.
func (l *loop) announce() {
	name := l.currentName()
	for _, s := range l.sentinels {
		if s.connected() && s.name != name {
			s.name = name
			s.ask(askHello, "HELLO", "3", "SETNAME", name)
		}
	}
}

// announce renames a connection to a cluster node if the report has changed. Unlike CLIENT SETNAME, HELLO needs no permission.
func (c *asker) announce(keys *keys) error {
	report := keys.report.current()
	if report == c.report {
		return nil
	}
	c.report = report
	_, err := c.do("HELLO", "2", "SETNAME", keys.report.announcedIn(clientNamePrefix+announcedField("id", keys.id)))
	return err
}

// boundAddress returns the address of an inherited socket, or fallback.
func boundAddress(fd int, fallback string) string {
	bound, _ := syscall.Getsockname(fd) // nil after an error
	switch at := bound.(type) {
	case *syscall.SockaddrInet4:
		return netip.AddrPortFrom(netip.AddrFrom4(at.Addr), uint16(at.Port)).String()
	case *syscall.SockaddrInet6:
		return netip.AddrPortFrom(netip.AddrFrom16(at.Addr).Unmap(), uint16(at.Port)).String()
	case *syscall.SockaddrUnix:
		return "unix:" + at.Name
	}
	return fallback
}
