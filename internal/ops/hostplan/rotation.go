package hostplan

import (
	"bytes"
	"fmt"
	"path"
	"slices"
	"strings"

	"gosentinel/conf"
	"gosentinel/internal/wire/acl"
)

// Stage is how far the rotation of a password file has come.
type Stage int

// A rotation goes from Settled through Accepted and Sent back to Settled.
const (
	Settled  Stage = iota // the file has no password together with its replacement
	Accepted              // the new password is accepted, and the old one is still sent
	Sent                  // the new password is sent, and the old one is still accepted
)

// checkDigits is the length of the suffix that ties a new password to the one that it replaces.
const checkDigits = 8

// replacement returns the password that replaces old. Its suffix tells the two apart in either order,
// so the file itself records the stage, on every host and in every copy of the directory.
func replacement(old conf.Secret, random string) string {
	return random + strings.ToUpper(Digest([]byte(random + "\n" + old.Reveal()))[:checkDigits])
}

// newIndex returns the position of the password that replaces another one in the list, or -1.
func newIndex(passwords []conf.Secret) int {
	return slices.IndexFunc(passwords, func(candidate conf.Secret) bool {
		text := candidate.Reveal()
		random := text[:max(0, len(text)-checkDigits)]
		return slices.ContainsFunc(passwords, func(old conf.Secret) bool { return replacement(old, random) == text })
	})
}

// StageOf returns the stage of a password file.
//
// Rule: M-130.
func StageOf(file []byte) Stage {
	switch newIndex(Passwords(file)) {
	case -1:
		return Settled
	case 0:
		return Sent
	}
	return Accepted
}

// Step is one change of a password file. Hosts that are one step apart can log in to each other.
type Step int

// The steps, in their order.
const (
	AcceptNew Step = iota
	SendNew
	RetireOld
)

func (s Step) String() string {
	return [...]string{"accept the new password", "send the new password", "retire the old password"}[s]
}

// Apply returns a usable password file after the step. Only AcceptNew uses random.
//
// Rule: M-130.
func (s Step) Apply(file []byte, random string) []byte {
	passwords := Passwords(file)
	switch s {
	case AcceptNew:
		passwords = append(passwords, conf.NewSecret(replacement(passwords[0], random)))
	case SendNew:
		k := max(0, newIndex(passwords))
		passwords = slices.Concat(passwords[k:k+1], passwords[:k], passwords[k+1:])
	case RetireOld:
		passwords = passwords[:1]
	}
	var text []byte
	for _, password := range passwords {
		text = append(text, password.Reveal()+"\n"...)
	}
	return text
}

// IsInternal reports whether only the group's hosts hold the passwords in a file.
func IsInternal(name string) bool { return slices.Contains(InternalPasswords, name) }

// RemainingSteps returns the steps that rotate a password file, given its content in the group's
// directory and on each host.
//
// Rule: M-130.
func RemainingSteps(name string, file []byte, delivered [][]byte) []Step {
	// The stages are numbered like the steps that leave them.
	steps := []Step{AcceptNew, SendNew, RetireOld}[StageOf(file):]
	// Only the operator knows when other holders have stopped sending the old password.
	if !IsInternal(name) {
		return steps[:len(steps)-1]
	}
	// If the last step was interrupted, the delivery of the directory completes it.
	isEnding := slices.ContainsFunc(delivered, func(other []byte) bool {
		return StageOf(other) == Sent && bytes.Equal(RetireOld.Apply(other, ""), file)
	})
	if isEnding {
		return nil
	}
	return steps
}

// CanRetire reports whether every host already sends the password that RetireOld keeps, and no newer one waits.
//
// Rule: M-130.
func CanRetire(file []byte, delivered [][]byte) bool {
	sendsAnother := func(other []byte) bool {
		sent := Passwords(other)
		return len(sent) > 0 && sent[0] != Passwords(file)[0]
	}
	return StageOf(file) != Accepted && !slices.ContainsFunc(delivered, sendsAnother)
}

// senders has the setting that makes a program send each internal password.
var senders = map[string]struct{ file, setting string }{
	"hello.pass":    {"sentinel.conf", "#gosentinel hello-secret-file"},
	"peer.pass":     {"sentinel.conf", "#gosentinel sentinel-pass-file"},
	"replica.pass":  {"supervisor.conf", "masterauth-file"},
	"sentinel.pass": {"sentinel.conf", "#gosentinel auth-pass-file"},
	"server.pass":   {"supervisor.conf", "pass-file"},
}

// names reports whether a setting in a file has the path of a password file as its last value.
func (f Files) names(file, setting, name string) bool {
	return slices.ContainsFunc(Directives(f[file]), func(line string) bool {
		words := strings.Fields(strings.ReplaceAll(line, "=", " "))
		hasSetting := strings.HasPrefix(strings.ToLower(strings.Join(words, " ")), strings.ToLower(setting)+" ")
		return hasSetting && path.Base(strings.Trim(words[len(words)-1], `"'`)) == name
	})
}

// SentinelChecks reports whether the Sentinel takes the passwords of a user from the file of that name.
func (f Files) SentinelChecks(name string) bool {
	return f.names("sentinel.conf", "#gosentinel user-pass-file "+strings.TrimSuffix(name, ".pass"), name)
}

// ServerChecks reports whether the servers take the passwords of a user from the file of that name.
func (f Files) ServerChecks(name string) bool {
	user, passwords := strings.TrimSuffix(name, ".pass"), Passwords(f[name])
	hasHash := slices.ContainsFunc(Directives(f["server.conf"]), func(line string) bool {
		words := strings.Fields(line)
		return len(passwords) > 0 && slices.Contains(words, user) && slices.Contains(words, acl.HashRule(passwords[0].Reveal()))
	})
	return hasHash || f.names("supervisor.conf", "user-pass-file "+user, name)
}

// CheckRotation returns an error if a host with a server takes a password from elsewhere than its file.
// A rotation would then change nothing, or lock out the sender.
//
// Rule: M-130.
func (f Files) CheckRotation(name string) error {
	sender, isInternal := senders[name]
	if isInternal && !f.names(sender.file, sender.setting, name) {
		return fmt.Errorf("%s has no line %q that names %s, so apply cannot rotate that password", sender.file, sender.setting, name)
	}
	if name != "hello.pass" && !f.SentinelChecks(name) && !f.ServerChecks(name) {
		return fmt.Errorf("no user of the servers or the Sentinels takes its password from %s, so apply cannot rotate it", name)
	}
	return nil
}
