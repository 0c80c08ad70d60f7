package lostwrites

import (
	"time"

	"gosentinel/internal/rules/bestcopy"
	"gosentinel/replication"
)

// Successor has the facts about a new master process and its Sentinels.
type Successor struct {
	Addr replication.Addr
	Info *replication.Info
	// First is the process as it was first seen, because clients may have written since it restarted.
	First                    replication.Process
	StartedAt                time.Duration
	KeepsBase, IsSynchronous bool // as in Takeover

	HelloBytes     int64 // of this Sentinel's hello commands
	HelloPeriod    time.Duration
	Voters, Quorum int
}

// Compare returns the comparison of a new master process with its predecessor. Hellos are replicated too, so it
// estimates their volume: a gap that they can explain is no lost write.
//
// Rule: D-17.
func (t *Tracker) Compare(s Successor, now time.Duration) Takeover {
	hellos := Hellos{Bytes: s.HelloBytes, Period: s.HelloPeriod, Sentinels: s.Voters, Reaching: s.Voters}
	hellos.Bytes += hellos.Bytes / 4 // a peer's address may be longer, and the master adds its own pings
	if t.Switch.WasUnreachable {
		hellos.Reaching = max(0, s.Voters-s.Quorum)
	}
	isSameServer := t.Server.Same(s.Addr)
	return Takeover{
		Former: t.Stream, Kept: bestcopy.OffsetIn(t.Stream.ReplID, s.Info), At: now,
		Keys: s.First.Keys, AOFSize: s.First.AOFSize, AOFBase: s.Info.AOFBaseSize, KeepsBase: s.KeepsBase,
		IsRestart:    isSameServer || s.StartedAt > t.Switch.ServedUntil,
		IsSameServer: isSameServer, IsSynchronous: s.IsSynchronous,
		DivergedAt: t.Switch.DivergedAt, ServedUntil: t.Switch.ServedUntil, Hellos: hellos,
	}
}
