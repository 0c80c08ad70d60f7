package serverd

import (
	"context"
	"fmt"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/survey"
	"gosentinel/internal/sys/secretfile"
	"gosentinel/internal/wire/acl"
	"gosentinel/internal/wire/syntax"
)

// PasswordFile gives the server the passwords of an ACL user or, without a User, its masterauth.
type PasswordFile struct{ User, Path string }

// loadPasswords adds the passwords to the server's configuration. ACL users get only hashes.
//
// Rule: M-10.
func (s *supervisor) loadPasswords() error {
	for _, f := range s.Passwords {
		file := conf.SecretFile{Setting: conf.UserPassFile, Name: f.User, Path: f.Path}
		if f.User == "" {
			file.Setting = "masterauth-file"
		}
		var err error
		file.Values, err = secretfile.Read(file.Setting, f.Path)
		if err != nil {
			return fmt.Errorf("cannot read a password file: %w", err)
		}
		s.watchers = append(s.watchers, secretfile.Watch(file))
	}
	return s.addPasswords(s.config)
}

func (s *supervisor) addPasswords(config *serverConfig) error {
	for _, w := range s.watchers {
		if w.File.Name == "" {
			config.lines = append(config.lines, "masterauth "+syntax.RedisWord(w.File.Values[0].Reveal()))
			continue
		}
		err := config.addRules(w.File.Name, passwordRules(w.File.Values))
		if err != nil {
			return err
		}
	}
	return nil
}

func passwordRules(passwords []conf.Secret) []string {
	rules := []string{"resetpass"}
	for _, password := range passwords {
		rules = append(rules, acl.HashRule(password.Reveal()))
	}
	return rules
}

func reloadCommand(file conf.SecretFile) []string {
	if file.Name == "" {
		return []string{"CONFIG", "SET", "masterauth", file.Values[0].Reveal()}
	}
	return append([]string{"ACL", "SETUSER", file.Name}, passwordRules(file.Values)...)
}

// reload is a change that the server has not accepted yet.
type reload struct {
	command  []string
	failure  string // the last error that was logged
	rejected bool   // the server was available, and refused the change
}

// followSecrets passes changed passwords and certificates to the running server.
//
// Rule: M-13.
func (s *supervisor) followSecrets(ctx context.Context) {
	pending := s.reloader.pending
	for _, w := range s.watchers {
		changed, err := w.Poll()
		if err != nil {
			s.Log.Warn("cannot reload a password file; keeping the previous passwords", "error", err)
		}
		if changed {
			pending[w.File.String()] = &reload{command: reloadCommand(w.File)}
		}
		warning := w.NewWarning()
		if warning != "" {
			s.Log.Warn(warning)
		}
	}
	renewed := s.reloader.certificates.Changed()
	if renewed {
		// Setting one TLS file makes the server read all of them again.
		pending["TLS certificates"] = &reload{command: []string{"CONFIG", "SET", "tls-cert-file", s.config.value("tls-cert-file")}}
	}
	s.applyReloads(ctx, pending)
}

func (s *supervisor) applyReloads(ctx context.Context, pending map[string]*reload) {
	for subject, r := range pending {
		_, err := s.command(ctx, r.command...)
		r.rejected = survey.Code(err) == "ERR"
		switch {
		case err == nil:
			s.Log.Info("reloaded " + subject)
			delete(pending, subject)
		case err.Error() != r.failure:
			r.failure = err.Error()
			s.Log.Warn("cannot reload "+subject+"; retrying every second", "error", withoutArguments(err))
		}
	}
}

// pause waits for d, and reports whether ctx is still active.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
