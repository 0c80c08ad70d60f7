package daemon

import (
	"io/fs"
	"path/filepath"
	"strings"

	"gosentinel/conf"
	"gosentinel/internal/sys/secretfile"
)

// The permissions that startup can need, as bits of one digit of a file mode.
const (
	NeedRead    fs.FileMode = 4
	NeedWrite   fs.FileMode = 2
	NeedExecute fs.FileMode = 1
)

// FileUse is a file or directory that startup needs.
type FileUse struct {
	Path   string
	Access fs.FileMode // NeedWrite alone also means that a missing file is created
}

// use notes that startup needs a path of the configuration, unless that is "".
func (h *lookHost) use(name string, access fs.FileMode) {
	if name != "" {
		h.uses = append(h.uses, FileUse{h.path(name), access})
	}
}

// useGlob notes the directory that must be listed to expand a pattern.
func (h *lookHost) useGlob(pattern string) {
	wildcard := strings.IndexAny(pattern, "*?[")
	if wildcard >= 0 {
		h.use(filepath.Dir(pattern[:wildcard+1]), NeedRead|NeedExecute)
	}
}

// useSettings notes the files that startup opens after it has loaded the configuration.
func (h *lookHost) useSettings(cfg *conf.Config) {
	set := &cfg.Settings
	h.use(set.ACLFile, NeedRead)
	if set.UnixSocket != "" {
		h.use(filepath.Dir(set.UnixSocket), NeedWrite|NeedExecute)
	}
	tls := &set.TLS
	if tls.Port != 0 || tls.Replication || tls.Cluster {
		for _, path := range []string{tls.CertFile, tls.KeyFile, tls.AltCertFile, tls.AltKeyFile, tls.ClientCertFile, tls.ClientKeyFile, tls.CACertFile, tls.CACertDir} {
			h.use(path, NeedRead)
		}
	}
	for _, line := range cfg.Proxies {
		if hasPath(line) {
			h.use(line.Words[2], NeedRead)
		}
	}
}

// reviewProxyPasswords adds the warnings about the password files of embedded proxies.
//
// Rule: C-162.
func reviewProxyPasswords(r *conf.Report, host *lookHost) {
	for _, line := range r.Config.Proxies {
		namesPasswordFile := hasPath(line) && strings.HasSuffix(strings.ToLower(line.Words[1]), "-pass-file")
		if !namesPasswordFile {
			continue
		}
		file := conf.SecretFile{Setting: "proxy " + line.Words[0] + " " + line.Words[1], Path: host.path(line.Words[2])}
		file.Values, _ = secretfile.Read(file.Setting, file.Path) // launcher.Check reports the error
		r.ReviewSecretFile(file)
	}
}
