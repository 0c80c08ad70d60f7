package proxyd

import (
	"net/netip"
	"net/url"
	"strings"
	"syscall"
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
	a := Announcement{ID: s.id, Master: set.Master, Embedded: s.child, Listeners: map[string][]string{}}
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
