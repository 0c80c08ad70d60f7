package bootstrap

import (
	"bytes"
	"cmp"
	"embed"
	"path"
	"path/filepath"
	"strings"
	"text/template"
	"time"

	"gosentinel/internal/invariant"
	"gosentinel/internal/syntax"
)

//go:embed templates
var templateFiles embed.FS

// view is the data of a template.
type view struct {
	Group
	Host     string
	Bind     string
	Config   string // the directories on the host
	State    string
	Data     string
	Root     string   // the group's directory on this machine
	Source   string   // where the directories of Targets are
	Targets  []string // the hosts that the instructions are for
	Password string   // of the application
}

func (d *deployment) view(host string) view {
	v := view{
		Group: d.Group, Host: host, Bind: host, Root: d.root, Password: string(d.private["app.pass"]),
		Config: path.Join(ConfigRoot, d.Name), State: path.Join(stateRoot, d.Name), Data: path.Join(dataRoot, d.Name),
	}
	if isName(host) {
		v.Bind = "* -::*" // on the host itself, its name often resolves to a loopback address
	}
	return v
}

func render(name string, v view) []byte {
	functions := template.FuncMap{"address": joinPort, "hostDir": hostDir, "local": localPath, "remote": remotePath, "plus": func(a, b int) int { return a + b }}
	all := template.Must(template.New("").Funcs(functions).ParseFS(templateFiles, "templates/*"))
	var text bytes.Buffer
	err := all.ExecuteTemplate(&text, name, v)
	invariant.That(err == nil, "M-20", "template %s: %v", name, err)
	return text.Bytes()
}

// localPath quotes a path for the shell, and keeps scp from taking it for an option or a host.
func localPath(elements ...string) string {
	joined := filepath.Join(elements...)
	isAmbiguous := strings.HasPrefix(joined, "-") || strings.Contains(joined, ":")
	if isAmbiguous && !filepath.IsAbs(joined) {
		joined = "./" + joined
	}
	return syntax.ShellWord(joined)
}

func remotePath(host, dir string) string {
	if strings.Contains(host, ":") {
		return syntax.ShellWord("root@[" + host + "]:" + dir)
	}
	return "root@" + host + ":" + dir
}

func (d *deployment) certificates(host string, now time.Time) (directory, error) {
	if d.NoTLS {
		return directory{}, nil
	}
	ca := keyPair{d.private["ca.crt"], d.private["ca.key"]}
	pair, err := ca.issue(&d.Group, host, now)
	return directory{"ca.crt": ca.certificate, "tls.crt": pair.certificate, "tls.key": pair.key}, err
}

func (d *deployment) hostDirectories(hosts []string, now time.Time) (map[string]directory, error) {
	all := map[string]directory{}
	for _, host := range hosts {
		files, err := d.certificates(host, now)
		if err != nil {
			return nil, err
		}
		for _, name := range passwordFiles {
			files[name] = d.private[name]
		}
		for _, name := range []string{"server.conf", "server.env", "backup.env", "supervisor.conf", "sentinel.conf", "profile"} {
			files[name] = render(name, d.view(host))
		}
		all[hostDir(host)] = files
	}
	return all, nil
}

func (d *deployment) clientDirectory() directory {
	v := d.view(cmp.Or(d.Endpoint, d.Hosts[0]))
	files := directory{
		"app.pass": d.private["app.pass"], "viewer.pass": d.private["viewer.pass"],
		"url": render("url", v), "profile": render("client-profile", v),
	}
	if !d.NoTLS {
		files["ca.crt"] = d.private["ca.crt"]
	}
	return files
}

func (d *deployment) instructions(name, source string, hosts []string) string {
	v := d.view(cmp.Or(d.Endpoint, d.Hosts[0]))
	v.Source, v.Targets, v.Password = source, hosts, "PASSWORD"
	return string(render(name, v))
}
