package launcher

import (
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"gosentinel/conf"
	"gosentinel/internal/proxy/proxyd"
	"gosentinel/internal/wire/resp"
)

// proxyID is what a proxy of sentinel.conf may be called.
var proxyID = regexp.MustCompile(`^[a-zA-Z0-9_-]{1,32}$`)

// proxyReader reads the lines `#gosentinel proxy`.
type proxyReader struct {
	cfg     *conf.Config
	proxies []*proxy
	wrong   []*conf.FatalError
}

// New returns a Launcher for the `#gosentinel proxy` lines of cfg. The error is a
// *conf.FatalError that lists every problem, one per line.
//
// Rule: P-1.
func New(cfg *conf.Config) (*Launcher, error) {
	r := newProxyReader(cfg)
	for _, k := range r.proxies {
		if err := k.checkFiles(); err != nil {
			r.complain(k.first, "proxy "+k.id+": "+err.Error())
		}
	}
	switch len(r.wrong) {
	case 0:
		return &Launcher{proxies: r.proxies, tls: cfg.Settings.TLS, state: cfg.State}, nil
	case 1:
		return nil, r.wrong[0]
	}
	var all []string
	for _, wrong := range r.wrong {
		all = append(all, wrong.Error())
	}
	return nil, &conf.FatalError{Message: strings.Join(all, "\n")}
}

// newProxyReader reads all lines.
func newProxyReader(cfg *conf.Config) *proxyReader {
	r := &proxyReader{cfg: cfg}
	for _, line := range cfg.Proxies {
		if bad := r.read(line); bad != "" {
			r.complain(line, bad)
		}
	}
	for _, k := range r.proxies {
		r.complete(k)
	}
	return r
}

func (r *proxyReader) complain(line conf.ProxyLine, bad string) {
	r.wrong = append(r.wrong, &conf.FatalError{Line: line.Line, Text: line.Text, Message: bad})
}

// read adds one line to its proxy; the text says what is wrong with it.
func (r *proxyReader) read(line conf.ProxyLine) string {
	if len(line.Words) < 3 {
		return "expected #gosentinel proxy <id> <option> <value>"
	}
	id, words := line.Words[0], line.Words[1:]
	if !proxyID.MatchString(id) {
		return "a proxy ID must be 1 to 32 letters, digits, hyphens or underscores"
	}
	k := r.keeper(id, line)
	option := strings.ToLower(words[0])
	if option == "cluster" && len(words) == 2 && r.namesCluster(words[1]) {
		if k.named && k.cluster != words[1] {
			return "proxy " + id + " already serves the cluster " + k.cluster
		}
		k.named, k.cluster = true, words[1]
		return ""
	}
	if bad := k.set.Set(words); bad != "" {
		return bad
	}
	if option == "listen" {
		k.listen = k.set.Listen
	} else {
		k.lines = append(k.lines, words)
	}
	if !listens(option) {
		return ""
	}
	for _, addr := range listenAddresses(words) {
		for _, o := range r.proxies {
			for _, taken := range o.doors {
				if sameAddress(addr, taken) {
					return "proxy " + o.id + " already listens on " + taken
				}
			}
		}
		k.doors = append(k.doors, addr)
	}
	return ""
}

// listenAddresses returns the canonical addresses of a valid line whose option listens.
func listenAddresses(words []string) []string {
	var set proxyd.Settings
	set.Set(words)
	var addrs []string
	for _, option := range proxyd.ListenOptions {
		addrs = append(addrs, option.Addresses(&set)...)
	}
	if set.HTTP != "" {
		addrs = append(addrs, set.HTTP)
	}
	if set.Control != "" {
		addrs = append(addrs, "unix:"+set.Control)
	}
	return addrs
}

// namesCluster reports whether the value of a `cluster` line is a cluster's name, not an address.
func (r *proxyReader) namesCluster(word string) bool {
	return slices.ContainsFunc(r.cfg.State.Clusters, func(c *conf.Cluster) bool { return c.Name == word }) || !strings.ContainsAny(word, ":,.")
}

// listens reports whether the values of an option are addresses that only one proxy can have.
func listens(option string) bool {
	return proxyd.IsListenOption(option) || option == "control" || option == "http"
}

func (r *proxyReader) keeper(id string, line conf.ProxyLine) *proxy {
	for _, k := range r.proxies {
		if k.id == id {
			return k
		}
	}
	k := &proxy{id: id, first: line, change: make(chan struct{}, 1)}
	r.proxies = append(r.proxies, k)
	return k
}

// complete adds what the lines of a proxy leave out, before them, as the last one wins.
//
// Rule: P-3.
func (r *proxyReader) complete(k *proxy) {
	set, state := &r.cfg.Settings, &r.cfg.State
	if len(k.set.Listen)+len(k.set.TLS.Listen) == 0 {
		r.complain(k.first, "proxy "+k.id+" requires a 'listen' or 'tls-listen' line")
	}
	if k.set.Master == "" && !k.sharded() {
		r.complain(k.first, "proxy "+k.id+" requires a 'master' line")
	}
	transport, problem := k.inheritTransport(set, state)
	if problem != "" {
		r.complain(k.first, "proxy "+k.id+" "+problem)
	}
	k.own = append([][]string{{"drain", strconv.FormatInt(proxyDrain.Milliseconds(), 10)}}, transport...)
	tls := k.effective().TLS
	k.own = append(k.own, k.inheritCertificates(&set.TLS, tls.Master || tls.Others)...)
	k.current = k.inheritCurrent(state, &set.TLS)
	k.passwordFiles = k.set.WatchPasswordFiles()
	k.passwords = k.passwordFiles.Passwords()
	effective := k.effective()
	if k.named {
		effective.Cluster = []string{k.cluster} // its nodes may not be known yet
	}
	for _, bad := range effective.Contradictions() {
		r.complain(k.first, "proxy "+k.id+": "+bad)
	}
}

// effective returns the settings that the child gets, with the listening addresses as written.
func (k *proxy) effective() proxyd.Settings {
	var set proxyd.Settings
	for _, words := range k.allLines() {
		set.Set(words) // each line has been checked, here or as a setting of the Sentinel
	}
	set.Listen = k.set.Listen
	return set
}

// checkFiles reports a certificate or key that the child could not use.
func (k *proxy) checkFiles() error {
	set := k.effective()
	return set.CheckFiles()
}

// allLines returns the inherited lines and then the proxy's own, because the last one wins. It
// replaces each password file by its last usable password, so that a child can restart while
// the file is unusable.
func (k *proxy) allLines() [][]string {
	k.mu.Lock()
	defer k.mu.Unlock()
	all := slices.Concat(k.own, k.current)
	for _, words := range k.lines {
		option, isFile := strings.CutSuffix(strings.ToLower(words[0]), "-pass-file")
		if !isFile {
			all = append(all, words)
		} else if password := k.passwords[option+"-pass"]; password != "" {
			all = append(all, []string{option + "-pass", password})
		}
	}
	return all
}

// ownAddress is where this Sentinel answers its own host.
func ownAddress(set *conf.Settings, port int) string {
	host := strings.TrimPrefix(set.Bind[0], "-")
	switch host {
	case "*", "0.0.0.0":
		host = "127.0.0.1"
	case "::*", "::":
		host = "::1"
	}
	return net.JoinHostPort(host, strconv.Itoa(port))
}

// sameAddress tells whether only one can listen at these addresses.
func sameAddress(a, b string) bool {
	hostA, portA, errA := net.SplitHostPort(a)
	hostB, portB, errB := net.SplitHostPort(b)
	return a == b || errA == nil && errB == nil && portA == portB && (hostA == hostB || isAnyHost(hostA) || isAnyHost(hostB))
}

// isAnyHost tells whether a listener of the standard library takes this for all addresses.
func isAnyHost(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "" || err == nil && ip.IsUnspecified()
}

// text is what the child reads: the lines of a file of settings. It listens on descriptors,
// from firstListenerFD on.
func (k *proxy) text() []byte {
	var b []byte
	add := func(words ...string) {
		for _, w := range words {
			b = append(resp.AppendQuoted(b, w), ' ')
		}
		b = append(b, '\n')
	}
	for _, words := range k.allLines() {
		add(words...)
	}
	for n := range k.listen {
		add("listen", "fd:"+strconv.Itoa(firstListenerFD+n))
	}
	return b
}
