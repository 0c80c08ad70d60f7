package sockets

import (
	"net/netip"

	"golang.org/x/sys/unix"
)

// PeerAddress returns the other end's address in the form of CLIENT LIST.
func (s *Socket) PeerAddress() string {
	address, _ := unix.Getpeername(s.fd)
	if _, local := address.(*unix.SockaddrUnix); local {
		return s.LocalAddress() // the client's end has no name
	}
	return format(address)
}

// LocalAddress returns this end's address in the form of CLIENT LIST.
func (s *Socket) LocalAddress() string {
	address, _ := unix.Getsockname(s.fd)
	return format(address)
}

// Connected reports whether the other host has accepted the connection.
func (s *Socket) Connected() bool {
	_, err := unix.Getpeername(s.fd)
	return err == nil
}

// IsUnix reports whether s is a Unix socket.
func (s *Socket) IsUnix() bool {
	address, _ := unix.Getsockname(s.fd)
	_, isUnix := address.(*unix.SockaddrUnix)
	return isUnix
}

// IsLocal reports whether the other end is a Unix socket or has a loopback address.
func (s *Socket) IsLocal() bool {
	address, _ := unix.Getpeername(s.fd)
	if _, isUnix := address.(*unix.SockaddrUnix); isUnix {
		return true
	}
	peer, err := netip.ParseAddrPort(format(address))
	return err == nil && peer.Addr().IsLoopback()
}

// IsEncrypted reports whether s uses TLS.
func (s *Socket) IsEncrypted() bool { return s.secure != nil }

func format(address unix.Sockaddr) string {
	switch a := address.(type) {
	case *unix.SockaddrInet4:
		return netip.AddrPortFrom(netip.AddrFrom4(a.Addr), uint16(a.Port)).String()
	case *unix.SockaddrInet6:
		return netip.AddrPortFrom(netip.AddrFrom16(a.Addr).Unmap(), uint16(a.Port)).String()
	case *unix.SockaddrUnix:
		return a.Name + ":0"
	}
	return "?:0"
}

// Failure says why a socket has ended.
func (s *Socket) Failure() string {
	switch {
	case s.secure != nil && !s.secure.handshaking && s.secure.err != nil:
		return "TLS: " + s.secure.err.Error()
	case s.errno != 0:
		return s.errno.Error()
	}
	return "the server closed the connection"
}
