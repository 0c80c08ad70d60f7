package bootstrap

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/ops/defaults"
	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/wire/syntax"
)

// This file derives the directory clients.
//
// Rule: M-67.

// The secrets of the local proxies, in the directory private.
const (
	ProxyPassword    = "local-proxy.pass"
	proxyCertificate = "local-proxy.crt"
	proxyKey         = "local-proxy.key"
)

// inheritedOptions are the embedded proxy's options that decide how commands behave. An application
// that moves to a local proxy depends on them too.
var inheritedOptions = []string{"client-buffer-limit", "cross-slot-mset", "hold", "idle-timeout", "lease", "max-clients"}

// password returns the one that clients send. They take a whole file as their password, so they cannot be given several.
func (d *deployment) password(file string) string {
	return hostplan.Passwords(d.private[file])[0].Reveal()
}

// clientDirectory returns the new content of clients. Files that an operator has added stay.
func (d *deployment) clientDirectory() directory {
	v := d.view()
	v.Password = url.User(d.password("app.pass")).String()
	files := directory{
		"app.pass": []byte(d.password("app.pass")), "viewer.pass": []byte(d.password("viewer.pass")),
		"url": render("url", v), "app-url": render("app-url", v),
		"profile": append(d.expand(render("client-profile", v), v.Host), d.namesLine(d.Hosts...)...), "prometheus.yml": render("prometheus", v),
	}
	if !d.NoTLS {
		files["ca.crt"] = d.private["ca.crt"]
	}
	if d.proxyObstacle() == "" {
		files[d.ProxyFile()] = append(render("proxy.conf", d.proxyView()), d.namesLine(d.Hosts...)...)
	}
	// The applications of an older directory may use HAProxy, and need this URL again after a rotation.
	if d.defaults(d.Hosts[0]).Edition("server.conf") < defaults.LocalProxies {
		v.Host, v.ProxyPort = "127.0.0.1", d.haproxyPort()
		files["local-url"] = render("url", v)
	}
	if d.Shards != nil {
		for _, host := range d.Hosts {
			v.Host, v.ProxyPort = host, d.seedPort(host)
			files["cluster-url"] = slices.Concat(files["cluster-url"], render("url", v), []byte("\n"))
		}
	}
	maps.Copy(files, d.dotNetFiles())
	conditional := []string{d.ProxyFile(), appDotNet, clusterDotNet} // an outdated one would have old hosts or passwords
	for name, content := range d.stored[clientsDir] {
		if files[name] == nil && !slices.Contains(conditional, name) {
			files[name] = content
		}
	}
	return files
}

// seedPort returns the port of the node that is the last to leave a host, because installed files outlive a change
// of the hosts. New hosts take the second copies first, and the lowest shards first.
func (d *deployment) seedPort(host string) int {
	shards := d.Shards.On(host)
	for _, shard := range slices.Backward(shards) {
		if d.Shards[shard][0] == host {
			return d.NodePort(shard)
		}
	}
	return d.NodePort(shards[len(shards)-1])
}

// proxyView is the data of the template proxy.conf.
type proxyView struct {
	Group
	Seeds, Options  []string
	Password        string
	CA, Certificate string // in base64
}

func (d *deployment) proxyView() proxyView {
	v := proxyView{Group: d.Group, Password: syntax.RedisWord(d.password(ProxyPassword)), CA: base64.StdEncoding.EncodeToString(d.private["ca.crt"])}
	if d.Shards == nil {
		v.Certificate = base64.StdEncoding.EncodeToString(d.proxyPair())
	}
	// Removed hosts are left out: the file outlives them, and their addresses may be reused.
	for _, host := range d.Hosts {
		port := d.SentinelPort
		if d.Shards != nil {
			port = d.seedPort(host)
		}
		v.Seeds = append(v.Seeds, joinPort(host, port))
	}
	files := d.suppliedFiles()
	v.Options = []string{"managed-by " + cmp.Or(files.Option("sentinel.conf", "#gosentinel managed-by app "), "apply")}
	// The proxy cannot read this from the nodes, because CONFIG GET would also show it their passwords.
	if timeout := lastValue(files["server.conf"], "cluster-node-timeout"); d.Shards != nil && timeout != "" {
		v.Options = append(v.Options, "cluster-node-timeout "+syntax.RedisWord(timeout))
	}
	for _, line := range hostplan.Directives(files["sentinel.conf"]) {
		words, _ := syntax.Words(strings.ToLower(strings.TrimPrefix(line, "#"))) // the host's check reports unbalanced quotes
		if len(words) == 5 && slices.Equal(words[:3], []string{"gosentinel", "proxy", "app"}) && slices.Contains(inheritedOptions, words[3]) {
			v.Options = append(v.Options, words[3]+" "+syntax.RedisWord(words[4]))
		}
	}
	return v
}

// suppliedFiles returns the shared files as a host with a server gets them.
func (d *deployment) suppliedFiles() hostplan.Files {
	files := hostplan.Files{}
	for name, text := range d.supply(d.Servers()[0]).Files {
		files[name] = []byte(text)
	}
	return files
}

// proxyPair returns the local proxies' certificate and key in PEM, or nil.
func (d *deployment) proxyPair() []byte {
	if d.private[proxyCertificate] == nil || d.private[proxyKey] == nil {
		return nil
	}
	return slices.Concat(d.private[proxyCertificate], []byte("\n"), d.private[proxyKey])
}

// proxyObstacle says why no local proxy could connect to the servers, or returns "".
func (d *deployment) proxyObstacle() string {
	setting := strings.ToLower(lastValue(d.suppliedFiles()["server.conf"], "tls-auth-clients"))
	switch {
	case d.NoTLS, setting == "no", setting == "optional":
		return ""
	case d.Shards != nil:
		return "the nodes require a client certificate, which would also open the cluster bus. Give every user a password, and set tls-auth-clients no in server.conf"
	case d.proxyPair() == nil:
		return "it needs a client certificate. Run apply in the directory that has private/ca.key, or supply private/" + proxyCertificate + " and private/" + proxyKey
	}
	return ""
}

// addProxySecrets gives the local proxies a password and, in a group, a certificate from the current CA. That
// certificate cannot identify a server. A cluster gets none, because its bus admits every certificate of the CA.
func (d *deployment) addProxySecrets(now time.Time) error {
	d.generatePassword(ProxyPassword)
	issuer, err := tls.X509KeyPair(d.private["ca.crt"], d.private["ca.key"])
	if d.NoTLS || d.Shards != nil || err != nil {
		return nil // the commands that need the CA's key report a damaged one
	}
	subject := pkix.Name{Organization: []string{d.Name}, CommonName: "local proxy"}
	current, err := tls.X509KeyPair(d.private[proxyCertificate], d.private[proxyKey])
	if err == nil {
		isOperators := current.Leaf.Subject.String() != subject.String()
		if isOperators || current.Leaf.CheckSignatureFrom(issuer.Leaf) == nil {
			return nil
		}
	}
	pair, err := sign(&x509.Certificate{
		Subject: subject, NotBefore: now.Add(-clockSkew), NotAfter: issuer.Leaf.NotAfter,
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}, &issuer)
	if err != nil {
		return err
	}
	d.private[proxyCertificate], d.private[proxyKey] = pair.certificate, pair.key
	return nil
}
