package proxyd

import (
	"errors"
	"log/slog"
	"maps"
	"slices"

	"gosentinel/conf"
	"gosentinel/internal/sys/filewatch"
	"gosentinel/internal/sys/secretfile"
)

// passwordFields are the options that have a counterpart `<option>-file`.
var passwordFields = map[string]func(*Settings) *string{
	"sentinel-pass":            func(s *Settings) *string { return &s.Password },
	"master-pass":              func(s *Settings) *string { return &s.ClusterPassword },
	"cluster-pass":             func(s *Settings) *string { return &s.ClusterPassword },
	"tls-key-file-pass":        func(s *Settings) *string { return &s.TLS.Server.Password },
	"tls-client-key-file-pass": func(s *Settings) *string { return &s.TLS.Client.Password },
}

// readPasswordFile applies `<option>-file` and returns what is wrong, or "". An empty file
// means no password, so that one configuration can serve deployments with and without one.
//
// Rule: P-8.
func (s *Settings) readPasswordFile(option, path string) string {
	values, err := secretfile.Read(option+"-file", path)
	if isLate(err) {
		s.latePasswordFile = err
	}
	if err != nil && !errors.Is(err, conf.ErrNoSecret) {
		return err.Error()
	}
	if s.passwordFiles == nil {
		s.passwordFiles = map[string]conf.SecretFile{}
	}
	s.passwordFiles[option] = conf.SecretFile{Setting: option + "-file", Path: path, Values: values}
	*passwordFields[option](s) = firstPassword(values)
	return ""
}

// passwordFile is the setter of `<option>-file`.
func passwordFile(option string) func(*Settings, []string) string {
	return func(s *Settings, w []string) string { return s.readPasswordFile(option, w[0]) }
}

func firstPassword(values []conf.Secret) string {
	if len(values) == 0 {
		return ""
	}
	return values[0].Reveal()
}

// SecretFiles returns the password files that were read, ordered by option.
func (s *Settings) SecretFiles() (files conf.SecretFiles) {
	for _, option := range slices.Sorted(maps.Keys(s.passwordFiles)) {
		files = append(files, s.passwordFiles[option])
	}
	return files
}

// PasswordFiles follows the password files of a proxy. It is not safe for concurrent use.
type PasswordFiles map[string]*secretfile.Watcher // by the option that takes the password inline

// WatchPasswordFiles starts to follow the files that no later inline password has overridden.
func (s *Settings) WatchPasswordFiles() PasswordFiles {
	files := PasswordFiles{}
	for option, f := range s.passwordFiles { // any order: into a map
		if *passwordFields[option](s) == firstPassword(f.Values) {
			files[option] = secretfile.Watch(f)
		}
	}
	return files
}

// Poll reads the files that have changed and reports whether one was reloaded. It logs the
// outcome after prefix. Call it every filewatch.Interval.
//
// Rule: P-8, C-162.
func (files PasswordFiles) Poll(log *slog.Logger, prefix string) (changed bool) {
	for _, option := range slices.Sorted(maps.Keys(files)) {
		w := files[option]
		reloaded, err := w.Poll()
		switch {
		case err != nil && len(w.File.Values) == 0:
			log.Warn(prefix + "cannot load " + w.File.Setting + "; continuing without a password: " + err.Error())
		case err != nil:
			log.Warn(prefix + "cannot reload " + w.File.Setting + "; keeping the previous password: " + err.Error())
		case reloaded:
			log.Info(prefix + "reloaded " + w.File.Setting + " from " + w.File.Path)
			changed = true
		}
		warning := w.NewWarning()
		if warning != "" {
			log.Warn(prefix + warning)
		}
	}
	return changed
}

// Passwords returns the last usable password of each file, by the option that takes it inline.
func (files PasswordFiles) Passwords() map[string]string {
	passwords := map[string]string{}
	for option, w := range files { // any order: into a map
		passwords[option] = firstPassword(w.File.Values)
	}
	return passwords
}

// apply puts the last usable passwords into set.
func (files PasswordFiles) apply(set *Settings) {
	set.passwordFiles = map[string]conf.SecretFile{}
	for option, w := range files { // any order: into a map
		set.passwordFiles[option] = w.File
		*passwordFields[option](set) = firstPassword(w.File.Values)
	}
}

// Files returns the paths of the certificates and keys.
func (t *TLS) Files() []string {
	return []string{t.Server.CertFile, t.Server.KeyFile, t.Alternative.CertFile, t.Alternative.KeyFile, t.Client.CertFile, t.Client.KeyFile, t.CAFile, t.CADir}
}

// watchedFiles are the files that a standalone proxy reloads automatically. A key and its
// passphrase change together, so they include the certificates.
type watchedFiles struct {
	passwords    PasswordFiles
	certificates filewatch.Watcher
}

// follow switches to the files of next. A password whose file is empty keeps its previous value.
func (w *watchedFiles) follow(next *Settings) {
	passwords := next.WatchPasswordFiles()
	for option, now := range passwords { // any order: each for itself
		if before := w.passwords[option]; before != nil && len(now.File.Values) == 0 {
			now.File.Values = before.File.Values
		}
	}
	passwords.apply(next)
	w.passwords, w.certificates = passwords, filewatch.New(next.TLS.Files()...)
}

// poll returns current with the newest passwords, and whether any file has changed.
func (w *watchedFiles) poll(current Settings, log *slog.Logger) (next Settings, changed bool) {
	changed = w.passwords.Poll(log, "")
	if changed = w.certificates.Changed() || changed; changed {
		w.passwords.apply(&current)
	}
	return current, changed
}
