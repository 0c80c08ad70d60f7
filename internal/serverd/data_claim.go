package serverd

import (
	"context"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"strconv"
	"time"

	"gosentinel/internal/rules/membership"
)

// A server that loads its own final snapshot has forgotten nothing, so it can stand in for its previous
// process when the Sentinels of a synchronous group select a master. This file supplies the evidence.
//
// Rule: SY-31.

// masterExitWait bounds how long a replica's supervisor outlives its server. A master that stops at the
// same time saves the same data, so it exits at about the same time.
const masterExitWait = 10 * time.Second

// storedClaim binds a claim to the content of the final snapshot. The record's stamps have the sizes.
type storedClaim struct {
	membership.CleanStop
	Checksum string `json:"crc32c"`
}

// claimCleanStop follows recordExit, for a server that has exited with status 0.
func (s *supervisor) claimCleanStop() {
	if !s.data.final || s.data.record.AppendOnly == nil {
		return
	}
	claim := s.cleanStop()
	if claim.Master == "" {
		return
	}
	record := s.data.record
	checksum, err := checksumOf(s.data.files.snapshot)
	if err != nil {
		s.Log.Warn("cannot read the final snapshot, so the group's next start may wait for every member", "error", err)
		return
	}
	record.CleanStop = storedClaim{claim, checksum}
	s.setRecord(record)
}

// cleanStop returns what the final snapshot can claim. Without a Master, that is nothing.
func (s *supervisor) cleanStop() membership.CleanStop {
	info := s.data.lastInfo
	isUnassigned := info["master_host"] == membership.PlaceholderHost && info["master_port"] == strconv.Itoa(membership.PlaceholderPort)
	ctx, cancel := context.WithTimeout(context.Background(), masterExitWait)
	defer cancel()
	switch {
	case isUnassigned && s.data.resumes.Master != "":
		return s.data.resumes // the group has not resumed, so its record still names the earlier process
	case !s.synchronous:
		return membership.CleanStop{}
	case info["role"] == "master":
		s.data.exited = "has exited"
		s.register(ctx)
		return membership.CleanStop{RunID: s.runID, Master: s.runID}
	case info.Number("unexpected_error_replies") > 0:
		return membership.CleanStop{} // it may have rejected a write, and a restart resets the only sign of that
	}
	// While the master runs, the replica could return and acknowledge more, and its disk be restored afterwards.
	for {
		master, isPending := membership.ExitedMaster(s.register(ctx))
		if !isPending || !pause(ctx, fastPoll) {
			return membership.CleanStop{RunID: s.runID, Master: master}
		}
	}
}

// takeClaim moves the claim from the disk to memory before the server starts, so that it ends with this process.
func (s *supervisor) takeClaim(found membership.Starting) {
	stored := s.data.record.CleanStop
	if stored == (storedClaim{}) {
		return
	}
	s.data.record.CleanStop = storedClaim{}
	err := s.data.files.writeRecord(s.data.record)
	if err != nil {
		s.Log.Warn("cannot erase the record of the clean stop, so this start counts as one after a crash", "error", err)
		return
	}
	if found.Snapshot != membership.FinalSnapshot || found.Decide() != membership.FromSnapshot {
		return
	}
	checksum, err := checksumOf(s.data.files.snapshot)
	if err != nil || checksum != stored.Checksum {
		s.Log.Warn("the final snapshot is unreadable or has changed, so this start counts as one after a crash", "snapshot", s.data.files.snapshot)
		return
	}
	s.data.resumes = stored.CleanStop
}

func checksumOf(path string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	sum := crc32.New(crc32.MakeTable(crc32.Castagnoli))
	_, err = io.Copy(sum, file)
	return fmt.Sprintf("%08x", sum.Sum32()), err
}
