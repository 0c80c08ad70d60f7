package transfer

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gosentinel/cluster"
	"gosentinel/internal/ops/retention"
	"gosentinel/internal/sys/readlimit"
)

// A set is the backup of a cluster: a directory with a manifest and one snapshot for each shard.
//
// Rule: M-88.

const (
	setVersion      = 1
	setManifestName = "manifest.json"
	// maxSetManifestBytes has room for a separate range for every slot.
	maxSetManifestBytes = 4 << 20
)

type setManifest struct {
	Version int         `json:"version"`
	Cluster string      `json:"cluster"`
	TakenAt time.Time   `json:"taken_at"`
	Shards  []shardFile `json:"shards"`
}

type shardFile struct {
	File   string   `json:"file"`
	Server string   `json:"server"`
	Slots  [][2]int `json:"slots"`
	Keys   int64    `json:"keys"`
	Bytes  int64    `json:"bytes"`
	SHA256 string   `json:"sha256"`
}

func setName(group string, at time.Time) string {
	return strings.TrimSuffix(datedName(group, at), ".rdb")
}

func (m setManifest) write(dir string) error {
	return publish(filepath.Join(dir, setManifestName), func(out io.Writer) error {
		encoder := json.NewEncoder(out)
		encoder.SetIndent("", "  ")
		return encoder.Encode(m)
	})
}

func readSet(dir string) (m setManifest, err error) {
	path := filepath.Join(dir, setManifestName)
	text, err := readlimit.File(path, maxSetManifestBytes)
	if err != nil {
		return m, err
	}
	err = json.Unmarshal(bytes.TrimPrefix(text, []byte("\ufeff")), &m)
	switch {
	case m.Version > setVersion:
		return m, fmt.Errorf("%s has version %d, and this gosentinel reads version %d", path, m.Version, setVersion)
	case err != nil:
		return m, fmt.Errorf("%s is damaged: %w", path, err)
	case m.Version != setVersion:
		return m, fmt.Errorf("%s is not the manifest of a backup", path)
	}
	var ranges [][2]int
	for _, s := range m.Shards {
		if !filepath.IsLocal(s.File) || s.SHA256 == "" {
			return m, fmt.Errorf("%s is damaged: the entry for %.100q is invalid", path, s.File)
		}
		ranges = append(ranges, s.Slots...)
	}
	slices.SortFunc(ranges, func(a, b [2]int) int { return a[0] - b[0] })
	next := 0
	for _, r := range append(ranges, [2]int{cluster.Slots, cluster.Slots}) {
		if r[0] != next {
			return m, fmt.Errorf("%s does not list exactly one shard file for slot %d", path, min(next, r[0]))
		}
		next = r[1] + 1
	}
	return m, nil
}

// setOf returns the directory of the set that a path names, or "".
func setOf(path string) string {
	if filepath.Base(path) == setManifestName {
		return filepath.Dir(path)
	}
	_, err := os.Stat(filepath.Join(path, setManifestName))
	if err != nil || path == "" {
		return ""
	}
	return path
}

// expandSets replaces each set with its files. With needsAll, single files of a set must add up to all of it.
func (g *Group) expandSets(given []*Input, needsAll bool) (inputs []*Input, err error) {
	for _, in := range given {
		dir := setOf(in.Path)
		if dir == "" {
			inputs = append(inputs, in)
			err = in.findShard(given, needsAll)
			if err != nil {
				return nil, err
			}
			continue
		}
		m, err := readSet(dir)
		if err != nil {
			return nil, err
		}
		for _, s := range m.Shards {
			path := filepath.Join(dir, s.File)
			_, err = os.Stat(path)
			if err != nil {
				return nil, fmt.Errorf("a shard file of the set is missing: %w", err)
			}
			inputs = append(inputs, &Input{Path: path, shard: &s, digest: s.SHA256})
		}
		g.Notice(fmt.Sprintf("The set was taken from %s at %s.", m.Cluster, m.TakenAt.Local().Format(time.RFC3339)))
	}
	return inputs, nil
}

// findShard uses the manifest in a single file's directory, if that lists the file.
func (in *Input) findShard(given []*Input, needsAll bool) error {
	dir := filepath.Dir(in.Path)
	m, err := readSet(dir)
	k := slices.IndexFunc(m.Shards, func(s shardFile) bool { return s.File == filepath.Base(in.Path) })
	if err != nil || k < 0 {
		return nil
	}
	in.shard, in.digest = &m.Shards[k], m.Shards[k].SHA256
	for _, s := range m.Shards {
		path := filepath.Join(dir, s.File)
		if needsAll && !slices.ContainsFunc(given, func(other *Input) bool { return filepath.Clean(other.Path) == path }) {
			return fmt.Errorf("the shard file %s is missing from the command; give the whole set, or add --keys '*' to restore a part", path)
		}
	}
	return nil
}

// prune runs after b has been written. It leaves directories without a valid manifest alone.
func (b *ClusterBackup) prune(keep int) error {
	parent := filepath.Dir(b.Directory)
	entries, err := os.ReadDir(parent)
	var sets []retention.Backup
	for _, entry := range entries {
		path := filepath.Join(parent, entry.Name())
		m, invalid := readSet(path)
		if invalid == nil && entry.Name() == setName(b.Cluster, m.TakenAt) && path != b.Directory {
			sets = append(sets, m.measure(path))
		}
	}
	b.Pruned, b.Protected = retention.Decide(append(sets, b.measure(b.Directory)), keep)
	for _, path := range b.Pruned {
		err = errors.Join(err, os.RemoveAll(path))
	}
	if err != nil {
		return fmt.Errorf("wrote %s, but cannot prune: %w", b.Directory, err)
	}
	return nil
}

func (m setManifest) measure(path string) retention.Backup {
	b := retention.Backup{Path: path}
	for _, s := range m.Shards {
		b.Keys += s.Keys
		b.DataBytes += s.Bytes
	}
	return b
}
