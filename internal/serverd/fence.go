package serverd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"

	"gosentinel/internal/rules/membership"
	"gosentinel/internal/sys/readlimit"
	"gosentinel/internal/sys/safefile"
	"gosentinel/internal/wire/reply"
)

// This file keeps a server refusing writes after an import has moved its data to another group.
//
// Rule: M-43.

const (
	minReplicasSetting = "min-replicas-to-write"
	maxLagSetting      = "min-replicas-max-lag"

	fenceFormat   = "version 1\nnumber %d\n"
	maxFenceBytes = 1024
)

// fencing is the state of followFence.
type fencing struct {
	stored  membership.Fence
	failure string // the last error that was logged
}

func (f dataFiles) fencePath() string { return f.snapshot + ".fence.gosentinel" }

// loadFence runs before the server starts, so that a fenced server never accepts a write.
func (s *supervisor) loadFence() error {
	path := s.data.files.fencePath()
	text, err := readlimit.File(path, maxFenceBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	// An emptied server can join any group, and must not fence that. Its own group's Sentinels still relay the fence.
	files, _ := s.data.files.appendOnly() // chooseData has reported the error
	if s.config.persistence() == membership.AppendOnlyFile && len(files) == 0 && !s.data.seen.exists() {
		return errors.Join(os.Remove(path), syncName(path))
	}
	var number membership.Fence
	if err == nil {
		_, err = fmt.Sscanf(string(text), fenceFormat, &number)
	}
	if err != nil {
		return fmt.Errorf("cannot read whether an import has fenced this server; delete %s to learn that from the Sentinels: %w", path, err)
	}
	s.fence.stored = number
	if number.IsUp() {
		s.Log.Warn("the server refuses writes, because an import has moved its data to another group")
		s.config.options = append(s.config.options, "--"+maxLagSetting, membership.FenceMaxLag, "--"+minReplicasSetting, fmt.Sprint(membership.FenceKept))
	}
	return nil
}

func (s *supervisor) fenceCondition() membership.Condition {
	if s.fence.stored == 0 {
		return membership.Condition{}
	}
	return membership.Condition{Code: membership.FenceField, Text: fmt.Sprint(s.fence.stored)}
}

// followFence stores a change of the fence, and applies one that another server has seen. The next poll repeats a failed step.
func (s *supervisor) followFence(ctx context.Context, info reply.Fields, reports []membership.Report) {
	relayed := membership.RelayOf(reports)
	if info["min_slaves_good_slaves"] == "" && !s.fence.stored.IsUp() && s.fence.stored.Next(relayed, 0) == s.fence.stored {
		return // the limit is off, and stays so
	}
	ctx, cancel := context.WithTimeout(ctx, slowPoll) // a server that hangs must not delay its registration
	defer cancel()
	answer, err := s.command(ctx, "CONFIG", "GET", minReplicasSetting)
	if err != nil {
		return // without CONFIG, no import can fence the server
	}
	present := reply.FieldsOf(answer).Number(minReplicasSetting)
	err = s.changeFence(ctx, s.fence.stored.Next(relayed, present))
	if err == nil && s.fence.stored.IsUp() && present != membership.FenceKept {
		err = s.setWriteLimit(ctx, membership.FenceMaxLag, fmt.Sprint(membership.FenceKept))
	}
	if err != nil && err.Error() != s.fence.failure {
		s.fence.failure = err.Error()
		s.Log.Warn("cannot change the fence of an import; retrying", "error", err)
	}
}

// changeFence changes the server before the record. In the other order, a failed command would look like the operator's opposite decision.
func (s *supervisor) changeFence(ctx context.Context, next membership.Fence) error {
	if next == s.fence.stored {
		return nil
	}
	maxLag, minReplicas := membership.FenceMaxLag, strconv.FormatInt(membership.FenceRequested, 10)
	if !next.IsUp() {
		const defaultMaxLag = "10"
		maxLag = cmp.Or(s.config.value(maxLagSetting, "min-slaves-max-lag"), defaultMaxLag)
		minReplicas = cmp.Or(s.config.value(minReplicasSetting, "min-slaves-to-write"), "0")
	}
	err := s.setWriteLimit(ctx, maxLag, minReplicas)
	if err == nil {
		err = safefile.Replace(s.data.files.fencePath(), 0o600, strings.NewReader(fmt.Sprintf(fenceFormat, next)))
	}
	if err != nil {
		return err
	}
	s.fence = fencing{stored: next}
	s.Log.Warn("the fence of an import has changed", "refuses-writes", next.IsUp())
	return nil
}

// setWriteLimit sends two commands, because Redis 6.2 accepts one setting in each.
func (s *supervisor) setWriteLimit(ctx context.Context, maxLag, minReplicas string) error {
	_, err := s.command(ctx, "CONFIG", "SET", maxLagSetting, maxLag)
	if err == nil {
		_, err = s.command(ctx, "CONFIG", "SET", minReplicasSetting, minReplicas)
	}
	return err
}

// withoutFenceSettings filters the names and values of a reload. The edited values apply once the fence is lifted.
func (s *supervisor) withoutFenceSettings(values []string) (others []string) {
	for pair := range slices.Chunk(values, 2) {
		if !s.fence.stored.IsUp() || (pair[0] != minReplicasSetting && pair[0] != maxLagSetting) {
			others = append(others, pair...)
		}
	}
	return others
}
