package doctor

import "fmt"

func (l *look) syncLoop() {
	l.relayCode("sync-loop", Error, "remove that cause; the replica then rejoins automatically")
}

// Rule: M-53.
func (l *look) memory() {
	for _, g := range l.groups {
		for _, i := range l.answering(g) {
			r := i.Resources
			if r == nil || i.Info["role"] != "master" || !r.IsNearlyFull() {
				continue
			}
			severity, text := Warning, "uses over 90% of maxmemory, and will reject writes at the limit"
			if r.IsFull() {
				severity, text = Error, "has reached maxmemory and rejects writes with OOM"
			}
			l.find(severity, i.Address, "the master of "+g.name+" "+text, note("delete keys, or raise maxmemory on every server; for a cache, set maxmemory-policy allkeys-lru"),
				quote(i.Address, "INFO memory", fmt.Sprintf("%d of %d bytes", r.MemoryBytes, r.MaxMemoryBytes)))
		}
	}
}

func (l *look) persistence() {
	for _, g := range l.groups {
		for _, i := range l.answering(g) {
			if i.Resources != nil && i.Resources.PersistenceError != "" {
				l.find(Error, i.Address, "this server of "+g.name+" cannot write its "+i.Resources.PersistenceError,
					note("check its disk space and its log"), quote(i.Address, "INFO persistence", "the last write has the status err"))
			}
		}
	}
}
