package doctor

import "fmt"

func (l *look) syncLoop() {
	l.relayCode("sync-loop", Error, "remove that cause; the replica then rejoins automatically")
}

// Rule: M-53.
func (l *look) memory() {
	for _, g := range l.groups {
		for _, i := range l.answering(g) {
			if i.Resources != nil && i.Info["role"] == "master" {
				l.masterMemory(g, i)
			}
		}
	}
}

func (l *look) masterMemory(g group, i *Instance) {
	r := i.Resources
	evidence := quote(i.Address, "INFO memory", fmt.Sprintf("%d of %d bytes", r.MemoryBytes, r.MaxMemoryBytes))
	if r.MaxMemoryBytes == 0 {
		l.find(Info, g.name, "the master has no maxmemory, so its data can grow until the kernel kills the server",
			note("set maxmemory on every server, and leave memory free for forks and replication buffers"), quote(i.Address, "INFO memory", "maxmemory 0"))
		return
	}
	if !r.IsNearlyFull() {
		return
	}
	severity, text := Warning, "uses over 90% of maxmemory, and will reject writes at the limit"
	if r.IsFull() {
		severity, text = Error, "has reached maxmemory and rejects writes with OOM"
	}
	fix := "delete keys, or raise maxmemory on every server"
	// In synchronous mode, sync-eviction would advise the opposite.
	if !g.isSynchronous() {
		fix += "; for a cache, set maxmemory-policy allkeys-lru"
	}
	l.find(severity, i.Address, "the master of "+g.name+" "+text, note(fix), evidence)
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
