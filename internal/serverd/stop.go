package serverd

import (
	"context"
	"slices"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"gosentinel/internal/rules/membership"
	"gosentinel/replication"
)

const (
	// moveAttempt bounds the first call of Options.Move, after which the supervisor tries another Sentinel.
	moveAttempt = 5 * time.Second
	// moveDoublings is how often that bound doubles. Each call repeats dozens of round trips before it
	// requests the switchover, so a fixed bound would never be enough on a slow network.
	moveDoublings = 3
	// extendStop gives the rest of the stop the whole TimeoutStopSec of the unit. It never shortens systemd's limit.
	extendStop = "EXTEND_TIMEOUT_USEC=600000000"
)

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
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, s.RewriteWait+s.StopTimeout)
	defer cancel()
	timeout := time.AfterFunc(s.StopTimeout, cancel)
	defer timeout.Stop()
	masterAt, followedAt := began, began
	moving := make(chan struct{}, 1)
	for round := 0; ctx.Err() == nil; {
		// In this order, a failover either sees priority 0, or shows in the reports or in the role.
		// Without CONFIG, the remaining steps still work for one server at a time.
		// A shortened copy keeps its marker, because no priority excludes a former master from a cold start.
		if !s.isShortened.Load() {
			_, _ = s.command(ctx, "CONFIG", "SET", "replica-priority", "0")
		}
		reports := s.register(ctx)
		s.data.reports = reports
		info, err := s.info(ctx)
		if err != nil {
			pause(ctx, fastPoll)
			continue
		}
		now := time.Now()
		isMaster := info.Role == replication.Master || info.Failover > replication.NoFailover
		// A master that has stopped needs no replica, although the Sentinels may not have noticed yet.
		isNeeded := info.LinkUp && membership.AnyReports(reports, membership.Needed)
		if isNeeded {
			s.setReadiness("the server stops when another replica is in sync, because the master needs one")
		}
		// Stopping now would stop the group until the rewrite ends. The move then gets a whole timeout.
		if isMaster && now.Sub(began) < s.RewriteWait && membership.MostReport(reports, membership.AwaitsRewrite) {
			s.setReadiness("the master keeps serving, and stops when a replica has rewritten its append-only file")
			timeout.Reset(s.StopTimeout)
			s.notify(extendStop)
		}
		if isMaster || isNeeded {
			masterAt = now
		}
		hasSuccessor := len(info.Replicas) > 0 && !membership.MostReport(reports, membership.Irreplaceable)
		hasSentinel := slices.ContainsFunc(reports, func(r membership.Report) bool { return r.SentinelID != "" })
		if (hasSuccessor && hasSentinel) || !isMaster {
			followedAt = now
		}
		stopping := membership.Stopping{
			IsMaster: isMaster, IsNeeded: isNeeded, IsLinked: info.LinkUp, Offset: info.Offset,
			Alone: now.Sub(followedAt), AsReplica: now.Sub(masterAt), Reports: reports,
		}
		switch stopping.Next() {
		case membership.StopNow:
			s.Log.Info("stopping the server", "master", isMaster)
			return
		case membership.MoveMaster:
			if len(moving) == 0 {
				s.startMove(ctx, round, moving)
				round++
			}
		}
		pause(ctx, fastPoll)
	}
	s.Log.Warn("stopping the server without waiting any longer; if it is the master, the Sentinels will fail over", "stop-timeout", s.StopTimeout)
}

// startMove moves the master in the background, because its replicas may begin to stop meanwhile.
// moving holds a value until that ends.
func (s *supervisor) startMove(ctx context.Context, round int, moving chan struct{}) {
	// Each round starts with another Sentinel, because one may be stopping with this host.
	first := round % len(s.known)
	sentinels := slices.Concat(s.known[first:], s.known[:first])
	deadline, _ := ctx.Deadline()
	moving <- struct{}{}
	go func() {
		defer func() { <-moving }()
		done := s.awaitTurn(ctx)
		err := s.Move(ctx, s.address.String(), sentinels, min(moveAttempt<<min(round, moveDoublings), time.Until(deadline)))
		done()
		if err != nil && ctx.Err() == nil {
			s.Log.Warn("the master has not moved yet", "error", err)
			pause(ctx, 4*fastPoll)
		}
	}()
}
