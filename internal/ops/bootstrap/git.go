package bootstrap

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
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

// git runs a command in the directory, and returns nothing outside a repository. Its error has git's own message.
func (d *deployment) git(input string, args ...string) ([]byte, error) {
	if !d.isInRepository() {
		return nil, nil
	}
	cmd := exec.Command("git", slices.Concat([]string{"--no-optional-locks", "--literal-pathspecs"}, args)...)
	cmd.Dir, cmd.Stdin = d.root, strings.NewReader(input)
	out, err := cmd.Output()
	var exit *exec.ExitError
	if errors.As(err, &exit) && len(exit.Stderr) > 0 {
		return nil, errors.New(strings.Join(strings.Fields(string(exit.Stderr)), " "))
	}
	return out, err
}

// isInRepository does not use git, which fails in the same way without a repository and with one that it refuses.
func (d *deployment) isInRepository() bool {
	dir, _ := filepath.Abs(d.root) // the directory is open, so both calls succeed
	dir, _ = filepath.EvalSymlinks(dir)
	for ; ; dir = filepath.Dir(dir) {
		_, err := os.Lstat(filepath.Join(dir, ".git"))
		if err == nil || dir == filepath.Dir(dir) {
			return err == nil || os.Getenv("GIT_DIR") != ""
		}
	}
}

// withGitHistory adds the versions of a file in the directory's repository, if it has one.
//
// Rule: M-61.
func (d *deployment) withGitHistory(c revision.Copy) (revision.Copy, error) {
	isShallow, err := d.git("", "rev-parse", "--is-shallow-repository")
	if err != nil {
		return c, err
	}
	others := []string{"--all", "--reflog"}
	// This fails on a branch without commits. If the branch is damaged instead, --all reports that.
	_, err = d.git("", "rev-parse", "--quiet", "--verify", "HEAD")
	if err == nil {
		others = append(others, "--not", "HEAD")
		c.Committed, err = d.gitVersions(c.Name, "--max-count", strconv.Itoa(revision.MaxRevisions), "HEAD")
		if err != nil {
			return c, err
		}
	}
	c.Elsewhere, err = d.gitVersions(c.Name, others...)
	isIgnored := isSecret(c.Name) && c.Committed == nil
	if !isIgnored && string(isShallow) == "true\n" {
		c.ShallowAt = d.commitTime()
	}
	return c, err
}

// gitVersions returns a file's digest in each of the selected commits that change it, oldest first.
func (d *deployment) gitVersions(name string, selection ...string) (digests []string, err error) {
	commits, err := d.git("", slices.Concat([]string{"rev-list", "--full-history", "--date-order", "--reverse"}, selection, []string{"--", name})...)
	if err != nil || len(commits) == 0 {
		return nil, err
	}
	objects, err := d.git(strings.ReplaceAll(string(commits), "\n", ":./"+name+"\n"), "cat-file", "--batch")
	if err != nil {
		return nil, err
	}
	for len(objects) > 0 {
		header, rest, _ := bytes.Cut(objects, []byte("\n"))
		if bytes.HasSuffix(header, []byte(" missing")) { // the commit deletes the file
			digests, objects = append(digests, revision.Digest(nil)), rest
			continue
		}
		var id, kind string
		var size uint
		_, err = fmt.Sscan(string(header), &id, &kind, &size)
		if err != nil || size >= uint(len(rest)) {
			return nil, fmt.Errorf("unexpected reply from git cat-file: %.100q", header)
		}
		digests, objects = append(digests, revision.Digest(rest[:size])), rest[size+1:]
	}
	return digests, nil
}

// commitTime returns the time of the checked-out commit, or the zero value.
func (d *deployment) commitTime() time.Time {
	text, _ := d.git("", "log", "-1", "--no-show-signature", "--format=%cI")
	at, _ := time.Parse(time.RFC3339+"\n", string(text))
	return at
}

// changedAt prefers the commit's time, because a pipeline may run after the next commit has been made.
func (d *deployment) changedAt(now time.Time) time.Time {
	tracked, _ := d.git("", "ls-files", "server.conf") // without git, the time of the run is the safe one
	if len(tracked) == 0 {
		return now.Truncate(time.Second)
	}
	_, err := d.git("", "diff", "--quiet", "HEAD", "--", ".")
	if err != nil {
		return now.Truncate(time.Second)
	}
	return d.commitTime()
}
