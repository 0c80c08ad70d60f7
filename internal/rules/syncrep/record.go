package syncrep

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"gosentinel/replication"
)

const (
	// MaxMembers bounds a record, which travels in one command argument.
	MaxMembers = 32
	// MaxReplicas is the highest k.
	MaxReplicas = MaxMembers - 1

	maxHost     = 255
	maxTextSize = 1024 + MaxMembers*(2*maxHost+64)
)

// Member is one server process. A server that restarts may have forgotten what it
// acknowledged, so it is another member even at the same address.
type Member struct {
	Addr  replication.Addr
	RunID string
}

// Name returns host:port.
func (m Member) Name() string { return replication.Join(m.Addr.Host, m.Addr.Port) }

// is reports whether a master's list names m.
func (m Member) is(listed replication.Reported) bool {
	return listed.Port == m.Addr.Port && (listed.Host == m.Addr.IP || strings.EqualFold(listed.Host, m.Addr.Host))
}

// Record is the synchronous configuration of one config epoch. Only the leader of that epoch
// creates it, and it never changes. The zero Record means that the mode was never on.
//
// Rule: SY-2.
type Record struct {
	Epoch uint64
	// Replicas is k. A record with 0 says that the mode was turned off, and has no other content.
	Replicas int
	// ReplID is the master's replication ID. Offsets are compared only within it.
	ReplID string
	// Inherited is the part of the history that the master took over when it was promoted: it
	// contains every write that was acknowledged before. It is zero if that is not known.
	Inherited replication.Position
	// Members has the master first.
	Members []Member
}

// On reports whether the record puts the mode in force.
func (r *Record) On() bool { return r.Replicas > 0 }

// Quorum is how many members must report their offsets before a promotion.
func (r *Record) Quorum() int { return len(r.Members) - r.Replicas }

// SameContent reports whether two records differ at most in their epochs.
func (r *Record) SameContent(other *Record) bool {
	return r.Replicas == other.Replicas && r.ReplID == other.ReplID && r.Inherited == other.Inherited && slices.Equal(r.Members, other.Members)
}

// MemberAt returns the index of the member with an address, or -1.
func (r *Record) MemberAt(addr replication.Addr) int {
	return indexAt(r.Members, addr, func(m Member) replication.Addr { return m.Addr })
}

// HasProcess reports whether the process with a run ID is a member.
func (r *Record) HasProcess(runID string) bool { return r.MemberWith(runID) >= 0 }

// indexAt finds an address by its host before it tries the IP, because named hosts can exchange
// their IPs when they restart.
func indexAt[T any](list []T, addr replication.Addr, addrOf func(T) replication.Addr) int {
	k := slices.IndexFunc(list, func(x T) bool { return addrOf(x).Port == addr.Port && strings.EqualFold(addrOf(x).Host, addr.Host) })
	if k >= 0 {
		return k
	}
	return slices.IndexFunc(list, func(x T) bool { return addrOf(x).Same(addr) })
}

// MemberWith returns the index of the member with a run ID, or -1.
func (r *Record) MemberWith(runID string) int {
	return slices.IndexFunc(r.Members, func(m Member) bool { return m.RunID == runID })
}

// String encodes the record for the state file, peers and proxies, as
// "<epoch> <k> <replid> <inherited replid>,<offset> <host>,<ip>,<port>,<run id> ...". The zero Record gives "".
func (r Record) String() string {
	if r.Epoch == 0 {
		return ""
	}
	words := []string{strconv.FormatUint(r.Epoch, 10), strconv.Itoa(r.Replicas)}
	if r.On() {
		words = append(words, r.ReplID, r.Inherited.ReplID+","+strconv.FormatInt(r.Inherited.Offset, 10))
	}
	for _, m := range r.Members {
		words = append(words, m.Addr.Host+","+m.Addr.IP+","+strconv.Itoa(m.Addr.Port)+","+m.RunID)
	}
	return strings.Join(words, " ")
}

// Parse is the inverse of String.
func Parse(text string) (Record, error) {
	if text == "" {
		return Record{}, nil
	}
	if len(text) > maxTextSize {
		return Record{}, errors.New("the record is too long")
	}
	words := strings.Split(text, " ")
	epoch, err := strconv.ParseUint(words[0], 10, 63)
	if err != nil || epoch == 0 || len(words) < 2 {
		return Record{}, errors.New("the record does not start with an epoch and a replica count")
	}
	k, err := strconv.Atoi(words[1])
	switch members := len(words) - 4; {
	case err != nil || k < 0 || k > MaxReplicas:
		return Record{}, fmt.Errorf("the replica count is not between 0 and %d", MaxReplicas)
	case k == 0 && len(words) == 2:
		return Record{Epoch: epoch}, nil
	case k == 0 || members <= k || members > MaxMembers:
		return Record{}, errors.New("the number of members does not fit the replica count")
	case !isWord(words[2]):
		return Record{}, errors.New("the replication ID is malformed")
	}
	id, number, _ := strings.Cut(words[3], ",")
	offset, err := strconv.ParseUint(number, 10, 63)
	if err != nil || id != "" && !isWord(id) {
		return Record{}, errors.New("the inherited position is malformed")
	}
	r := Record{Epoch: epoch, Replicas: k, ReplID: words[2], Inherited: replication.Position{ReplID: id, Offset: int64(offset)}}
	for n, word := range words[4:] {
		m, ok := parseMember(word)
		if !ok || r.MemberWith(m.RunID) >= 0 {
			return Record{}, fmt.Errorf("member %d is malformed or repeated", n+1)
		}
		r.Members = append(r.Members, m)
	}
	return r, nil
}

func parseMember(word string) (Member, bool) {
	fields := strings.Split(word, ",")
	if len(fields) != 4 {
		return Member{}, false
	}
	port, err := strconv.Atoi(fields[2])
	m := Member{replication.Addr{Host: fields[0], IP: fields[1], Port: port}, fields[3]}
	return m, err == nil && m.encodable()
}

func (m Member) encodable() bool {
	a := m.Addr
	return isWord(a.Host) && (a.IP == "" || isWord(a.IP)) && a.Port > 0 && a.Port <= 65535 && isWord(m.RunID) && len(m.RunID) <= 40
}

func isWord(s string) bool {
	return s != "" && len(s) <= maxHost && !strings.ContainsFunc(s, func(r rune) bool { return r <= ' ' || r > '~' || r == ',' })
}
