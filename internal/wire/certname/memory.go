package certname

import (
	"errors"
	"slices"
	"strings"
	"time"
)

// Standing is the evidence that the server at an address belongs to its group.
type Standing uint8

const (
	// Unlisted means that the master replies, and does not list the address as a connected replica.
	Unlisted Standing = iota
	// Listed means that the master replies and lists it.
	Listed
	// Vouched is for the master, a peer, and any other address that needs no listing.
	Vouched
	// MasterPending means that the master has neither replied nor failed yet.
	MasterPending
	// MasterAway means that the master cannot be queried.
	MasterAway
)

// Key identifies an address in a group. Groups have different passwords, so they share no evidence.
type Key struct {
	Group   string // "" for Sentinels
	Address string // host:port
}

// Target is what a connection was meant to reach.
type Target struct {
	Key
	Hosts    []string // the names or IPs by which the server is configured or announced
	IP       string   // where a host name has led; may be ""
	Standing Standing
	// WasListed says that the master's last reply lists the address. It matters with MasterAway.
	WasListed bool
	// AliveAt is a time at or after which a Listed replica has acknowledged the master's stream.
	AliveAt time.Duration
}

func (t Target) hosts() []string {
	if t.IP == "" {
		return t.Hosts
	}
	return append(slices.Clip(t.Hosts), t.IP)
}

func (k Key) host() string {
	host, _, _ := strings.CutLast(k.Address, ":")
	return strings.Trim(host, "[]")
}

// Record is what is remembered of an address.
type Record struct {
	Named    string   `json:"named,omitzero"`    // the host or IP by which its certificate has named it
	Listed   bool     `json:"listed,omitzero"`   // it was the master or a connected replica when the master last replied
	Vouched  bool     `json:"vouched,omitzero"`  // it has been the master, or is a peer
	Identity []string `json:"identity,omitzero"` // the names of the certificate with which it last accepted the login

	stranger   []string // the identity of a certificate that was not recognized
	strangerAt time.Duration
}

// Memory has the records by group and address. It must not be nil.
type Memory map[string]map[string]Record

// ErrUndecided means that the connection must wait for the master's first reply.
var ErrUndecided = errors.New("the master has not replied yet")

// Judge returns nil if the holder of c may receive the password. The error is a Mismatch or ErrUndecided.
//
// Rule: B-125, B-126.
func (m Memory) Judge(now time.Duration, p Policy, c Certificate, t Target) error {
	if p.IsSet() {
		return p.check(c, t)
	}
	record, isRemembered := m[t.Group][t.Address]
	switch {
	// The CA vouches for the address.
	case c.namesAny(t.hosts()):
		return nil
	// A server of the group has accepted the login under one of these names. That admits a renewed
	// certificate, a server that has moved, and a former master, which no master lists until it is demoted.
	case m.recognizes(t.Group, c):
		return nil
	// This address has had a better proof, and a listing or the role of master can be outdated.
	// A host name that has only led to this IP does not keep out a replica, because a new host can get the IP.
	case record.Named != "" && (record.Named == t.host() || t.Standing == Vouched):
		return mismatch(t.Hosts, ", which the previous one did")
	// A master that failed before its certificate was ever seen must still be demoted when it returns.
	case t.Standing == Vouched, record.Vouched && record.Identity == nil:
		return nil
	case t.Standing == MasterPending:
		return ErrUndecided
	// A failover needs the replicas now. Only an address that the master was seen not to list is refused.
	case t.Standing == MasterAway && (t.WasListed || record.Listed || !isRemembered):
		return nil
	// A master lists a vanished replica until its timeout. If the certificate has changed, the replica must
	// therefore have acknowledged since the new one appeared.
	case t.Standing == Listed && (record.Identity == nil || t.AliveAt > m.firstSeen(now, c, t.Key)):
		return nil
	}
	return mismatch(t.Hosts, ", and the master has not confirmed it as a replica")
}

func (m Memory) recognizes(group string, c Certificate) bool {
	for _, record := range m[group] { // order does not matter
		if c.continues(record.Identity) {
			return true
		}
	}
	return false
}

// GroupAt returns a group in which c has accepted the login at an address, or "".
func (m Memory) GroupAt(address string, c Certificate) (found string) {
	for group, records := range m { // order does not matter
		if c.continues(records[address].Identity) {
			found = max(found, group)
		}
	}
	return found
}

// firstSeen returns since when an address has presented c.
func (m Memory) firstSeen(now time.Duration, c Certificate, k Key) time.Duration {
	record := m[k.Group][k.Address]
	if !c.continues(record.stranger) {
		record.stranger, record.strangerAt = c.identity(), now
		m.put(k, record)
	}
	return record.strangerAt
}

func (m Memory) put(k Key, record Record) {
	if m[k.Group] == nil {
		m[k.Group] = map[string]Record{}
	}
	m[k.Group][k.Address] = record
}

// Learn records that the holder of c has accepted the login, and reports whether that is new.
func (m Memory) Learn(c Certificate, t Target) (changed bool) {
	old := m[t.Group][t.Address]
	record := Record{Listed: old.Listed, Vouched: old.Vouched, Identity: c.identity()}
	// The earlier name is among them, because a restarted Sentinel may know only the IP.
	hosts := slices.Concat([]string{t.host()}, t.hosts(), strings.Fields(old.Named))
	if k := slices.IndexFunc(hosts, c.Names); old.Named == t.host() {
		record.Named = old.Named
	} else if k >= 0 {
		record.Named = hosts[k]
	}
	m.put(t.Key, record)
	return record.Named != old.Named || !slices.Equal(record.Identity, old.Identity)
}

// Observe records what a master that replies says about an address, and reports whether that is new.
func (m Memory) Observe(t Target) (changed bool) {
	record, isRemembered := m[t.Group][t.Address]
	isListed, wasVouched := t.Standing != Unlisted, record.Vouched || t.Standing == Vouched
	if t.Standing == MasterPending || t.Standing == MasterAway || isRemembered && record.Listed == isListed && record.Vouched == wasVouched {
		return false
	}
	record.Listed, record.Vouched = isListed, wasVouched
	m.put(t.Key, record)
	return true
}

// Retain forgets all addresses except the given ones, and reports whether there were any.
func (m Memory) Retain(keys map[Key]bool) (changed bool) {
	for group, records := range m { // order does not matter
		for address := range records { // order does not matter
			if !keys[Key{group, address}] {
				delete(records, address)
				changed = true
			}
		}
		if len(records) == 0 {
			delete(m, group)
		}
	}
	return changed
}
