package cli

import (
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"

	"gosentinel/conf"
)

// access is who may do what with a file: its mode, owner and group.
type access struct {
	path         string
	mode         fs.FileMode
	owner, group uint32 // uid and gid
}

// identity is a user and that user's groups.
type identity struct {
	name   string
	uid    uint32
	groups []uint32
}

// may tells whether someone has these rights, as a digit of the mode: 4 reads, 2
// writes, 1 enters.
func (a access) may(who identity, rights fs.FileMode) bool {
	bits := a.mode.Perm()
	allowedByACL, decidedByACL := a.aclAllows(who, rights)
	switch {
	case who.uid == 0:
		return true
	case who.uid == a.owner:
		bits >>= 6
	case decidedByACL:
		return allowedByACL
	case slices.Contains(who.groups, a.group):
		bits >>= 3
	}
	return bits&rights == rights
}

// checkFile adds what is wrong with the file itself and its directory.
//
// Rule: O-75.
func (c *configCheck) checkFile(r *conf.Report) error {
	file, err := accessOf(c.file)
	if err != nil {
		return nil // the report says so
	}
	if hasSecret(r.Config) {
		r.Problems = append(r.Problems, judgeReaders(file)...)
	}
	written := c.file
	if r.Config.State.StateFile != "" {
		written = r.Config.State.StateFile
	}
	if c.user == "" {
		r.Problems = append(r.Problems, judgeReadOnly(written)...)
		return nil
	}
	who, err := identityOf(c.user)
	if err != nil {
		return &failure{statusUsage, err}
	}
	saved, err := accessOf(written)
	if err != nil {
		saved = access{path: written, mode: 0o200, owner: who.uid} // this user will own it
	}
	dir, err := accessOf(filepath.Dir(written))
	if err != nil {
		return fmt.Errorf("cannot access the directory of %s: %w", written, err)
	}
	r.Problems = append(r.Problems, judgeWriter(saved, dir, who)...)
	return nil
}

// judgeReadOnly rejects a file that is read-only for everyone, such as a mounted ConfigMap.
// Whether a particular user can write it is for --user.
func judgeReadOnly(path string) []conf.Problem {
	const write = 2 // W_OK
	file, err := accessOf(path)
	denied := syscall.Access(path, write)
	if err != nil || denied == nil || denied != syscall.EROFS && file.mode&0o222 != 0 {
		return nil
	}
	return []conf.Problem{{Severity: conf.IsError, Code: "not-writable", Message: path + " is read-only; the Sentinel will fail at startup",
		Hint: "set `sentinel state-config-file` to a writable path"}}
}

// judgeReaders warns about a world-readable file that contains passwords.
func judgeReaders(file access) []conf.Problem {
	if file.mode&0o004 == 0 {
		return nil
	}
	return []conf.Problem{{Severity: conf.IsWarning, Code: "readable-by-all", Message: "the file contains passwords and is world-readable",
		Hint: "chmod o-rwx " + file.path}}
}

// judgeWriter warns of a file that the Sentinel cannot keep: it writes a new one beside
// it and puts that in its place, or, without a right to the directory, the file itself.
func judgeWriter(file, dir access, who identity) []conf.Problem {
	warning := conf.Problem{Severity: conf.IsWarning, Code: "not-writable"}
	switch {
	case !file.may(who, 2):
		warning.Message = "user " + who.name + " cannot write " + file.path + "; the Sentinel will fail at startup"
		warning.Hint = fmt.Sprintf("chown %s %s, or set `sentinel state-config-file` to a writable path", who.name, file.path)
	case !dir.may(who, 3):
		warning.Message = "user " + who.name + " cannot create files in " + dir.path + "; the file is rewritten in place, so a crash can corrupt it"
		warning.Hint = fmt.Sprintf("chown %s %s", who.name, dir.path)
	default:
		return nil
	}
	return []conf.Problem{warning}
}

func hasSecret(cfg *conf.Config) bool {
	s := &cfg.State
	return s.RequirePass.Reveal()+s.SentinelPass.Reveal() != "" || len(s.HelloSecrets) > 0 ||
		slices.ContainsFunc(s.Masters, func(m *conf.Master) bool { return m.AuthPass != nil }) ||
		slices.ContainsFunc(s.Clusters, func(c *conf.Cluster) bool { return c.AuthPass != nil })
}

func accessOf(path string) (access, error) {
	info, err := os.Stat(path)
	if err != nil {
		return access{}, err
	}
	a := access{path: path, mode: info.Mode()}
	if sys, ok := info.Sys().(*syscall.Stat_t); ok {
		a.owner, a.group = sys.Uid, sys.Gid
	}
	return a, nil
}

func identityOf(name string) (identity, error) {
	u, err := user.Lookup(name)
	if err != nil {
		return identity{}, fmt.Errorf("--user: %w", err)
	}
	return groupsOf(u)
}

// identityOfID is the user with a uid.
func identityOfID(uid uint32) (identity, error) {
	u, err := user.LookupId(strconv.FormatUint(uint64(uid), 10))
	if err != nil {
		return identity{}, err
	}
	return groupsOf(u)
}

func groupsOf(u *user.User) (identity, error) {
	id := func(text string) uint32 {
		n, _ := strconv.ParseUint(text, 10, 32) // always a number on Linux
		return uint32(n)
	}
	who := identity{name: u.Username, uid: id(u.Uid)}
	groups, err := u.GroupIds()
	if err != nil {
		return identity{}, fmt.Errorf("cannot look up the groups of %s: %w", u.Username, err)
	}
	for _, g := range groups {
		who.groups = append(who.groups, id(g))
	}
	return who, nil
}

// dirOf is the directory of a file; the zero access if it cannot be looked at.
func dirOf(path string) access {
	dir, err := accessOf(filepath.Dir(path))
	if err != nil {
		return access{path: filepath.Dir(path)}
	}
	return dir
}

// unwritableByOwner returns why a file's owner cannot rewrite it safely, or "" if it can or that is unknown.
func unwritableByOwner(path string) string {
	file, err := accessOf(path)
	if err != nil {
		return ""
	}
	owner, err := identityOfID(file.owner)
	if err != nil {
		return ""
	}
	problems := judgeWriter(file, dirOf(path), owner)
	if len(problems) == 0 {
		return ""
	}
	return problems[0].Message
}
