package link

import (
	"net"

	"gosentinel/internal/sys/platform"
)

// CheckAcks has the next Tell report the kernel's state of a link, if the link is open then.
//
// Rule: G-54.
func (s *Set) CheckAcks(id uint64) { s.checks = append(s.checks, id) }

func (s *Set) tellAcks() {
	checks := s.checks
	s.checks = nil
	for _, id := range checks {
		if l := s.links[id]; l != nil && l.phase == open {
			s.sink(Event{Link: id, Kind: Checked, Acks: l.transport.acks()})
		}
	}
}

func (fd socket) acks() platform.Acks { return platform.ReadAcks(int(fd)) }

// acks needs no lock, because conn does not change once the link is open.
func (t *secure) acks() (acks platform.Acks) {
	raw, err := t.conn.NetConn().(*net.TCPConn).SyscallConn()
	if err != nil {
		return acks
	}
	_ = raw.Control(func(fd uintptr) { acks = platform.ReadAcks(int(fd)) }) // a closed connection is no evidence
	return acks
}
