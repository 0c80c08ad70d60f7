package daemon

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/daemon/history"
	"gosentinel/internal/daemon/listener"
	"gosentinel/internal/daemon/metrics"
	"gosentinel/internal/daemon/page"
	"gosentinel/internal/daemon/web"
	"gosentinel/internal/survey"
	"gosentinel/internal/sys/strerror"
	"gosentinel/sentinel"
	"gosentinel/sentinel/status"
)

const (
	// httpAbove is how far the usual port for HTTP is above that of the Sentinel.
	httpAbove = 10000
	// doorAgain is how soon a door is tried again that could not be opened.
	doorAgain = 10 * time.Second
)

// httpDoors are where HTTP is served.
//
// Rule: O-13.
type httpDoors struct {
	server *web.Server
	log    logger
	doors  []conf.Door
	port   int // the usual one
	tls    *tls.Config
	ended  chan struct{}
}

type logger interface {
	Info(msg string, args ...any)
	Warn(msg string, args ...any)
}

// access has the listener judge who may read what.
type access struct{ server *listener.Server }

// Permit implements web.Access.
func (a access) Permit(r *http.Request, commands ...[]string) error {
	return webError(a.server.Permit(callerOf(r), commands...))
}

// Admit implements web.Access.
func (a access) Admit(r *http.Request, revoke func(), commands ...[]string) (release func(), err error) {
	release, err = a.server.Admit(callerOf(r), revoke, commands...)
	return release, webError(err)
}

func callerOf(r *http.Request) listener.Caller {
	who := listener.Caller{From: r.RemoteAddr}
	if local, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr); ok {
		who.To = local.String()
	}
	who.User, who.Password, who.Named = r.BasicAuth()
	if host, _, err := net.SplitHostPort(r.RemoteAddr); err == nil {
		ip := net.ParseIP(host)
		who.Local = ip != nil && ip.IsLoopback()
	}
	return who
}

func webError(err error) error {
	if errors.Is(err, listener.ErrNoAuth) {
		return web.ErrNoAuth
	}
	return err
}

// makeWeb makes what is served over HTTP, if that is wanted; nothing of it exists
// otherwise.
func (s *startup) makeWeb(p *service, core *sentinel.Core) {
	set := &s.conf.State
	if len(set.HTTP) == 0 {
		return
	}
	looks := newLookout(p.node, core)
	host, _ := os.Hostname() // "" matches no host
	options := web.Options{
		Core: looks, Access: access{p.server}, History: p.history, Age: p.server.Age, Started: p.started.Load, Page: page.Handler(), Served: p.node.metrics.Served,
		Version: Version, Address: p.ownAddress(), Hosts: []string{host, set.AnnounceIP}, Open: p.server.Open(), Pprof: set.HTTPPprof, Log: s.log,
	}
	level := set.HTTPMetrics
	if level == "" {
		level = "masters"
	}
	var server *web.Server
	options.Metrics = metrics.NewExporter(p.node.metrics, metrics.Source{
		Masters:  func() ([]status.Overview, error) { return server.Masters() },
		Details:  func() ([]status.Detail, error) { return server.Details() },
		Vitals:   func() (status.Vitals, error) { return server.Vitals() },
		Clusters: func() ([]status.ClusterOverview, error) { return server.Clusters(context.Background()) },
		Info:     p.server.Info,
		Failing:  p.history.Failing, Expiry: s.tls.expiry, Proxies: p.proxies.Status,
		Version: Version, Revision: Revision, Redis: conf.RedisVersion,
	}, level).Handler()
	options.Proxies = p.proxies.Status
	options.Listener = commandListener(s.conf)
	options.Survey = s.viewsOf(p, looks)
	options.Peers = &reportPeers{looks: looks, askers: peerAsker{options: survey.Options{TLS: s.tls.following()}}}
	options.Resolve = func(ctx context.Context, host string) ([]netip.Addr, error) {
		return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	}
	secure := set.HTTPTLS == "yes" || set.HTTPTLS == "" && set.TLSPort != 0
	options.RequireCertificate = secure && s.tls != nil && s.tls.current.Load().server.ClientAuth == tls.RequireAndVerifyClientCert
	server = web.New(options)
	d := &httpDoors{server: server, log: s.log, doors: set.HTTP, port: s.shownPort() + httpAbove, ended: make(chan struct{})}
	if secure {
		if s.tls == nil {
			s.log.Warn("HTTP is disabled: http-tls requires tls-port, tls-cert-file and tls-key-file")
			return
		}
		d.tls = web.TLS(s.tls.forClients())
	}
	p.doors = d
}

// surveyTime is how long the other Sentinels have to say what they see.
const surveyTime = 2 * time.Second

// viewsOf asks all Sentinels of a master what they see, with the user and password
// that they are asked with anyway.
//
// Rule: O-12, O-18.
func (s *startup) viewsOf(p *service, looks *lookout) func(ctx context.Context, master string) (any, error) {
	peers := &peerAsker{options: survey.Options{TLS: s.tls.following()}}
	return func(ctx context.Context, master string) (any, error) {
		var d status.Detail
		var login conf.Login
		if err := looks.Look(ctx, func(c *sentinel.Core) { d, _ = c.Detail(master); login = c.PeerLogin() }); err != nil || d.Name == "" {
			return nil, err
		}
		addresses := []string{p.ownAddress()}
		for _, peer := range d.SentinelList {
			addresses = append(addresses, peer.Address)
		}
		ctx, stop := context.WithTimeout(ctx, surveyTime)
		defer stop()
		return peers.as(login).Views(ctx, master, addresses), nil
	}
}

// commandListener prefers the port without TLS, as --config does, and an address that other hosts can reach.
func commandListener(cfg *conf.Config) web.Listener {
	set := &cfg.Settings
	l := web.Listener{Port: set.Port}
	switch {
	case set.Port == 0 && set.TLS.Port == 0:
		return web.Listener{Host: set.UnixSocket}
	case set.Port == 0:
		l.Port, l.TLSConfig, l.AnnouncedPort = set.TLS.Port, cfg.File, cfg.State.AnnouncePort
	case !set.TLS.Replication: // otherwise the announced port is the one with TLS
		l.AnnouncedPort = cfg.State.AnnouncePort
	}
	for _, bound := range set.Bind {
		host := strings.TrimPrefix(bound, "-")
		ip := net.ParseIP(host)
		if host == "*" || host == "::*" || ip.IsUnspecified() {
			l.Host = ""
			return l
		}
		if l.Host == "" || net.ParseIP(l.Host).IsLoopback() && !ip.IsLoopback() {
			l.Host = host
		}
	}
	return l
}

// ownAddress is where we can be asked from here.
func (p *service) ownAddress() string {
	for _, e := range p.endpoints {
		for _, ln := range e.sockets {
			if at, ok := ln.Addr().(*net.TCPAddr); ok {
				if at.IP.IsUnspecified() {
					return net.JoinHostPort("127.0.0.1", strconv.Itoa(at.Port))
				}
				return at.String()
			}
		}
	}
	return p.set.UnixSocket
}

// open opens all doors, and goes on trying where that fails: it keeps no Sentinel
// from its work.
func (d *httpDoors) open() {
	for _, door := range d.doors {
		hosts := []string{door.Host}
		switch door.Host {
		case "":
			hosts = []string{"127.0.0.1", "::1"}
		case "*":
			hosts = []string{""}
		}
		port := door.Port
		if port == 0 {
			port = d.port
		}
		for i, host := range hosts {
			go d.keep(net.JoinHostPort(host, strconv.Itoa(port)), door.Optional || i > 0)
		}
	}
}

// keep serves at one address until the end.
func (d *httpDoors) keep(address string, optional bool) {
	scheme, told := "http", false
	if d.tls != nil {
		scheme = "https"
	}
	for {
		ln, err := net.Listen("tcp", address)
		if err == nil {
			d.log.Info("HTTP listening on " + scheme + "://" + ln.Addr().String())
			if d.tls != nil {
				ln = tls.NewListener(ln, d.tls)
			}
			if err = d.server.Serve(ln); err == nil {
				return
			}
		}
		if optional {
			return
		}
		if !told {
			told = true
			d.log.Warn(fmt.Sprintf("Cannot listen for HTTP on %s; retrying: %s", address, strerror.Text(err)))
		}
		select {
		case <-time.After(doorAgain):
		case <-d.ended:
			return
		}
	}
}

func (d *httpDoors) close() {
	if d != nil {
		close(d.ended)
		d.server.Close()
	}
}

// openHistory begins to keep reports on disk, beside the file that is rewritten.
//
// Rule: O-41, O-42.
func (p *service) openHistory(id string) {
	set := &p.conf.State
	path := p.absolute(set.History)
	switch set.History {
	case "no":
		return
	case "", "yes":
		// Of the characters that an id may have some are none of a file's name.
		name := strings.Map(func(r rune) rune {
			if r == '/' || r == '.' || r > '~' {
				return '_'
			}
			return r
		}, id[:8])
		path = filepath.Join(filepath.Dir(p.node.persister.path), "sentinel-"+name+".history.jsonl")
	}
	p.history.Open(history.Options{Path: path, Size: set.HistorySize, Sentinel: id, Log: p.log, OpenFile: p.openTrusted})
}
