package bootstrap

import (
	"bytes"
	"embed"
	"errors"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"text/template"
	"time"

	"gosentinel/internal/base/invariant"
	"gosentinel/internal/ops/defaults"
	"gosentinel/internal/wire/syntax"
)

//go:embed templates
var templateFiles embed.FS

// view is the data of a template.
type view struct {
	Group
	Host     string // to which applications connect
	Config   string // the directories on the host
	State    string
	Data     string
	Root     string // the group's directory on this machine
	Source   string // where renewed certificates are
	Password string // of the application
	// FormerURLHost is the host that clients/url named until its removal, or "".
	FormerURLHost string
	Node          nodeView
	// ProxyObstacle says why the directory has no file for the local proxies, or is "".
	ProxyObstacle string
	HasDotNet     bool // the directory has connection strings for StackExchange.Redis
	HasHAProxy    bool // 0.8.0 has written clients/haproxy.cfg
}

func (d *deployment) view() view {
	return view{
		Group: d.Group, Host: d.urlHost(), FormerURLHost: d.formerURLHost, Root: d.root, Password: "PASSWORD",
		Config: path.Join(ConfigRoot, d.Name), State: path.Join(StateRoot, d.Name), Data: path.Join(DataRoot, d.Name),
	}
}

var templates = sync.OnceValue(func() *template.Template {
	functions := template.FuncMap{"address": joinPort, "local": localPath, "stamp": defaults.Stamp, "plus": func(a, b int) int { return a + b }}
	return template.Must(template.New("").Funcs(functions).ParseFS(templateFiles, "templates/*"))
})

func render(name string, v any) []byte {
	var text bytes.Buffer
	err := templates().ExecuteTemplate(&text, name, v)
	invariant.That(err == nil, "M-20", "template %s: %v", name, err)
	return text.Bytes()
}

// localPath quotes a path for the shell, and keeps it from being taken for an option.
func localPath(elements ...string) string {
	joined := filepath.Join(elements...)
	if strings.HasPrefix(joined, "-") {
		joined = "./" + joined
	}
	return syntax.ShellWord(joined)
}

var errNoCAKey = errors.New("private/ca.key is missing, so this directory cannot issue certificates; restore that file, or replace the CA with init --new-ca")

func (d *deployment) certificates(host string, now time.Time) (directory, error) {
	if d.private["ca.key"] == nil {
		return nil, errNoCAKey
	}
	ca := keyPair{d.private["ca.crt"], d.private["ca.key"]}
	pair, err := ca.issue(&d.Group, host, d.previousEndpoint, now)
	return directory{"ca.crt": ca.certificate, "tls.crt": pair.certificate, "tls.key": pair.key}, err
}

// expand replaces the placeholders of a shared file. A line is repeated for each value of a list.
//
// Rule: M-51.
func (d *deployment) expand(text []byte, host string) []byte {
	// Until a removed host has left, new hosts must find the group through it, and not form another.
	seeds := slices.Concat(d.removed, d.Hosts)
	servers := slices.Concat(without(d.removed, d.removedWitnesses), d.Servers())
	bind := host
	if isName(host) {
		bind = "* -::*" // on the host itself, its name often resolves to a loopback address
	}
	nodes := d.seedNodes()
	single := strings.NewReplacer("@HOST@", host, "@BIND@", bind, "@FIRST_HOST@", servers[0], "@QUORUM@", strconv.Itoa(d.Quorum),
		"@FIRST_NODE@", nodes[0], "@NODE_PROBES@", d.nodeProbes(host))
	expanded := []byte{}
	for line := range strings.Lines(single.Replace(string(text))) {
		line = strings.TrimSuffix(line, "\n") + "\n"
		values := seeds[:1]
		switch {
		case strings.Contains(line, "@EACH_REPLICA@"):
			values = servers[1:]
		case strings.Contains(line, "@EACH_SENTINEL@"):
			values = seeds
		case strings.Contains(line, "@EACH_NODE@"):
			values = nodes[1:]
		}
		for _, seed := range values {
			expanded = append(expanded, strings.NewReplacer("@EACH_REPLICA@", seed, "@EACH_NODE@", seed, "@EACH_SENTINEL@", joinPort(seed, d.SentinelPort)).Replace(line)...)
		}
	}
	return expanded
}

// ConnectionSteps tells the user how to connect applications to a new group.
func (d *Directory) ConnectionSteps() string { return d.instructions("connect") }

// HostChangeSteps tells the user what the application hosts need after hosts were added or removed.
func (d *Directory) HostChangeSteps() string { return d.instructions("hosts-changed") }

// EndpointChangeSteps is HostChangeSteps for a new endpoint, which is among the names that proxies verify.
func (d *Directory) EndpointChangeSteps() string { return d.instructions("endpoint-changed") }

func (d *deployment) instructions(name string) string {
	v := d.view()
	v.ProxyObstacle, v.HasHAProxy = d.proxyObstacle(), d.stored[clientsDir]["haproxy.cfg"] != nil
	v.HasDotNet = d.stored[clientsDir][appDotNet] != nil
	return string(render(name, v))
}
