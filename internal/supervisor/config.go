package supervisor

import (
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"

	"gosentinel/conf"
	"gosentinel/internal/resp"
)

// proxyID is what a proxy of sentinel.conf may be called.
var proxyID = regexp.MustCompile(`^[a-zA-Z0-9_-]{1,32}$`)

// proxyReader reads the lines `#gosentinel proxy`.
type proxyReader struct {
	cfg     *conf.Config
	proxies []*proxy
	wrong   []*conf.FatalError
}

// New returns a Supervisor for the `#gosentinel proxy` lines of cfg. The error is a
// *conf.FatalError that lists every problem, one per line.
//
// Rule: P-1.
func New(cfg *conf.Config) (*Supervisor, error) {
	r := newProxyReader(cfg)
	for _, k := range r.proxies {
		if err := k.set.CheckFiles(); err != nil {
			r.complain(k.first, "proxy "+k.id+": "+err.Error())
		}
	}
	switch len(r.wrong) {
	case 0:
		return &Supervisor{proxies: r.proxies}, nil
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
	if bad := k.set.Set(words); bad != "" {
		return bad
	}
	option := strings.ToLower(words[0])
	if option == "listen" {
		k.listen = append(k.listen, words[1:]...)
	} else {
		k.lines = append(k.lines, words)
	}
	if !listens[option] {
		return ""
	}
	for _, addr := range words[1:] {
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

// listens are the options whose values are addresses that only one can have.
var listens = map[string]bool{"listen": true, "tls-listen": true, "read-only-listen": true, "control": true, "http": true}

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
	if len(k.set.Listen) == 0 {
		r.complain(k.first, "proxy "+k.id+" requires a 'listen' line")
	}
	for _, bad := range k.set.Contradictions() {
		r.complain(k.first, "proxy "+k.id+": "+bad)
	}
	own := [][]string{{"drain", strconv.FormatInt(proxyDrain.Milliseconds(), 10)}}
	if k.set.Sharded() {
		k.own = own
		return
	}
	if k.set.Master == "" {
		r.complain(k.first, "proxy "+k.id+" requires a 'master' line")
	}
	if len(k.set.Sentinels) == 0 {
		if set.Port == 0 || len(set.Bind) == 0 {
			r.complain(k.first, "proxy "+k.id+" requires a 'sentinel' line because this Sentinel has no plain TCP port")
			return
		}
		own = append(own, []string{"sentinel", ownAddress(set)})
	}
	k.own = own
	k.logIn(state)
}

// logIn has a proxy that has no login of its own use that which Sentinels have for each other (C-62). It reports
// whether that is another one than before. Any goroutine may call it.
//
// Rule: P-3.
func (k *proxy) logIn(state *conf.State) bool {
	if k.set.Sharded() || k.set.User != "" || k.set.Password != "" {
		return false
	}
	var login [2]string
	if login = [2]string{state.SentinelUser, state.SentinelPass.Reveal()}; login[1] == "" {
		login = [2]string{"", state.RequirePass.Reveal()}
	}
	before := k.login.Swap(&login)
	return before != nil && *before != login
}

// ownAddress is where this Sentinel answers its own host.
func ownAddress(set *conf.Settings) string {
	host := strings.TrimPrefix(set.Bind[0], "-")
	switch host {
	case "*", "0.0.0.0":
		host = "127.0.0.1"
	case "::*", "::":
		host = "::1"
	}
	return net.JoinHostPort(host, strconv.Itoa(set.Port))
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
	for _, words := range k.own {
		add(words...)
	}
	if login := k.login.Load(); login != nil && login[1] != "" {
		add("sentinel-pass", login[1])
		if login[0] != "" {
			add("sentinel-user", login[0])
		}
	}
	for _, words := range k.lines {
		add(words...)
	}
	for n := range k.listen {
		add("listen", "fd:"+strconv.Itoa(firstListenerFD+n))
	}
	return b
}
