package daemon

import (
	"log/slog"
	"slices"
	"sync"

	"gosentinel/conf"
	"gosentinel/internal/survey"
	"gosentinel/internal/sys/filewatch"
	"gosentinel/internal/sys/secretfile"
	"gosentinel/internal/wire/acl"
	"gosentinel/sentinel"
)

// fileUser returns the ACL user whose passwords f provides, and those passwords.
func fileUser(f conf.SecretFile) (user string, passwords []string) {
	switch f.Setting {
	case conf.RequirePassFile:
		user = acl.DefaultUser
	case conf.UserPassFile:
		user = f.Name
	default:
		return "", nil
	}
	for _, value := range f.Values {
		passwords = append(passwords, value.Reveal())
	}
	return user, passwords
}

func unknownFileUser(f conf.SecretFile) string {
	return "'" + f.String() + "' has no effect until an ACL user with that name exists"
}

// applyPasswordFiles gives the users the passwords of their files.
//
// Rule: C-160.
func applyPasswordFiles(users *acl.Users, files conf.SecretFiles, log *slog.Logger) {
	for _, f := range files {
		name, passwords := fileUser(f)
		if name == "" {
			continue
		}
		if u := users.User(name); u == nil {
			log.Warn("WARNING: " + unknownFileUser(f))
		} else if len(u.Info().Passwords) > 0 {
			log.Warn("WARNING: '" + f.String() + "' replaces the other passwords of the ACL user '" + name + "'")
		}
		users.SetFilePasswords(name, passwords)
	}
}

// watchSecrets reloads the password files until the process ends.
//
// Rule: C-160.
func (p *service) watchSecrets() {
	if len(p.conf.State.SecretFiles) == 0 && p.conf.State.StateFile == "" {
		return // no reload can add a file
	}
	for wait(p.ctx, filewatch.Interval) {
		p.pollSecrets()
	}
}

func (p *service) pollSecrets() {
	p.secretsMu.Lock()
	defer p.secretsMu.Unlock()
	for _, w := range p.secrets {
		reloaded, err := w.Poll()
		if err != nil {
			p.log.Warn("Cannot reload " + w.File.String() + "; keeping the previous password: " + err.Error())
		}
		if !reloaded {
			continue
		}
		var files conf.SecretFiles
		for _, each := range p.secrets {
			files = append(files, each.File)
		}
		p.applySecret(w.File, files)
		p.log.Info("Reloaded " + w.File.String() + " from " + w.File.Path)
		warning := w.File.Warning()
		if warning != "" {
			p.log.Warn("WARNING: " + warning)
		}
	}
}

// watchUserFiles follows the users' password files of a reloaded configuration. The caller holds secretsMu.
func (p *service) watchUserFiles(files conf.SecretFiles) {
	p.secrets = slices.DeleteFunc(p.secrets, func(w *secretfile.Watcher) bool { return w.File.Setting == conf.UserPassFile })
	for _, f := range files {
		if f.Setting == conf.UserPassFile {
			p.secrets = append(p.secrets, secretfile.Watch(f))
		}
	}
}

// applySecret passes a reloaded file, which is one of all, to everything that uses passwords.
func (p *service) applySecret(f conf.SecretFile, all conf.SecretFiles) {
	if user, passwords := fileUser(f); user != "" {
		p.server.SetFilePasswords(user, passwords)
	}
	if p.tls != nil && (f.Setting == conf.KeyPassFile || f.Setting == conf.ClientKeyPassFile) {
		p.tls.passphrases.Store(&all)
		p.tls.reload(p.log)
	}
	p.node.inbox.put(item{input: sentinel.SecretReloaded{File: f}})
	p.proxies.UpdateSecrets(all)
}

// peerAsker queries other Sentinels with the current peer credentials. It is safe for concurrent use.
type peerAsker struct {
	options survey.Options // without credentials

	mu    sync.Mutex
	login conf.Login
	asker *survey.Asker
}

// as returns the Asker for a login, and closes that of the previous login.
func (a *peerAsker) as(login conf.Login) *survey.Asker {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.asker == nil || login != a.login {
		if a.asker != nil {
			a.asker.Close()
		}
		options := a.options
		options.User, options.Password = login.User, login.Password.Reveal()
		a.login, a.asker = login, survey.New(options)
	}
	return a.asker
}
