package proxyd

import (
	"context"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/proxy/guard"
	"gosentinel/internal/rules/syncrep"
)

// syncMode translates what the Sentinels say about synchronous mode for the engine. A record that
// cannot be read confirms nothing, so commands fail instead of being acknowledged without it.
//
// Rule: SY-3.
func (l *loop) syncMode(lease *guard.Lease) *engine.Sync {
	mode := lease.Sync
	if !mode.On {
		return nil
	}
	login := l.set.serverLogin()
	sync := &engine.Sync{Reason: mode.Reason, User: login.user, Password: login.password}
	sync.Record, _ = syncrep.Parse(mode.Record)
	if l.master.Sync != nil {
		sync.Lineage = l.master.Sync.Lineage
	}
	sync.Lineage = sync.Lineage.Next(lease.Route.Addr, &sync.Record)
	return sync
}

// memberReplicas uses the addresses that the Sentinels announce, because those in the record are the master's view.
//
// Rule: SY-30.
func (l *loop) memberReplicas(ctx context.Context, record *syncrep.Record) (replicas []engine.Replica) {
	if !record.On() {
		return nil
	}
	for _, m := range record.Members[1:] {
		name := l.announcedAddress(m.RunID)
		if addr := l.resolver.prefetch(ctx, name, m.RunID); addr.IsValid() {
			replicas = append(replicas, engine.Replica{RunID: m.RunID, Name: name, Addr: addr})
		}
	}
	return replicas
}

// announcedAddress returns the address of the replica with a run ID, or "".
func (l *loop) announcedAddress(runID string) (found string) {
	for _, s := range l.sentinels {
		for addr, id := range s.servers.runIDs { // in any order: the greatest is sought
			if id == runID {
				found = max(found, addr)
			}
		}
	}
	return found
}

// logSync logs when the mode begins or ends.
func (l *loop) logSync(next guard.Sync) {
	switch was := l.shown.Sync; {
	case next.On && !was.On:
		l.log.Info("synchronous mode is on: replies wait for replicas")
	case was.On && !next.On:
		l.log.Warn("synchronous mode is off: a failover can lose acknowledged writes")
	}
}
