package transfer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
)

// With rdbcompression lz4 or zstd, Valkey compresses a snapshot as a whole. Only the server reads such a
// file, so that a restore supports each of its algorithms. A backup always has the standard format.
//
// Rule: M-41, M-48.

const compressionSetting = "rdbcompression"

func isCompressed(head []byte) bool { return bytes.HasPrefix(head, []byte("VCS")) }

// compressedEnd is snapshotEnd for a compressed snapshot. It takes the header from the server's checker.
func (s *spool) compressedEnd(ctx context.Context) (int64, error) {
	report, err := s.local.scan(ctx, s.path(spoolName))
	if err != nil {
		return 0, err
	}
	s.header.Numbers = report.numbers
	if s.input.isDirectory {
		return s.input.firstSize, nil
	}
	// The checker ignores what follows a snapshot, and does not say where that ends. If it also accepts
	// the file without its last byte, the file has more than the snapshot.
	last := s.peek(s.size - 1)
	err = s.file.Truncate(s.size - 1)
	if err != nil {
		return 0, err
	}
	report, err = s.local.scan(ctx, s.path(spoolName))
	switch {
	case err == nil:
		return 0, errors.New("the file has more data after its compressed snapshot, which a server would ignore; restore one snapshot, or an append-only directory")
	case !report.isRejected:
		return 0, err
	}
	_, err = s.file.WriteAt(last, s.size-1)
	return s.size, err
}

// useStandardFormat makes the server save snapshots whose header and checksum a backup can read, until reset is called.
func (l *localServer) useStandardFormat(ctx context.Context) (reset func(), err error) {
	algorithm := l.config[compressionSetting]
	if slices.Contains([]string{"", "no", "yes", "lzf"}, algorithm) {
		return func() {}, nil
	}
	err = l.configure(ctx, []setting{{compressionSetting, "yes"}})
	if err != nil {
		return nil, fmt.Errorf("cannot replace %s %s for the backup: %w", compressionSetting, algorithm, err)
	}
	return func() { _ = l.configure(context.WithoutCancel(ctx), []setting{{compressionSetting, algorithm}}) }, nil
}
