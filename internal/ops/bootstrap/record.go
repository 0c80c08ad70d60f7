package bootstrap

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"gosentinel/internal/ops/revision"
	"gosentinel/internal/sys/readlimit"
)

const (
	recordFile    = ".applied"
	recordVersion = 1
)

// record is what one copy of the directory knows about the hosts. Git ignores it.
//
// Rule: M-60.
type record struct {
	Version int `json:"version"`
	// Fresh says that this copy is a checkout that has never been applied.
	Fresh bool `json:"fresh,omitempty"`
	// Seen has the IDs of the revisions that this copy has found or made, and Number their highest number.
	Seen   []string `json:"seen,omitempty"`
	Number int      `json:"number"`
	// Generated has the digests of the secrets that were created only because this copy lacked them.
	Generated []string `json:"generated,omitempty"`
	// Unfetched are the hosts that init --from could not reach.
	Unfetched []string `json:"unfetched,omitempty"`
	Moves     moves    `json:"moves,omitzero"`
}

func (d *deployment) readRecord() error {
	path := filepath.Join(d.root, recordFile)
	text, err := readlimit.File(path, maxFileSize)
	if errors.Is(err, fs.ErrNotExist) {
		// A directory from an earlier release has derived files, and may be outdated.
		d.record.Fresh = !slices.ContainsFunc(d.Hosts, func(host string) bool { return d.stored[host]["sentinel.conf"] != nil })
		return nil
	}
	if err != nil {
		return err
	}
	err = json.Unmarshal(text, &d.record)
	if err != nil || d.record.Version != recordVersion {
		return fmt.Errorf("%s is damaged or from a later release; delete it", path)
	}
	d.stored["."][recordFile] = text
	return nil
}

func (r record) encode() []byte {
	r.Version = recordVersion
	text, _ := json.Marshal(r) // it has only strings, numbers and Booleans
	return append(text, '\n')
}

func (r *record) noteGenerated(content []byte) {
	r.Generated = append(r.Generated, revision.Digest(content))
}

// see keeps earlier IDs too, because a skipped host may have a revision that the others lack.
func (r *record) see(history revision.History) {
	const maxSeen = 2 * revision.MaxRevisions
	r.Seen = slices.DeleteFunc(r.Seen, history.Has)
	for _, each := range history {
		r.Seen = append(r.Seen, each.ID)
	}
	r.Seen = r.Seen[max(0, len(r.Seen)-maxSeen):]
	r.Number = max(r.Number, history.Latest().Number)
	r.Fresh = false
}
