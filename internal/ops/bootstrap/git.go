package bootstrap

import (
	"bytes"
	"errors"
	"io/fs"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/ops/revision"
	"gosentinel/internal/sys/readlimit"
)

const ignoreFile = ".gitignore"

// writeIgnoreRules keeps the operator's own rules. It adds nothing while the generated heading is
// there, so the generated rules can be edited.
//
// Rule: M-62.
func (d *deployment) writeIgnoreRules() error {
	text, err := readlimit.File(filepath.Join(d.root, ignoreFile), maxFileSize)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	rules := render("gitignore", d.view())
	heading, _, _ := bytes.Cut(rules, []byte("\n"))
	if bytes.Contains(text, heading) {
		return nil
	}
	return replaceFile(d.disk, ignoreFile, append(rules, text...), 0o600) // in git, the last match wins
}

// git returns nil if the command fails, as it does without git or outside a repository.
func (d *deployment) git(args ...string) []byte {
	cmd := exec.Command("git", slices.Concat([]string{"--no-optional-locks", "--literal-pathspecs"}, args)...)
	cmd.Dir = d.root
	out, err := cmd.Output()
	if err != nil {
		return nil
	}
	return append([]byte{}, out...)
}

// withGitHistory adds the versions of a file in the checked-out commit and its ancestors.
func (d *deployment) withGitHistory(c revision.Copy) revision.Copy {
	commits := d.git("rev-list", "--max-count", strconv.Itoa(revision.MaxRevisions), "--full-history", "--date-order", "--reverse", "HEAD", "--", c.Name)
	for commit := range strings.FieldsSeq(string(commits)) {
		c.Committed = append(c.Committed, revision.Digest(d.git("cat-file", "blob", commit+":./"+c.Name)))
	}
	isIgnored := isSecret(c.Name) && c.Committed == nil
	if !isIgnored && string(d.git("rev-parse", "--is-shallow-repository")) == "true\n" {
		c.ShallowAt = d.commitTime()
	}
	return c
}

// commitTime returns the time of the checked-out commit, or the zero value.
func (d *deployment) commitTime() time.Time {
	at, _ := time.Parse(time.RFC3339+"\n", string(d.git("log", "-1", "--no-show-signature", "--format=%cI")))
	return at
}

// changedAt prefers the commit's time, because a pipeline may run after the next commit has been made.
func (d *deployment) changedAt(now time.Time) time.Time {
	isTracked := len(d.git("ls-files", "server.conf")) > 0
	if isTracked && d.git("diff", "--quiet", "HEAD", "--", ".") != nil {
		return d.commitTime()
	}
	return now.Truncate(time.Second)
}
