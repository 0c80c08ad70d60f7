package conf

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Settings that name a password file. Each is a `#gosentinel` line.
const (
	RequirePassFile   = "requirepass-file"
	UserPassFile      = "user-pass-file" // takes a user name before the path
	SentinelPassFile  = "sentinel-pass-file"
	AuthPassFile      = "auth-pass-file" // takes a master or cluster name before the path
	HelloSecretFile   = "hello-secret-file"
	KeyPassFile       = "tls-key-file-pass-file"
	ClientKeyPassFile = "tls-client-key-file-pass-file"
)

// secretFileSettings lists those settings.
var secretFileSettings = []string{RequirePassFile, UserPassFile, SentinelPassFile, AuthPassFile, HelloSecretFile, KeyPassFile, ClientKeyPassFile}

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
	for line := range strings.SplitSeq(strings.TrimPrefix(string(text), "\uFEFF"), "\n") {
		switch line = strings.TrimRight(line, "\r"); {
		case strings.TrimSpace(line) == "":
		case strings.IndexByte(line, 0) >= 0:
			return nil, errors.New("the file contains a NUL byte; save it as UTF-8 text")
		case len(values) == maxFileSecrets:
			return nil, fmt.Errorf("the file has more than %d lines; expected one password per line", maxFileSecrets)
		case setting == HelloSecretFile && setHelloSecret(&State{}, line) != "":
			return nil, errors.New(msgSecret)
		default:
			values = append(values, Secret{line})
		}
	}
	if len(values) == 0 {
		return nil, ErrNoSecret
	}
	return values, nil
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
