package engine

import (
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gosentinel/internal/proxy/catalog"
	"gosentinel/internal/wire/resp"
)

// catalogRefresh is the shortest time between two requests for one node's commands.
const catalogRefresh = 10 * time.Second

// catalogSource holds the engine's catalogue: the built-in one, plus what the servers report.
type catalogSource struct {
	current atomic.Pointer[catalog.Catalog]
	merged  atomic.Bool // current has the commands of a server
	mu      sync.Mutex
	asked   map[string]time.Duration // by node ID
}

func (cs *catalogSource) init() {
	cs.current.Store(catalog.Builtin())
	cs.asked = map[string]time.Duration{}
}

func (cs *catalogSource) find(args [][]byte, raw []byte) command {
	c := command{cs.current.Load().Find(args), args, raw}
	if c.Command == nil {
		c.Command = &unknownCommand
	}
	return c
}

// claim reports whether the caller should query a node, which one worker does for all.
func (cs *catalogSource) claim(node string, now time.Duration) bool {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for id, at := range cs.asked {
		if now >= at+catalogRefresh {
			delete(cs.asked, id)
		}
	}
	if _, recent := cs.asked[node]; recent {
		return false
	}
	cs.asked[node] = now
	return true
}

func (cs *catalogSource) unclaim(node string) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	delete(cs.asked, node)
}

func (cs *catalogSource) merge(reply resp.Value) error {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	next, err := cs.current.Load().Merge(reply)
	if err == nil {
		cs.current.Store(next)
		cs.merged.Store(true)
	}
	return err
}

// fetchCatalog asks the node for its commands as the pool's user, since the proxy has no login of
// its own. If that user may not ask, the next one tries.
//
// Rule: P-47.
func (p *pool) fetchCatalog() {
	u := p.upstream
	e := u.worker.engine
	// A new master usually has the commands of the previous one.
	if p.catalogDenied || e.commands.merged.Load() && !u.pace.admitsExtras(u.worker.now) {
		return
	}
	if u.catalogued = true; !e.commands.claim(u.ID, u.worker.now) {
		return
	}
	c := p.sharedConn(readLane, false)
	if c == nil {
		u.catalogued = false
		e.commands.unclaim(u.ID)
		return
	}
	c.ask(resp.AppendCommand(nil, "COMMAND"), func(reply []byte) {
		if isError(reply) {
			p.catalogDenied, u.catalogued = !strings.HasPrefix(string(reply), "-BUSY"), false
			e.commands.unclaim(u.ID)
			return
		}
		// Decoding takes milliseconds, which the clients need not wait for.
		reply, name := append([]byte(nil), reply...), u.Name
		e.running.Go(func() {
			if err := e.commands.merge(parse(reply)); err != nil {
				e.options.Log.Warn("cannot read the COMMAND reply of server "+name+"; using the built-in command table", "error", err)
			}
		})
	})
}
