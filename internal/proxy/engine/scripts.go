package engine

import (
	"crypto/sha1"
	"encoding/hex"
	"maps"
	"strings"
	"sync"
	"sync/atomic"

	"gosentinel/internal/wire/resp"
)

const (
	// scriptCacheSize is the size of each of the cache's two generations.
	scriptCacheSize = 8 << 20
	scriptOverhead  = 128
	maxKnownScripts = 1 << 16 // per node
)

// scriptCache keeps the scripts that clients have sent. Servers do not replicate theirs, so the
// proxy loads a script before the first EVALSHA on each node.
//
// Rule: P-48.
type scriptCache struct {
	mu            sync.Mutex
	recent, older map[string]string // by SHA-1; a script that is used moves back to recent
	size          int               // of recent
	generation    atomic.Uint64     // counts SCRIPT FLUSH
}

func digest(body []byte) string {
	sum := sha1.Sum(body)
	return hex.EncodeToString(sum[:])
}

// note records the script that a command carries, and returns the digests that it refers to.
// A script from a client that no server has accepted yet is only kept while there is room.
func (sc *scriptCache) note(c *command, authenticated bool) (needed []string) {
	switch {
	case len(c.args) < 2:
	case c.Name == "eval" || c.Name == "eval_ro":
		sc.add(c.args[1], authenticated)
	case c.Name == "script|load" && len(c.args) == 3:
		sc.add(c.args[2], authenticated)
	case c.Name == "evalsha" || c.Name == "evalsha_ro":
		return digests(c.args[1:2])
	case c.Name == "script|exists":
		return digests(c.args[2:])
	}
	return nil
}

func digests(words [][]byte) (all []string) {
	for _, word := range words {
		if len(word) == 2*sha1.Size {
			all = append(all, strings.ToLower(string(word)))
		}
	}
	return all
}

func (sc *scriptCache) add(body []byte, mayEvict bool) {
	sha := digest(body)
	sc.mu.Lock()
	defer sc.mu.Unlock()
	if _, known := sc.recent[sha]; !known && len(body) < scriptCacheSize/2 && (mayEvict || sc.size+len(body) < scriptCacheSize/2) {
		sc.insert(sha, string(body))
	}
}

func (sc *scriptCache) insert(sha, body string) {
	if sc.size += len(body) + scriptOverhead; sc.size > scriptCacheSize || sc.recent == nil {
		sc.older, sc.recent, sc.size = sc.recent, map[string]string{}, len(body)+scriptOverhead
	}
	sc.recent[sha] = body
}

func (sc *scriptCache) get(sha string) (body string, known bool) {
	sc.mu.Lock()
	defer sc.mu.Unlock()
	if body, known = sc.recent[sha]; known {
		return body, true
	}
	if body, known = sc.older[sha]; known {
		sc.insert(sha, body)
	}
	return body, known
}

func (sc *scriptCache) flush() {
	sc.mu.Lock()
	defer sc.mu.Unlock()
	sc.recent, sc.older, sc.size = nil, nil, 0
	sc.generation.Add(1)
}

// Scripts returns the cached scripts, for the next process of a hot restart.
func (e *Engine) Scripts() (bodies []string) {
	e.scripts.mu.Lock()
	defer e.scripts.mu.Unlock()
	for _, generation := range []map[string]string{e.scripts.older, e.scripts.recent} {
		for body := range maps.Values(generation) {
			bodies = append(bodies, body)
		}
	}
	return bodies
}

// AddScripts adds the scripts of a previous process to the cache.
func (e *Engine) AddScripts(bodies []string) {
	for _, body := range bodies {
		e.scripts.add([]byte(body), true)
	}
}

// loadCommand returns the command that loads a script on the node, or nil if it has the script or
// the proxy does not. loaded takes the reply.
func (u *upstream) loadCommand(sha string) (raw []byte, loaded func(reply []byte)) {
	cache := &u.worker.engine.scripts
	generation := cache.generation.Load()
	if u.scriptGeneration != generation || len(u.scripts) >= maxKnownScripts {
		u.scripts, u.scriptGeneration = nil, generation
	}
	if _, has := u.scripts[sha]; has {
		return nil, nil
	}
	body, known := cache.get(sha)
	if !known {
		return nil, nil
	}
	return resp.AppendCommand(nil, "SCRIPT", "LOAD", body), func(reply []byte) {
		if isError(reply) || u.scriptGeneration != generation {
			return
		}
		if u.scripts == nil {
			u.scripts = map[string]struct{}{}
		}
		u.scripts[sha] = struct{}{}
	}
}

// loadScripts sends the scripts that the next request on c needs.
func (c *conn) loadScripts(shas []string) {
	p := c.pool
	for _, sha := range shas {
		if raw, loaded := c.upstream.loadCommand(sha); raw != nil && !p.scriptLoadDenied {
			c.ask(raw, func(reply []byte) {
				p.scriptLoadDenied = p.scriptLoadDenied || hasPrefix(reply, "-NOPERM ")
				loaded(reply)
			})
		}
	}
}

// preloadScripts loads scripts through a shared connection, for a request whose own connection is in MULTI.
func (s *session) preloadScripts(u *upstream, shas []string) {
	for _, sha := range shas {
		if raw, loaded := u.loadCommand(sha); raw != nil {
			r := s.ask(raw, func(r *request) {
				if r.conn != nil && r.conn.upstream == u {
					loaded(r.reply)
				}
			})
			r.silent, r.shared, r.replicates, r.target = true, true, true, u
		}
	}
}

func (s *session) flushScripts(c *command) {
	s.askAll(c, c.raw, func(r *request) {
		if !r.failed() {
			s.worker.engine.scripts.flush()
		}
	})
}
