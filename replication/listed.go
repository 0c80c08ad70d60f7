package replication

import (
	"slices"
	"strings"
)

// Is reports whether this entry of a master's INFO names addr, by IP or by host name.
func (r Reported) Is(addr Addr) bool {
	return r.Port == addr.Port && (addr.HasIP(r.Host) || strings.EqualFold(r.Host, addr.Host))
}

// EntryOf returns the first entry for addr among a master's replicas, or nil.
func (in *Info) EntryOf(addr Addr) *Reported {
	for k := range in.Replicas {
		if in.Replicas[k].Is(addr) {
			return &in.Replicas[k]
		}
	}
	return nil
}

// ListsOnline reports whether a master lists the server at addr as an online replica.
func (in *Info) ListsOnline(addr Addr) bool {
	return slices.ContainsFunc(in.Replicas, func(r Reported) bool { return r.Online && r.Is(addr) })
}

// OwnOffset is the server's replication offset in either role. INFO reports it in different fields for masters and
// replicas.
func (in *Info) OwnOffset() int64 { return max(in.MasterOffset, in.Offset) }
