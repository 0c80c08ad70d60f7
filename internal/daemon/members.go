package daemon

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/sys/readlimit"
	"gosentinel/internal/sys/safefile"
)

// A tool that rewrites sentinel.conf erases the known replicas, and with them the evidence that the configured master's
// source belongs to the group. The members file keeps that evidence in `dir`.
//
// Rule: D-19.

const (
	membersFormat = 1
	// membersRefresh is how soon a failed write is repeated, and a file that a cleaner of /tmp has deleted returns.
	membersRefresh = 10 * time.Minute
)

// membersContent is the JSON of the members file.
type membersContent struct {
	Format  int                        `json:"gosentinel_members"`
	Owner   string                     `json:"configuration"`
	Masters map[string][]conf.Endpoint `json:"masters"`
}

// membersFile writes the file on a goroutine of its own, so that a slow `dir` delays no vote. A nil one does nothing.
type membersFile struct {
	path  string
	owner string // identifies the configuration
	log   *slog.Logger

	latest     atomic.Pointer[conf.State]
	wake       chan struct{}
	stop, done chan struct{}
	isFailing  bool
}

// newMembersFile names the file after what tells Sentinels in one directory apart and outlasts a rewrite, which the
// Sentinel's ID does not. Links in config stay unresolved, because a deployment may point them to each new version.
func newMembersFile(dir, config string, port int, log *slog.Logger) *membersFile {
	owner := fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%d %s", port, config)))
	return &membersFile{
		path: filepath.Join(dir, "sentinel-"+owner[:16]+".members.json"), owner: owner, log: log,
		wake: make(chan struct{}, 1), stop: make(chan struct{}), done: make(chan struct{}),
	}
}

// openMembers adds the remembered members to the loaded state, and starts to keep them. A state file needs no such help.
func (s *startup) openMembers() *membersFile {
	if s.conf.State.StateFile != "" {
		return nil
	}
	f := newMembersFile(osHost{}.Getwd(), s.conf.File, s.shownPort(), s.log)
	f.load(&s.conf.State)
	go f.run()
	return f
}

// load gives each master its members. The file is only evidence, so an unusable one does not prevent startup.
func (f *membersFile) load(state *conf.State) {
	var content membersContent
	text, err := f.read()
	if err == nil {
		err = json.Unmarshal(text, &content)
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		f.log.Warn("Ignoring the members file " + f.path + ": " + safefile.Reason(err))
	case content.Format != membersFormat || content.Owner != f.owner:
		f.log.Warn("Ignoring the members file " + f.path + ": it belongs to another configuration or version")
	default:
		for _, m := range state.Masters {
			m.Members = content.Masters[m.Name]
		}
	}
}

func (f *membersFile) read() ([]byte, error) {
	in, err := safefile.OpenOwn(f.path)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	return readlimit.Opened(in, conf.MaxSize)
}

// update has the members of state written. It does not block.
func (f *membersFile) update(state *conf.State) {
	if f == nil {
		return
	}
	f.latest.Store(state)
	select {
	case f.wake <- struct{}{}:
	default: // the pending write takes the latest state
	}
}

// close writes the last update, but does not wait long for a stalled disk.
func (f *membersFile) close() {
	if f == nil {
		return
	}
	close(f.stop)
	select {
	case <-f.done:
	case <-time.After(closeTime):
	}
}

func (f *membersFile) run() {
	defer close(f.done)
	for isLast := false; !isLast; {
		select {
		case <-f.wake:
		case <-time.After(membersRefresh):
		case <-f.stop:
			isLast = true
		}
		err := f.save(f.latest.Load())
		if err != nil && !f.isFailing {
			f.log.Warn("Cannot write the members file " + f.path + ": " + safefile.Reason(err) +
				". If a tool rewrites the config file, set `dir` to a writable directory, or set `sentinel state-config-file`")
		}
		f.isFailing = err != nil
	}
}

// save replaces the file if its content differs. The members are sorted, so that a failover changes nothing.
func (f *membersFile) save(state *conf.State) error {
	if state == nil {
		return nil
	}
	content := membersContent{membersFormat, f.owner, map[string][]conf.Endpoint{}}
	for _, m := range state.Masters {
		if len(m.Members) > 1 { // a single server is evidence for no other
			content.Masters[m.Name] = slices.SortedFunc(slices.Values(m.Members), func(a, b conf.Endpoint) int {
				return cmp.Or(cmp.Compare(a.Host, b.Host), cmp.Compare(a.Port, b.Port))
			})
		}
	}
	text, _ := json.Marshal(content) // cannot fail
	old, err := f.read()
	if bytes.Equal(old, text) || len(content.Masters) == 0 && err != nil {
		return nil
	}
	return safefile.Replace(f.path, 0o600, bytes.NewReader(text)) // a rename, which follows no link
}
