package lease

import (
	"maps"
	"time"

	"gosentinel/quorum"
)

// MaxHolders limits the holders of one master.
const MaxHolders = 1024

// Ledger has the leases that were granted under one master name.
//
// Rule: P-27.
type Ledger struct {
	holders map[string]grant
	end     time.Duration
}

type grant struct {
	serial int64
	end    time.Duration
}

// NewLedger returns a ledger without leases.
func NewLedger() Ledger { return Ledger{holders: map[string]grant{}, end: quorum.DistantPast} }

// End returns when the last lease ends or has ended.
func (l *Ledger) End() time.Duration { return l.end }

// Holders counts the holders, including those whose leases have expired and are not yet dropped.
func (l *Ledger) Holders() int { return len(l.holders) }

// Grant records a lease that lasts until end. It returns false if the request is no newer than the
// holder's lease, or if there is no room for a new holder.
//
// It makes room by dropping expired leases, which a proxy that has exited never releases. That also
// drops their serials. A serial only keeps a late request or release from replacing a newer lease
// that is still valid. A late request that is granted instead can only postpone a vote.
//
// Rule: P-27.
func (l *Ledger) Grant(now time.Duration, holder string, serial int64, end time.Duration) bool {
	previous, isKnown := l.holders[holder]
	if isKnown && serial <= previous.serial {
		return false
	}
	if !isKnown && len(l.holders) >= MaxHolders {
		maps.DeleteFunc(l.holders, func(_ string, g grant) bool { return g.end <= now })
		if len(l.holders) >= MaxHolders {
			return false
		}
	}
	// The holder may still rely on an earlier, longer lease.
	l.holders[holder] = grant{serial, max(previous.end, end)}
	l.end = max(l.end, end)
	return true
}

// Release ends the holder's lease and reports whether it did. A release can arrive late, on a
// connection that has been replaced, so it leaves a lease with a higher serial in force.
//
// Rule: P-20.
func (l *Ledger) Release(holder string, serial int64) bool {
	held, isKnown := l.holders[holder]
	if !isKnown || held.serial > serial {
		return false
	}
	delete(l.holders, holder)
	l.end = quorum.DistantPast
	for _, g := range l.holders { // any order: it takes the maximum
		l.end = max(l.end, g.end)
	}
	return true
}

// DropHolders forgets all holders. The caller must wait until End.
func (l *Ledger) DropHolders() { clear(l.holders) }
