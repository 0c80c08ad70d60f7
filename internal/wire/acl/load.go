package acl

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"gosentinel/internal/wire/syntax"
)

// MaxFileSize is the size limit of an ACL file, in bytes.
//
// Rule: C-129.
const MaxFileSize = 64 << 20

// maxProblemBytes bounds the text of what is wrong with an ACL file; what
// comes after it is not told.
const maxProblemBytes = 64 << 10

// Load replaces all users by those of an ACL file; path is only for errors. On
// an error, whose text is that of ACL LOAD without `ERR `, nothing changes.
// After a success all sessions of users other than `default` must be closed.
//
// Rule: K-6.4, C-83.
func (us *Users) Load(path string, text []byte) error {
	if err := syntax.CheckEncoding(text); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	var users []*User
	var problems strings.Builder
	roles := us.loadRoles(path, string(text), &problems)
	seen := make(map[string]bool)
	for number, line := range syntax.Lines(string(text)) {
		line = strings.Trim(line, " \t\r\n")
		// With CR line endings, a leading comment would hide every user.
		isComment := strings.HasPrefix(line, "#") && !strings.Contains(line, "\r")
		if line == "" || isComment || problems.Len() > maxProblemBytes {
			continue
		}
		at := fmt.Sprintf("%s:%d", path, number)
		words := strings.Split(line, " ")
		switch {
		case words[0] == RoleKeyword:
		case words[0] != UserKeyword || len(words) < 2:
			problems.WriteString(at + " should start with user keyword followed by the username. ")
		case hasBlank(words[1]):
			fmt.Fprintf(&problems, "'%s: username '%s' contains invalid characters. ", at, withoutPassword(words[1]))
		case seen[words[1]]:
			fmt.Fprintf(&problems, "WARNING: Duplicate user '%s' found on line %d. ", withoutPassword(words[1]), number)
		default:
			seen[words[1]] = true
			u := newUser(words[1], us.allChannels)
			problems.WriteString(us.parse(at, u, words[2:], roles))
			users = append(users, u)
		}
	}
	if problems.Len() > 0 {
		return errors.New(problems.String() + "WARNING: ACL errors detected, no change to the previously active ACL rules was performed")
	}
	us.replace(users, roles)
	us.implicitDefault = !seen[DefaultUser]
	return nil
}

// loadRoles reads the `role` lines of an ACL file, which may follow the users that name them.
//
// Rule: K-6.4a.
func (us *Users) loadRoles(path, text string, problems *strings.Builder) map[string]*User {
	roles := map[string]*User{}
	for number, line := range syntax.Lines(text) {
		words := strings.Split(strings.Trim(line, " \t\r\n"), " ")
		if words[0] != RoleKeyword || problems.Len() > maxProblemBytes {
			continue
		}
		at := fmt.Sprintf("%s:%d", path, number)
		if len(words) < 2 {
			problems.WriteString(at + ": role line requires a role name. ")
			continue
		}
		switch name, err := words[1], checkRoleName(words[1]); {
		case err != nil:
			fmt.Fprintf(problems, "%s: invalid role name '%s': %v. ", at, withoutPassword(name), err)
		case roles[name] != nil:
			fmt.Fprintf(problems, "WARNING: Duplicate role '%s' found on line %d. ", withoutPassword(name), number)
		default:
			roles[name] = newRole(name, us.allChannels)
			problems.WriteString(us.parse(at, roles[name], words[2:], nil))
		}
	}
	return roles
}

// parse applies the rules of one line to u and tells what is wrong with them: every rule
// that names something unknown, and the first that is bad otherwise.
func (us *Users) parse(at string, u *User, rules []string, roles map[string]*User) (problems string) {
	for i := range rules {
		rules[i] = strings.Trim(rules[i], "\t\r\n")
	}
	merged, err := mergeSelectors(rules)
	if err != nil {
		return at + ": " + withoutPassword(err.Error()) + " "
	}
	told := false
	for _, rule := range merged {
		err := cmp.Or(u.applyStored(us.table, rule, us.allChannels), u.checkRoles(roles))
		switch {
		case err == ErrUnknown:
			problems += fmt.Sprintf("%s: Error in applying operation '%s': %v. ", at, withoutPassword(rule), err)
		case err != nil && !told:
			problems += fmt.Sprintf("%s: %v. ", at, err)
			told = true
		}
		if len(problems) > maxProblemBytes {
			break
		}
	}
	return problems
}

// withoutPassword masks a password that a tab or a missing space has joined to another word.
//
// Rule: C-161.
func withoutPassword(text string) string {
	before, _, found := strings.Cut(text, ">")
	if !found {
		return text
	}
	return before + ">***"
}
