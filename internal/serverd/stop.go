package serverd

import (
	"context"
	"slices"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"gosentinel/internal/membership"
	"gosentinel/replication"
)

// moveAttempt bounds one call of Options.Move, after which the supervisor checks whether a replica is left.
const moveAttempt = 5 * time.Second

// leave returns when the group no longer needs the server, or cannot do without it in time.
//
// Rule: M-12.
func (s *supervisor) leave(ctx context.Context) {
	s.stopping = true
	s.setReadiness("the server is stopping")
	s.notify(daemon.SdNotifyStopping)
	if s.runID == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, s.StopTimeout)
	defer cancel()
	masterAt, followedAt := time.Now(), time.Now()
	for round := 0; ctx.Err() == nil; round++ {
		// In this order, a failover either sees priority 0, or shows in the reports or in the role.
		// Without CONFIG, the remaining steps still work for one server at a time.
		_, _ = s.command(ctx, "CONFIG", "SET", "replica-priority", "0")
		reports := s.register(ctx)
		info, err := s.info(ctx)
		if err != nil {
			pause(ctx, fastPoll)
			continue
		}
		now := time.Now()
		isMaster := info.Role == replication.Master || info.Failover > replication.NoFailover
		if isMaster {
			masterAt = now
		}
		if len(info.Replicas) > 0 || !isMaster {
			followedAt = now
		}
		stopping := membership.Stopping{IsMaster: isMaster, Alone: now.Sub(followedAt), AsReplica: now.Sub(masterAt), Reports: reports}
		switch stopping.Next() {
		case membership.StopNow:
			s.Log.Info("stopping the server", "master", isMaster)
			return
		case membership.MoveMaster:
			s.moveMaster(ctx, round)
			masterAt = time.Now()
		}
		pause(ctx, fastPoll)
	}
	s.Log.Warn("stopping the server without waiting any longer; if it is the master, the Sentinels will fail over", "stop-timeout", s.StopTimeout)
}

// moveMaster starts each round with another Sentinel, because one may be stopping with this host.
func (s *supervisor) moveMaster(ctx context.Context, round int) {
	first := round % len(s.known)
	err := s.Move(ctx, s.address.String(), slices.Concat(s.known[first:], s.known[:first]), moveAttempt)
	if err != nil {
		s.Log.Warn("the master has not moved yet", "error", err)
		pause(ctx, 4*fastPoll)
	}
}
