package cli

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gosentinel/conf"
	"gosentinel/internal/daemon"
	"gosentinel/internal/sys/platform"
)

// maxSymlinks is the number of symbolic links that Linux follows in one path.
const maxSymlinks = 40

// checkAccess adds an error for each file that startup needs and the user of --user cannot access.
//
// Rule: O-75.
func (c *configCheck) checkAccess(r *conf.Report, uses []daemon.FileUse) error {
	if c.user == "" {
		return nil
	}
	who, err := identityOf(c.user)
	if err != nil {
		return &failure{statusUsage, err}
	}
	reported := map[string]bool{}
	for _, use := range uses {
		obstacle, needed := findObstacle(use, who)
		if obstacle == nil || reported[use.Path] {
			continue
		}
		reported[use.Path] = true
		r.Problems = append(r.Problems, conf.Problem{
			Severity: conf.IsError,
			Code:     "permission-denied",
			Message:  fmt.Sprintf("user %s cannot %s %s, so startup will fail", who.name, accessVerb(use), use.Path),
			Hint: fmt.Sprintf("give %s %s permission on %s, which has mode %04o, owner %d and group %d",
				who.name, permissionNames(needed), printable(obstacle.path), obstacle.mode.Perm(), obstacle.owner, obstacle.group),
		})
	}
	return nil
}

func accessVerb(use daemon.FileUse) string {
	switch {
	case use.Access&daemon.NeedWrite != 0:
		return "write to"
	case use.Access&daemon.NeedRead != 0:
		return "read"
	}
	info, err := os.Stat(use.Path)
	if err == nil && info.IsDir() {
		return "enter"
	}
	return "execute"
}

func permissionNames(rights fs.FileMode) string {
	var names []string
	for i, name := range []string{"read", "write", "execute"} {
		if rights&(daemon.NeedRead>>i) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, " and ")
}

// findObstacle resolves a path as the kernel does. It returns the first file or directory on which
// the user lacks a permission, and the permissions needed there. It returns nil if there is none,
// or if this process cannot examine the path, which other checks report.
func findObstacle(use daemon.FileUse, who identity) (obstacle *access, needed fs.FileMode) {
	needed = use.Access
	current := "/"
	names := strings.Split(absolute(use.Path), "/")
	for links := 0; len(names) > 0; {
		parent := current
		current = filepath.Join(parent, names[0])
		names = names[1:]
		// /dev/stdout and /dev/fd lead into /proc, where they mean this process.
		if current == platform.DescriptorRoot || links > maxSymlinks {
			return nil, 0
		}
		obstacle = deniedAccess(parent, who, daemon.NeedExecute)
		if obstacle != nil {
			return obstacle, daemon.NeedExecute
		}
		target, err := os.Readlink(current)
		isCreated := errors.Is(err, fs.ErrNotExist) && len(names) == 0 && use.Access == daemon.NeedWrite
		if isCreated {
			return deniedAccess(parent, who, daemon.NeedWrite), daemon.NeedWrite
		}
		if err != nil {
			continue // not a link
		}
		links++
		names = append(strings.Split(target, "/"), names...)
		current = parent
		if filepath.IsAbs(target) {
			current = "/"
		}
	}
	info, err := os.Stat(current)
	if err == nil && info.IsDir() {
		needed |= daemon.NeedExecute
	}
	return deniedAccess(current, who, needed), needed
}

// deniedAccess returns the file at path if the user lacks rights to it, and otherwise nil.
func deniedAccess(path string, who identity, rights fs.FileMode) *access {
	file, err := accessOf(path)
	if err != nil || file.may(who, rights) {
		return nil
	}
	return &file
}

// The format in which Linux stores a POSIX ACL.
const (
	aclAttribute  = "system.posix_acl_access"
	aclHeaderSize = 4
	aclEntrySize  = 8 // tag, permissions and ID
	aclMaxSize    = 64 << 10

	aclNamedUser   = 0x02
	aclOwningGroup = 0x04
	aclNamedGroup  = 0x08
)

// aclAllows applies the file's POSIX ACL to a user other than the owner. decided is false if the
// file has no ACL or no entry matches the user.
func (a access) aclAllows(who identity, rights fs.FileMode) (allowed, decided bool) {
	data := make([]byte, aclMaxSize)
	size, err := platform.ReadAttribute(a.path, aclAttribute, data)
	if err != nil {
		return false, false
	}
	mask := a.mode.Perm() >> 3 // with an ACL, the group bits are its mask
	for at := aclHeaderSize; at+aclEntrySize <= size; at += aclEntrySize {
		tag := binary.LittleEndian.Uint16(data[at:])
		permissions := fs.FileMode(binary.LittleEndian.Uint16(data[at+2:]))
		grants := permissions&mask&rights == rights
		id := binary.LittleEndian.Uint32(data[at+4:])
		isUsersGroup := tag == aclOwningGroup && slices.Contains(who.groups, a.group) || tag == aclNamedGroup && slices.Contains(who.groups, id)
		switch {
		case tag == aclNamedUser && id == who.uid:
			return grants, true
		case isUsersGroup:
			allowed = allowed || grants
			decided = true
		}
	}
	return allowed, decided
}
