package switchover

import "time"

// maxExtraTime keeps the pause of a switchover that must abort below a proxy's hold and stuckInProgress.
const maxExtraTime = time.Second

// Blocked is what a coordinated failover knows about the blocked clients of the master.
//
// Rule: G-38.
type Blocked[Conn ~uint64] struct {
	ListedOn   Conn       // the connection that carries CLIENT LIST, until its reply arrives
	IsDecided  bool       // Disconnect is final
	Disconnect [][]string // the commands that precede the role change

	// atPause is their number in the first INFO after the pause. Later replies also count the
	// writers that the pause has postponed.
	atPause int64
	woken   int64 // how many clients the role change disconnects or unblocks
}

// DecideListed decides to disconnect the clients with these IDs. clientCommand is the master's name for CLIENT.
func (b *Blocked[Conn]) DecideListed(clientCommand string, ids []string) {
	*b = Blocked[Conn]{IsDecided: true, woken: b.atPause}
	for _, id := range ids {
		b.Disconnect = append(b.Disconnect, []string{clientCommand, "KILL", "ID", id})
	}
}

// DecideUnlisted decides without the list of clients: if any client was blocked, all are disconnected. It reports
// whether they are.
func (b *Blocked[Conn]) DecideUnlisted(clientCommand string, clients int64) (disconnectsAll bool) {
	b.ListedOn, b.IsDecided = 0, true
	if b.atPause == 0 {
		return false
	}
	b.woken = clients
	b.Disconnect = [][]string{{clientCommand, "KILL", "TYPE", "normal"}}
	return true
}

// extraTime is how much longer the role change may take because the woken clients reconnect. Each gets 2 ms,
// or twice a TLS login.
func (b *Blocked[Conn]) extraTime() time.Duration {
	return max(0, min(time.Duration(b.woken)*2*time.Millisecond, maxExtraTime))
}
