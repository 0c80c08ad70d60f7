package transfer

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"gosentinel/internal/rules/membership"
)

// This file stops the writes on the source of an import.
//
// Rule: M-43.

const minReplicasSetting = "min-replicas-to-write"

// keepTimeout covers several polls of a supervisor, even if an unreachable Sentinel delays each of them.
const keepTimeout = 15 * time.Second

var fence = fenceOf(membership.FenceTemporary)

func fenceOf(minReplicas int64) []setting {
	return []setting{{"min-replicas-max-lag", membership.FenceMaxLag}, {minReplicasSetting, strconv.FormatInt(minReplicas, 10)}}
}

// isFence reports whether an import has made this setting.
func isFence(s setting) bool {
	return slices.Contains(slices.Concat(fence, fenceOf(membership.FenceRequested), fenceOf(membership.FenceKept)), s)
}

func undoCommands(before []setting) (commands []string) {
	for _, each := range before {
		if !isFence(each) {
			commands = append(commands, "CONFIG SET "+each[0]+" "+each[1])
		}
	}
	if len(commands) == 0 { // an earlier import has stopped the writes
		return []string{membership.LiftFence}
	}
	return commands
}

// completeFence runs once the group serves, so that it lengthens no outage and --abort never meets a lasting fence.
func (i *Importer) completeFence(ctx context.Context) {
	if i.master().hasKeptFence(ctx) {
		i.Result.IsGroupFenced = true
		i.fallShort(i.Name + " still refuses writes, because it was the source of an earlier import. To lift that fence, run on its master: " + membership.LiftFence)
	}
	before := i.marks.shared().Source
	if before == nil {
		return
	}
	_ = i.source.refresh(ctx) // a source that has been shut down lists no replicas
	i.Result.Undo = undoCommands(before)
	supervisor, _ := i.source.ask(ctx, "ACL", "GETUSER", membership.SupervisorUser) // a supervised server's administrator may ask
	if supervisor == nil {
		i.Result.Fenced = append([]string{i.source.address}, i.configureReplicas(ctx, i.source, fence)...)
		return
	}
	// The request also goes to the replicas, because Sentinels of an earlier release do not relay it.
	request := fenceOf(membership.FenceRequested)
	i.Result.Fenced = append([]string{i.source.address}, i.configureReplicas(ctx, i.source, request)...)
	i.Result.IsFenceKept = i.source.awaitKeptFence(ctx, request)
	if !i.Result.IsFenceKept {
		i.Notice(fmt.Sprintf("Warning: the supervisor of %s has not stored the fence. It is of an earlier release, or its log has the cause.", i.source.address))
		return
	}
	i.Result.Undo = []string{membership.LiftFence}
}

// awaitKeptFence repeats the request, because a restart of the server erases it.
func (s *server) awaitKeptFence(ctx context.Context, request []setting) bool {
	ctx, cancel := context.WithTimeout(ctx, keepTimeout)
	defer cancel()
	for !s.hasKeptFence(ctx) {
		_ = s.configure(ctx, request) // only the supervisor's reply counts
		if sleep(ctx, slowPoll) != nil {
			return false
		}
	}
	return true
}

func (s *server) hasKeptFence(ctx context.Context) bool {
	kept := fenceOf(membership.FenceKept)
	present, _ := s.present(ctx, kept) // an error shows no fence
	return slices.Equal(present, kept)
}
