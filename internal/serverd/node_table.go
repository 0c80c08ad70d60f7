package serverd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/sys/readlimit"
)

// A power cut can leave a node of Redis 7.0 without a usable nodes.conf. If that hit both nodes of a shard,
// only a restore would help, so the supervisor keeps a durable copy.
//
// Rule: M-102.

const (
	// maxTableBytes has room for cluster.MaxNodes lines, and for every slot as a range of its own.
	maxTableBytes = 4 << 20
	copySuffix    = ".last-good"
)

func (c *serverConfig) tablePath() string {
	return c.resolve(cmp.Or(c.value("cluster-config-file"), "nodes.conf"))
}

// readTable returns nil if the file is missing or incomplete. Its last line has the epochs.
func readTable(path string) ([]byte, error) {
	text, err := readlimit.File(path, maxTableBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	nodes, epochs, _ := strings.Cut(string(text), "\nvars currentEpoch ")
	epochs, padding, isEnded := strings.Cut(epochs, "\n")
	_, invalid := cluster.ParseNodes(nodes + "\n")
	if invalid != nil || !isEnded || strings.Contains(epochs, "\x00") || strings.Trim(padding, "\n") != "" {
		return nil, nil
	}
	return text, nil
}

// usableTable returns the node's table or, if that is damaged, the copy. It returns nil if the table
// is missing, because deleting it is how an operator resets a node.
func (c *serverConfig) usableTable() (table []byte, isCopy bool, err error) {
	table, err = readTable(c.tablePath())
	if table != nil || err != nil || !stampOf(c.tablePath()).exists() {
		return table, false, err
	}
	table, err = readTable(c.tablePath() + copySuffix)
	return table, table != nil, err
}

func (c *serverConfig) hasTable() (bool, error) {
	table, _, err := c.usableTable()
	return table != nil, err
}

func (s *supervisor) restoreTable() error {
	table, isCopy, err := s.config.usableTable()
	if !isCopy {
		return err
	}
	err = saveDurably(s.config.tablePath(), table)
	if err != nil {
		return fmt.Errorf("cannot replace the damaged %s with its copy: %w", s.config.tablePath(), err)
	}
	s.Log.Warn("replaced the node's damaged table with its last good copy", "file", s.config.tablePath())
	return nil
}

// copyTable follows the table at a path until ctx ends.
func (s *supervisor) copyTable(ctx context.Context, path string) {
	var copied, failed stamp
	// The period bounds how outdated a restored table is. An unchanged file costs one stat.
	for pause(ctx, 2*fastPoll) {
		current := stampOf(path)
		if current == copied {
			continue
		}
		table, err := readTable(path)
		if table != nil {
			err = saveDurably(path+copySuffix, table)
		}
		if err != nil && current != failed {
			s.Log.Warn("cannot copy the node's table, so a power cut could leave it without one", "error", err)
			failed = current
		}
		if err == nil && table != nil {
			copied = current
		}
	}
}
