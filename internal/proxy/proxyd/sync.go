package proxyd

import (
	"gosentinel/guard"
	"gosentinel/internal/proxy/engine"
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

// logSync logs when the mode begins or ends.
func (l *loop) logSync(next guard.Sync) {
	switch was := l.shown.Sync; {
	case next.On && !was.On:
		l.log.Info("synchronous mode is on: replies wait for replicas")
	case was.On && !next.On:
		l.log.Warn("synchronous mode is off: a failover can lose acknowledged writes")
	}
}
