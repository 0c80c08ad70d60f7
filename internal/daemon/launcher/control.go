package launcher

import (
	"errors"
	"net"
	"os"
	"strconv"
	"strings"

	"gosentinel/internal/proxy/proxyd"
	"gosentinel/internal/sys/platform"
	"gosentinel/internal/wire/resp"
)

var (
	errProxyGone = errors.New("the proxy process is starting")
	errProxyMute = errors.New("the proxy process is not responding")
)

// pair is a connection between us and a child: it is asked there, and ends when we do.
func pair() (ours *net.UnixConn, theirs *os.File, err error) {
	fds, err := platform.Socketpair()
	if err != nil {
		return nil, nil, err
	}
	theirs = os.NewFile(uintptr(fds[1]), "parent")
	if ours, err = unixConn(os.NewFile(uintptr(fds[0]), "child")); err != nil {
		theirs.Close()
	}
	return ours, theirs, err
}

// unixConn takes over a socket of the system's own.
func unixConn(f *os.File) (*net.UnixConn, error) {
	defer f.Close()
	conn, err := net.FileConn(f)
	if err != nil {
		return nil, err
	}
	return conn.(*net.UnixConn), nil
}

// ask has the child answer some words of its control socket. Any goroutine may call it.
func (k *proxy) ask(words ...string) (resp.Value, error) {
	child := k.child.Load()
	if child == nil {
		return resp.Value{}, errProxyGone
	}
	v, err := proxyd.Ask(child, words...)
	if err != nil {
		err = errProxyMute
	}
	return v, err
}

// status is what SENTINEL PROXY shows of an address: names and values in turn.
func (k *proxy) status() []resp.Value {
	name := k.set.Leads()
	if k.named {
		name = k.clusterName()
	}
	fields := []resp.Value{resp.Str("id"), resp.Str(k.id), resp.Str("listen"), resp.Str(strings.Join(k.listen, " ")), resp.Str("name"), resp.Str(name)}
	for _, field := range [][2]string{
		{"tls-listen", strings.Join(k.set.TLS.Listen, " ")}, {"read-only-listen", strings.Join(k.set.ReadOnly, " ")},
		{"tls-read-only-listen", strings.Join(k.set.TLS.ReadOnly, " ")}, {"cluster", k.clusterName()},
	} {
		if field[1] != "" {
			fields = append(fields, resp.Str(field[0]), resp.Str(field[1]))
		}
	}
	if mute := k.mute.Load(); mute != nil && mute == k.child.Load() { // waiting for it could make the scrape of a working Sentinel time out
		return append(fields, resp.Str("state"), resp.Str(errProxyMute.Error()))
	}
	v, err := k.ask("STATUS")
	if err != nil {
		return append(fields, resp.Str("state"), resp.Str(err.Error()))
	}
	return append(fields, v.Elems...)
}

// Command replies to SENTINEL PROXY. args is the whole command.
//
// Rule: P-110, K-2.24.
func (s *Launcher) Command(args [][]byte) resp.Value {
	if len(args) == 2 {
		all := make([]resp.Value, len(s.proxies))
		for i, k := range s.proxies {
			all[i] = resp.Pairs(k.status()...)
		}
		return resp.List(all...)
	}
	for _, k := range s.proxies {
		if k.id != string(args[2]) {
			continue
		}
		if len(args) == 3 {
			return resp.Pairs(k.status()...)
		}
		var words []string
		for _, a := range args[3:] {
			words = append(words, string(a))
		}
		if name := strings.ToUpper(words[0]); name != "HOLD" && name != "RESUME" {
			return resp.Err("ERR Unknown SENTINEL PROXY action. Use HOLD <milliseconds> or RESUME")
		}
		v, err := k.ask(words...)
		if err != nil {
			return resp.Err("ERR " + err.Error())
		}
		return v
	}
	return resp.Err("ERR No such proxy")
}

// Status returns the status fields of each proxy, for the metrics and the HTTP API.
func (s *Launcher) Status() []map[string]any {
	all := make([]map[string]any, 0, len(s.proxies))
	for _, k := range s.proxies {
		fields, facts := k.status(), map[string]any{}
		for i := 0; i+1 < len(fields); i += 2 {
			name, value := strings.ReplaceAll(fields[i].Str, "-", "_"), fields[i+1].Str
			facts[name] = value
			if n, err := strconv.ParseInt(value, 10, 64); err == nil && name != "id" && name != "name" && name != "cluster" {
				facts[name] = n
			}
		}
		all = append(all, facts)
	}
	return all
}
