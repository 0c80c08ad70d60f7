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

	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/sys/readlimit"
	"gosentinel/internal/wire/syntax"
)

// A set is the backup of a cluster: a directory with a manifest and one snapshot for each shard.
//
// Rule: M-88.

const (
	// A complete set has version 1, which earlier releases read. One with MissingSlots has version 2.
	completeSetVersion = 1
	partialSetVersion  = 2
	setManifestName    = "manifest.json"
	// maxSetManifestBytes has room for a separate range for every slot.
	maxSetManifestBytes = 4 << 20
	// maxSetManifestCommas bounds the memory for parsing. Each range has two, and each shard six.
	maxSetManifestCommas = 2*cluster.Slots + 6*maxShards
	maxShards            = 2000 // twice the size that Redis recommends at most
)

type setManifest struct {
	Version int         `json:"version"`
	Cluster string      `json:"cluster"`
	TakenAt time.Time   `json:"taken_at"`
	Shards  []shardFile `json:"shards"`
	// MissingSlots had no running master.
	MissingSlots [][2]int `json:"missing_slots,omitempty"`
}

type shardFile struct {
	File   string   `json:"file"`
	Server string   `json:"server"`
	Slots  [][2]int `json:"slots"`
	Keys   int64    `json:"keys"`
	Bytes  int64    `json:"bytes"`
	SHA256 string   `json:"sha256"`
}

func (s *shardFile) hasSlot(slot int) bool { return inRanges(s.Slots, slot) }

func inRanges(ranges [][2]int, slot int) bool {
	return slices.ContainsFunc(ranges, func(r [2]int) bool { return r[0] <= slot && slot <= r[1] })
}

func rangesText(ranges [][2]int) string {
	var texts []string
	for _, r := range ranges {
		texts = append(texts, fmt.Sprintf("%d-%d", r[0], r[1]))
	}
	return fmt.Sprintf("%.200s", strings.Join(texts, ", "))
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
	if bytes.Count(text, []byte(",")) > maxSetManifestCommas {
		return m, fmt.Errorf("%s is damaged: it has more entries than a cluster of %d shards needs", path, maxShards)
	}
	err = json.Unmarshal(syntax.Decode(text), &m)
	switch {
	case m.Version > partialSetVersion:
		return m, fmt.Errorf("%s has version %d, and this gosentinel reads up to version %d", path, m.Version, partialSetVersion)
	case err != nil:
		return m, fmt.Errorf("%s is damaged: %w", path, err)
	case m.Version < completeSetVersion, len(m.Shards) == 0:
		return m, fmt.Errorf("%s is not the manifest of a backup", path)
	}
	ranges := slices.Clone(m.MissingSlots)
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
		if len(m.MissingSlots) > 0 {
			lack := "the set lacks the slots " + rangesText(m.MissingSlots) + ", which had no running master"
			if needsAll && !in.Partial {
				return nil, errors.New(lack + "; choose an earlier set or, to restore the other shards, add --partial")
			}
			g.Notice("Warning: " + lack + ".")
			g.IsIncomplete = g.IsIncomplete || !in.Partial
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
	if needsAll && len(m.MissingSlots) > 0 && !in.Partial {
		return fmt.Errorf("%s belongs to a set that lacks shards; to restore it anyway, add --partial", in.Path)
	}
	for _, s := range m.Shards {
		path := filepath.Join(dir, s.File)
		if needsAll && !slices.ContainsFunc(given, func(other *Input) bool { return filepath.Clean(other.Path) == path }) {
			return fmt.Errorf("the shard file %s is missing from the command; give the whole set, or add --keys '*' to restore a part", path)
		}
	}
	return nil
}
