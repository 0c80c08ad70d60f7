package serverd

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"time"

	"gosentinel/internal/rules/membership"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/syntax"
)

// bufferDefaults are lines that precede the server's configuration, which can therefore override them.
//
// Rule: M-18.
func (c *serverConfig) bufferDefaults() []string {
	maxMemory, _ := syntax.Size(c.value("maxmemory"), 0, math.MaxInt64) // the server reports an invalid one
	buffers := membership.BuffersFor(maxMemory)
	return []string{
		fmt.Sprintf("repl-backlog-size %d", buffers.Backlog),
		// The default soft limit would end every full sync that takes over a minute under writes.
		fmt.Sprintf("client-output-buffer-limit replica %d 0 0", buffers.ReplicaOutput),
	}
}

// syncPacing is the state of paceFullSyncs.
type syncPacing struct {
	brake   membership.ForkBrake
	started time.Time
	slowed  bool
}

// paceFullSyncs keeps a failing replica from forking this server without pause.
//
// Rule: M-18.
func (s *supervisor) paceFullSyncs(ctx context.Context, info reply.Fields) {
	const setting = "repl-diskless-sync-delay"
	delay, err := strconv.Atoi(s.config.value(setting))
	if err != nil || delay >= membership.StormDelay {
		return
	}
	p := &s.pacing
	slow := p.brake.SlowsSyncs(info.Number("sync_full"), info.Number("connected_slaves"), time.Since(p.started))
	if slow == p.slowed {
		return
	}
	if slow {
		delay = membership.StormDelay
	}
	_, err = s.command(ctx, "CONFIG", "SET", setting, strconv.Itoa(delay))
	if err != nil {
		return // the next poll tries again
	}
	p.slowed = slow
	if slow {
		s.Log.Warn("delaying full syncs while a replica keeps requesting them; run 'gosentinel doctor'", setting, delay)
	}
}
