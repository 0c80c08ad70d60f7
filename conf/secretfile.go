package conf

import (
	"cmp"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"gosentinel/internal/wire/syntax"
)

// Settings that name a password file. Each is a `#gosentinel` line.
const (
	RequirePassFile   = "requirepass-file"
	UserPassFile      = "user-pass-file" // takes a user name before the path
	SentinelPassFile  = "sentinel-pass-file"
	AuthPassFile      = "auth-pass-file" // takes a master or cluster name before the path
	HelloSecretFile   = "hello-secret-file"
	HelloPasswordFile = "sign-hellos-with" // the hello secrets are derived from its passwords
	KeyPassFile       = "tls-key-file-pass-file"
	ClientKeyPassFile = "tls-client-key-file-pass-file"
)

// secretFileSettings lists those settings.
var secretFileSettings = []string{RequirePassFile, UserPassFile, SentinelPassFile, AuthPassFile, HelloSecretFile, HelloPasswordFile, KeyPassFile, ClientKeyPassFile}

// maxFileSecrets is far more than a rotation needs. A longer file is probably the wrong one,
// and each of its lines would be accepted as a password.
const maxFileSecrets = 8

// ErrNoSecret is the error for a password file that is empty.
var ErrNoSecret = errors.New("the file contains no password")

// SecretFile is a setting whose passwords come from a file.
//
// Rule: C-160.
type SecretFile struct {
	Setting string   // such as AuthPassFile
	Name    string   // of the master, cluster or user; "" for the other settings
	Path    string   // absolute
	Values  []Secret // the first is sent or signs; all are accepted
}

// String returns the setting and its name, as the configuration spells them.
func (f SecretFile) String() string { return strings.TrimSpace(f.Setting + " " + f.Name) }

// Warning describes the first password that probably contains more than its author intended, or
// returns "". It names the setting and the file, and never the password.
//
// Rule: C-162.
func (f SecretFile) Warning() string {
	for i, value := range f.Values {
		flaw := value.Flaw()
		if flaw == "" {
			continue
		}
		which := "the password"
		if len(f.Values) > 1 {
			which = fmt.Sprintf("password %d", i+1)
		}
		return fmt.Sprintf("%s: %s in %s %s; edit the file if that is unintended", f, which, f.Path, flaw)
	}
	return ""
}

// Flaw describes a part of a password that was probably included by accident, as a phrase such as
// "ends with a space, which is part of the password". It returns "" if there is none.
//
// Rule: C-162.
func (s Secret) Flaw() string {
	const counts = ", which is part of the password"
	password := s.Reveal()
	first, _ := utf8.DecodeRuneInString(password)
	last, _ := utf8.DecodeLastRuneInString(password)
	isQuoted := len(password) > 1 && first == last && (first == '"' || first == '\'')
	switch {
	case last == ' ':
		return "ends with a space" + counts
	case first == ' ':
		return "begins with a space" + counts
	case strings.Contains(password, "\t"):
		return "contains a tab" + counts
	case strings.Contains(password, "\r"):
		return "contains a carriage return" + counts
	case strings.ContainsFunc(password, func(r rune) bool { return !unicode.IsPrint(r) }):
		return "contains an invisible character" + counts
	case isQuoted:
		return "is enclosed in quotes, which are part of the password"
	case strings.HasPrefix(password, "# "):
		return "looks like a comment, but is used as a password"
	}
	return ""
}

// ReviewSecretFile adds the warning about a password file that another package has read, if any.
func (r *Report) ReviewSecretFile(f SecretFile) {
	warning := f.Warning()
	if warning != "" {
		r.Problems = append(r.Problems, Problem{Severity: IsWarning, Code: codeSuspicious, Message: warning})
	}
}

// SecretFiles are all password files of a configuration. Their values are kept apart from
// the inline passwords, so that a rewrite cannot copy them.
type SecretFiles []SecretFile

// Find returns the file of a setting, or nil.
func (all SecretFiles) Find(setting, name string) *SecretFile {
	for i := range all {
		if all[i].Setting == setting && all[i].Name == name {
			return &all[i]
		}
	}
	return nil
}

// users returns the ACL users whose passwords come from a file.
func (all SecretFiles) users() (names []string) {
	for _, f := range all {
		if f.Setting == RequirePassFile || f.Setting == UserPassFile {
			names = append(names, cmp.Or(f.Name, "default"))
		}
	}
	return names
}

// first returns the password to send: that of the file if there is one, or else inline.
func (all SecretFiles) first(setting, name string, inline Secret) Secret {
	if f := all.Find(setting, name); f != nil && len(f.Values) > 0 {
		return f.Values[0]
	}
	return inline
}

// ParseSecrets returns the passwords in the text of a password file, one per line. Its errors
// never quote the text.
//
// Rule: C-160.
func ParseSecrets(setting string, text []byte) ([]Secret, error) {
	var values []Secret
	for _, line := range syntax.Lines(string(text)) {
		switch line = strings.TrimRight(line, "\r"); {
		case strings.TrimSpace(line) == "":
		case strings.IndexByte(line, 0) >= 0:
			return nil, errors.New("the file contains a NUL byte; save it as UTF-8 text")
		case len(values) == maxFileSecrets:
			return nil, fmt.Errorf("the file has more than %d lines; expected one password per line", maxFileSecrets)
		case setting == HelloSecretFile && setHelloSecret(&State{}, line) != "":
			return nil, errors.New(msgSecret)
		case setting == HelloPasswordFile:
			secret, err := deriveHelloSecret(line)
			if err != nil {
				return nil, err
			}
			values = append(values, secret)
		default:
			values = append(values, Secret{line})
		}
	}
	if len(values) == 0 {
		return nil, ErrNoSecret
	}
	return values, nil
}

// deriveHelloSecret is slow on purpose: a client that may subscribe can test guesses of the password
// against a signed hello. All releases must derive the same secret.
//
// Rule: G-102.
func deriveHelloSecret(password string) (Secret, error) {
	const salt, iterations = "gosentinel-hello-password-1", 200_000
	key, err := pbkdf2.Key(sha256.New, password, []byte(salt), iterations, sha256.Size)
	return Secret{hex.EncodeToString(key)}, err
}

// HelloFile returns the file that provides the hello secrets, or nil.
func (all SecretFiles) HelloFile() *SecretFile {
	return cmp.Or(all.Find(HelloSecretFile, ""), all.Find(HelloPasswordFile, ""))
}

// declare applies the words of a `#gosentinel` line, and reports whether they name a password
// file. The message is that of a rejected line. The last line for a password wins.
func (all *SecretFiles) declare(words []string) (message string, ok bool) {
	f, args := SecretFile{Setting: lower(words[0])}, words[1:]
	if f.Setting == "cluster-set" && len(args) >= 2 && lower(args[1]) == AuthPassFile {
		f.Setting, args = AuthPassFile, slices.Delete(slices.Clone(args), 1, 2)
	}
	if !slices.Contains(secretFileSettings, f.Setting) {
		return "", false
	}
	switch named := f.Setting == AuthPassFile || f.Setting == UserPassFile; {
	case named && len(args) == 2:
		f.Name, f.Path = args[0], args[1]
	case !named && len(args) == 1:
		f.Path = args[0]
	default:
		return msgArgCount, true
	}
	if f.Path == "" {
		return f.Setting + " needs the path of a file", true
	}
	if f.Setting == UserPassFile && f.Name == "default" {
		f.Setting, f.Name = RequirePassFile, ""
	}
	if earlier := all.Find(f.Setting, f.Name); earlier != nil {
		*earlier = f
	} else {
		*all = append(*all, f)
	}
	return "", true
}

// readSecretFiles fills in the values. It runs last, because relative paths start at the final `dir`.
//
// Rule: C-160.
func (l *loader) readSecretFiles(all SecretFiles) error {
	for i := range all {
		f := &all[i]
		l.begin(place{})
		if !strings.HasPrefix(f.Path, "/") {
			f.Path = strings.TrimSuffix(l.host.Getwd(), "/") + "/" + f.Path
		}
		text, err := l.host.ReadFile(f.Path)
		if err == nil {
			f.Values, err = ParseSecrets(f.Setting, text)
		}
		if err != nil {
			if err := l.fail(&FatalError{Message: fmt.Sprintf("Cannot load %s from %s: %v", f, f.Path, err)}); err != nil {
				return err
			}
		}
		warning := f.Warning()
		if warning != "" {
			l.warn(codeSuspicious, "WARNING: "+warning)
		}
		if l.hasInline(f) {
			l.warn(codeNoPassword, fmt.Sprintf("WARNING: '%s' overrides '%s'; remove the inline password", f, strings.TrimSuffix(f.Setting, "-file")))
		}
		if f.Setting == AuthPassFile && l.optionsOf(f.Name) == nil {
			l.warn(codeNoEffect, fmt.Sprintf("WARNING: '%s' has no effect until a master or cluster with that name is monitored", f))
		}
	}
	return nil
}

// optionsOf returns the options of a master or a cluster, or nil.
func (l *loader) optionsOf(name string) *Options {
	if m := l.masters[name]; m != nil {
		return &m.Master.Options
	}
	if c := l.clusters[name]; c != nil {
		return &c.Cluster.Options
	}
	return nil
}

// hasInline reports whether the password of f is also set directly.
func (l *loader) hasInline(f *SecretFile) bool {
	switch f.Setting {
	case RequirePassFile, KeyPassFile, ClientKeyPassFile:
		return l.vals[index[strings.TrimSuffix(f.Setting, "-file")]].text != ""
	case SentinelPassFile:
		return l.cfg.State.SentinelPass != Secret{}
	case HelloSecretFile:
		return len(l.cfg.State.HelloSecrets) > 0
	case AuthPassFile:
		o := l.optionsOf(f.Name)
		return o != nil && o.AuthPass != nil
	}
	return false
}

// With returns a copy in which f replaces the entry for the same password.
func (all SecretFiles) With(f SecretFile) SecretFiles {
	next := slices.Clone(all)
	if old := next.Find(f.Setting, f.Name); old != nil {
		*old = f
	}
	return next
}
