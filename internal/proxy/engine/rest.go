package engine

// Rest stops keeping the lease and polling the master in synchronous mode, until the next command.
//
// Rule: P-150.
func (e *Engine) Rest() { e.broadcast(func(w *worker) { w.staysReady = false }) }
