package sim

import "gosentinel/internal/base/rng"

// The mix of writes with Options.DeletesKeys, in percent. The remaining writes update a key.
const (
	addPercent    = 55
	deletePercent = 20
	drainPercent  = 2 // all keys go, as when workers empty a queue
)

// keysAfter returns a server's key count after a write. The write's ID decides what it does, so
// that it has the same effect on every server.
func (w *World) keysAfter(keys int, write uint64) int {
	if !w.opt.DeletesKeys {
		return keys + 1
	}
	draw := rng.New(write ^ w.opt.Seed).IntN(100)
	switch {
	case draw < addPercent:
		return keys + 1
	case draw < addPercent+deletePercent:
		return max(0, keys-1)
	case draw < addPercent+deletePercent+drainPercent:
		return 0
	}
	return keys
}

// expireAtStart drops the keys that have expired while a master was stopped. A replica keeps them.
func (i *Instance) expireAtStart() (expired int) {
	if !i.w.opt.DeletesKeys || i.config.masterHost != "" {
		return 0
	}
	expired = i.w.rng.IntN(i.keys + 1)
	i.keys -= expired
	return expired
}

// maxTornWrites bounds what a power cut removes from an append-only file.
const maxTornWrites = 20

func (i *Instance) loseLastWrites() {
	kept := max(0, len(i.writes)-1-i.w.rng.IntN(maxTornWrites))
	i.writes, i.keys = i.writes[:kept:kept], 0
	for _, id := range i.writes {
		i.keys = i.w.keysAfter(i.keys, id)
	}
}
