package netns

import (
	"encoding/binary"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
)

// DNSMode is how a NameServer treats queries.
type DNSMode int32

// The modes of a NameServer.
const (
	DNSWorking  DNSMode = iota
	DNSSilent           // lookups time out
	DNSRefusing         // lookups fail immediately
)

// NameServer resolves the names of a network's hosts. It runs in the test program, so no partition hides it.
type NameServer struct {
	IP string

	names map[string]*Host
	conn  net.PacketConn
	mode  atomic.Int32
}

// NewNameServer starts a name server on the network's bridge. The names are in lower case.
func (n *Network) NewNameServer(names map[string]*Host) (*NameServer, error) {
	ip := n.address(254)
	conn, err := net.ListenPacket("udp", net.JoinHostPort(ip, "53"))
	if err != nil {
		return nil, fmt.Errorf("start a name server: %w", err)
	}
	s := &NameServer{IP: ip, names: names, conn: conn}
	go s.serve()
	return s, nil
}

// SetMode begins or ends an outage. It is safe for concurrent use.
func (s *NameServer) SetMode(mode DNSMode) { s.mode.Store(int32(mode)) }

// Close stops the server.
func (s *NameServer) Close() { s.conn.Close() }

func (s *NameServer) serve() {
	buffer := make([]byte, 1500)
	for {
		size, client, err := s.conn.ReadFrom(buffer)
		if err != nil {
			return
		}
		response := s.respond(buffer[:size])
		if response != nil {
			_, _ = s.conn.WriteTo(response, client) // the client's host can have lost power
		}
	}
}

// respond returns the response to a query (RFC 1035, section 4), or nil if it gets none.
func (s *NameServer) respond(query []byte) []byte {
	const (
		headerBytes   = 12
		authoritative = 0x8580
		noSuchName    = 3
		refused       = 5
		typeA         = 1
	)
	var labels []string
	at := headerBytes
	for at < len(query) && query[at] != 0 {
		next := min(at+1+int(query[at]), len(query))
		labels = append(labels, string(query[at+1:next]))
		at = next
	}
	end := at + 5 // the empty label, the type and the class
	mode := DNSMode(s.mode.Load())
	if end > len(query) || mode == DNSSilent {
		return nil
	}
	response := slices.Clone(query[:end])
	clear(response[6:headerBytes]) // the numbers of records
	if mode == DNSRefusing {
		binary.BigEndian.PutUint16(response[2:], authoritative|refused)
		return response
	}
	host := s.names[strings.ToLower(strings.Join(labels, "."))]
	if host == nil {
		binary.BigEndian.PutUint16(response[2:], authoritative|noSuchName)
		return response
	}
	binary.BigEndian.PutUint16(response[2:], authoritative)
	if binary.BigEndian.Uint16(query[at+1:]) != typeA {
		return response
	}
	binary.BigEndian.PutUint16(response[6:], 1)
	// The name of the question, type A, class IN, a lifetime of 30 s, and four bytes of data.
	record := []byte{0xc0, headerBytes, 0, typeA, 0, 1, 0, 0, 0, 30, 0, 4}
	return slices.Concat(response, record, net.ParseIP(host.IP).To4())
}
