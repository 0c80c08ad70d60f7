package serverd

import (
	"fmt"
	"path/filepath"
	"strings"

	"gosentinel/internal/sys/readlimit"
)

// A host records the cluster's epoch at which a shard was recreated, outside the data disk. That epoch
// exceeds those of the lost nodes and never falls, so a table with a lower one is from an old disk.
//
// Rule: M-105.

// RecreationFile, with the suffix ".sN", is the name of that record beside Options.FormingFile.
const RecreationFile = "recreated"

const recreationFormat = "version 1\nepoch %d\n"

// RecreationRecord returns the content of the record for a node that has joined its recreated shard.
func (s *Settings) RecreationRecord() []byte {
	table, _, _ := s.config.usableTable() // without an epoch, the record has no effect
	return fmt.Appendf(nil, recreationFormat, currentEpoch(table))
}

func currentEpoch(table []byte) (epoch uint64) {
	_, text, _ := strings.Cut(string(table), "\nvars currentEpoch ")
	_, _ = fmt.Sscan(text, &epoch)
	return epoch
}

func (s *supervisor) recreationPath() string {
	return filepath.Join(filepath.Dir(s.FormingFile), RecreationFile+"."+filepath.Base(s.Master))
}

// hasOlderEpoch is false if the record is missing or unreadable.
func (s *supervisor) hasOlderEpoch(table []byte) bool {
	const maxBytes = 1 << 10
	if s.FormingFile == "" {
		return false
	}
	var recreated uint64
	text, _ := readlimit.File(s.recreationPath(), maxBytes)
	_, err := fmt.Sscanf(string(text), recreationFormat, &recreated)
	return err == nil && currentEpoch(table) < recreated
}
