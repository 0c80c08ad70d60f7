package acl

import (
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
		case words[0] != "user" || len(words) < 2:
			problems.WriteString(at + " should start with user keyword followed by the username. ")
		case hasBlank(words[1]):
			fmt.Fprintf(&problems, "'%s: username '%s' contains invalid characters. ", at, withoutPassword(words[1]))
		case seen[words[1]]:
			fmt.Fprintf(&problems, "WARNING: Duplicate user '%s' found on line %d. ", withoutPassword(words[1]), number)
		default:
			seen[words[1]] = true
			u, wrong := us.parse(at, words[1], words[2:])
			problems.WriteString(wrong)
			users = append(users, u)
		}
	}
	if problems.Len() > 0 {
		return errors.New(problems.String() + "WARNING: ACL errors detected, no change to the previously active ACL rules was performed")
	}
	us.replace(users)
	us.implicitDefault = !seen[DefaultUser]
	return nil
}

// parse makes a user of one line and tells what is wrong with it: every rule
// that names something unknown, and the first that is bad otherwise.
func (us *Users) parse(at, name string, rules []string) (u *User, problems string) {
	u = newUser(name, us.allChannels)
	for i := range rules {
		rules[i] = strings.Trim(rules[i], "\t\r\n")
	}
	merged, err := mergeSelectors(rules)
	if err != nil {
		return u, at + ": " + withoutPassword(err.Error()) + " "
	}
	told := false
	for _, rule := range merged {
		err := u.applyStored(us.table, rule, us.allChannels)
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
	return u, problems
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
