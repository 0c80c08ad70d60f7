package serverd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"gosentinel/internal/rules/advice"
	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/rules/membership"
	"gosentinel/internal/sys/platform"
)

// This file has what differs for a Redis Cluster node.

func (c *serverConfig) isNode() bool { return c.isOn("cluster-enabled") }

// syncsFiles is false if the operator has chosen to avoid the latency of syncs.
func (c *serverConfig) syncsFiles() bool { return !strings.EqualFold(c.value("appendfsync"), "no") }

// checkNode rejects the options that a node cannot have.
func (s *supervisor) checkNode() error {
	switch {
	case !s.config.isNode():
		return nil
	case !strings.Contains(s.Master, "/"):
		return errors.New("a Redis Cluster node needs --master CLUSTER/SHARD; create a cluster with gosentinel init --shards, because a group and the Helm chart cannot run one")
	case s.Journal.Age > 0:
		return errors.New("a Redis Cluster has no journal; remove --journal")
	}
	return nil
}

// awaitSafeStart returns false if the supervisor is stopped first.
//
// Rule: M-102.
func (s *supervisor) awaitSafeStart(signals <-chan os.Signal) (mayStart bool, err error) {
	if !s.config.isNode() {
		return true, nil
	}
	err = s.restoreTable()
	if err != nil {
		return false, err
	}
	s.data.files, s.runID = s.config.dataFiles(), noRunID
	s.trimZeroTail() // the zeros may have replaced synced writes
	defer func() { s.runID, s.startFailure = "", membership.Condition{} }()
	for began := time.Now(); ; {
		node := membership.StartingNode{IsForming: stampOf(s.FormingFile).exists(), Reports: s.register(context.Background()), Waited: time.Since(began)}
		node.HasData = s.hasNodeData()
		node.IsRecreated = s.FormingFile != "" && stampOf(s.FormingFile+"."+filepath.Base(s.Master)).exists()
		table, _, err := s.config.usableTable()
		if err != nil {
			return false, err
		}
		self, _, _ := cluster.ParseSelf(string(table))
		node.HasTable, node.HasOlderEpoch = table != nil, s.hasOlderEpoch(table)
		if self.Owns() || self.Of != "" {
			for line := range strings.Lines(string(table)) {
				id, _, _ := strings.Cut(line, " ")
				node.Known = append(node.Known, id)
			}
		}
		step := node.Next()
		switch step {
		case membership.StartNode:
			s.mayServeAtStart = self.Master && !node.IsReplaced()
			return true, nil
		case membership.StartEmpty:
			return true, s.setOrphanedAside()
		}
		s.explainWait(step, node)
		period := 2 * fastPoll
		if node.Waited > fastPollTime {
			period = slowPoll
		}
		select {
		case received := <-signals:
			if received == syscall.SIGTERM || received == syscall.SIGINT {
				return false, nil
			}
		case <-time.After(period):
		}
	}
}

// hasNodeData counts empty files as lost, because even the base file of an empty server has a header.
func (s *supervisor) hasNodeData() bool {
	if s.config.persistence() != membership.AppendOnlyFile {
		return true // it need not have a file
	}
	if s.config.syncsFiles() && s.data.files.shortenedFile() != "" {
		return false
	}
	size, _ := s.data.files.appendOnlySize() // chooseData reports an unreadable directory
	return size > 0 || stampOf(s.data.files.snapshot).Size > 0 || s.config.value("aof-use-rdb-preamble") == "no"
}

func (s *supervisor) explainWait(step membership.NodeStep, node membership.StartingNode) {
	s.startFailure = membership.Condition{}
	switch step {
	case membership.AwaitSentinels:
		s.setReadiness("the node starts when most Sentinels reply: " + membership.NotReady(node.Reports))
	case membership.AwaitTakeover:
		s.setReadiness("the node starts when its replica has taken over, because that may have more data")
	default:
		s.startFailure = s.explainLoss(node)
		s.setReadiness("the node " + withStep(s.startFailure))
	}
}

func (s *supervisor) explainLoss(node membership.StartingNode) membership.Condition {
	if node.Next() == membership.AwaitNewerFiles {
		step := "Start the shard's other node, or put this node's newer directory back"
		if node.HasOlderEpoch {
			step += ". If every host is back on its disk from that time, run " + advice.Command("rm", s.recreationPath()) + " on this node's host"
		}
		return failedStart("has files from before its shard was recreated, and starts only when the shard has a master", step)
	}
	const waits = ", and starts only when its shard has another master"
	step := "Start the shard's other node and, if that stays a replica, run " + advice.Gosentinel("failover", s.Master)
	if !node.HasTable {
		step += ". If both nodes have lost their directories, run gosentinel apply for the next steps"
	}
	shortened := s.data.files.shortenedFile()
	if shortened == "" || !node.HasTable {
		return failedStart("has lost its data or "+filepath.Base(s.config.tablePath())+waits, step)
	}
	record, _ := filepath.Abs(s.data.files.syncedPath())
	return failedStart("has lost writes from "+shortened+waits, step+". If that node has no better copy, run "+advice.Command("rm", record)+" on this node's host")
}

// setOrphanedAside moves the table last, so that an interrupted move is repeated.
func (s *supervisor) setOrphanedAside() error {
	paths := s.ownDataFiles()
	for _, path := range []string{s.data.files.syncedPath(), s.config.tablePath() + copySuffix, s.config.tablePath()} {
		if stampOf(path).exists() {
			paths = append(paths, path)
		}
	}
	if len(paths) == 0 {
		return nil
	}
	dir, err := s.data.files.setAside("orphaned", paths)
	if err != nil {
		return fmt.Errorf("cannot set aside the files of a node without a usable %s: %w", s.config.tablePath(), err)
	}
	s.Log.Warn("starting empty, because the node's table is missing, damaged or from before its shard was recreated; run gosentinel apply to join it to its shard", "moved-to", dir)
	return nil
}

// awaitTurn lets the nodes of one host move their masters one at a time. The other masters vote only once
// in an epoch, so the loser of two concurrent switchovers would pause its writes for seconds.
func (s *supervisor) awaitTurn(ctx context.Context) (done func()) {
	if !s.config.isNode() {
		return func() {}
	}
	shared, err := os.Open(filepath.Dir(filepath.Dir(s.data.files.snapshot)))
	if err != nil {
		return func() {} // a switchover without the lock is only slower
	}
	for errors.Is(platform.TryLock(shared), syscall.EWOULDBLOCK) && pause(ctx, fastPoll/2) {
	}
	return func() { platform.UnlockAndClose(shared) }
}
