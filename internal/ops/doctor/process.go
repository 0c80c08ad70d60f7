package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/rules/diagnosis"
)

func (l *look) saveFailing() {
	for i := range l.Sentinels {
		s := &l.Sentinels[i]
		if why := s.Info["gosentinel_save_error"]; why != "" {
			l.find(Error, s.Address, "this Sentinel cannot save its state; a restart would lose the current configuration and its votes",
				note("if its disk is full, free some space; otherwise give the Sentinel's user write access to the file and its directory (with systemd, also ReadWritePaths=), or set `sentinel state-config-file <writable path>`"), quote(s.Address, "INFO", "gosentinel_save_error "+why))
		}
	}
	if l.File != nil && l.File.Unwritable != "" {
		l.find(Error, l.File.Path, "the Sentinel cannot write this file: "+l.File.Unwritable, note("chown the file and its directory to the Sentinel's user, or set `sentinel state-config-file <writable path>`"),
			quote("this host", "stat "+l.File.Path, l.File.Unwritable))
	}
}

// working are the states of an address that does its work.
var working = []string{"writes", "rests", "held by hand"}

// proxyStates are the state codes of SENTINEL PROXY in plain words.
var proxyStates = map[string]string{
	"writes":             "forwarding writes",
	"rests":              "idle",
	"held by hand":       "writes are paused by HOLD",
	"waits for leases":   "a failover is in progress, or too few Sentinels confirm the master",
	"no master is known": "no Sentinel has reported the master",
}

// proxies looks at the addresses that Sentinels keep for applications.
//
// Rule: P-115.
func (l *look) proxies() {
	l.proxiesWithoutMaster()
	l.relayCode(diagnosis.ProxyError, Error, "read the proxy's messages in this Sentinel's log")
	for i := range l.Sentinels {
		s := &l.Sentinels[i]
		for _, p := range s.Proxies {
			connected, known := p.Number("connected-sentinels"), p.Number("sentinels")
			state := cmp.Or(proxyStates[p["state"]], p["state"]) // the others are error messages
			said := quote(s.Address, "SENTINEL PROXY "+p["id"], state+", connected to "+plural.Count(int(connected), "Sentinel"))
			switch {
			case slices.ContainsFunc(s.Problems, func(x Problem) bool {
				return x.Code == diagnosis.ProxyError && l.target(x.Master) == l.target(p["name"])
			}):
			case !slices.Contains(working, p["state"]):
				l.find(Error, s.Address, proxyName(p, s)+" has no writable master: "+state, note("check the `Proxy "+p["id"]+"` lines in this Sentinel's log; the proxy should route to "+p["name"]), said)
			case known > 0 && 2*connected <= known: // one before a cluster asks none
				l.find(Warning, s.Address, fmt.Sprintf("%s reaches only %d of %s; losing another can block writes", proxyName(p, s), connected, plural.Count(int(known), "Sentinel")), note("fix the network between that host and the Sentinels"), said)
			}
		}
	}
}

// crowded is from how many scripts on a queue does not keep up; the original drops what is
// beyond 256.
const crowded = 64

func (l *look) scripts() {
	for i := range l.Sentinels {
		s := &l.Sentinels[i]
		for _, path := range s.BadScripts {
			l.find(Error, s.Address, "script "+path+" is missing or not executable; it cannot run, and the Sentinel will fail at its next startup", steps(note("restore the file if it is missing, or remove the script from the configuration"), command("chmod", "+x", path)),
				quote("this host", "stat "+path, "not executable"))
		}
		waiting := s.Info.Number("sentinel_scripts_queue_length")
		for _, script := range s.Scripts {
			if script.Number("retry-num") > 1 {
				l.find(Warning, s.Address, "a script keeps failing and is being retried: "+script["argv"], note("run it manually as the Sentinel's user; it must exit with status 0 within 60 s"),
					quote(s.Address, "SENTINEL PENDING-SCRIPTS", "retry-num "+script["retry-num"]))
				break
			}
		}
		if waiting >= crowded {
			l.find(Warning, s.Address, fmt.Sprintf("%d scripts are queued; scripts are dropped when the queue is full", waiting), note("make the scripts faster, or have them pass the work to an external queue"),
				quote(s.Address, "INFO sentinel", "sentinel_scripts_queue_length "+s.Info["sentinel_scripts_queue_length"]))
		}
	}
}

func (l *look) tilt() {
	for i := range l.Sentinels {
		s := &l.Sentinels[i]
		total, uptime := s.Info.Number("sentinel_total_tilt"), time.Duration(s.Info.Number("uptime_in_seconds"))*time.Second
		fix := note("find what stalls the process: CPU starvation or throttling, swapping, or a paused or suspended host. The log line after +tilt gives the length of the stall")
		if !s.Ours {
			fix = note("find what stalls the process: CPU starvation, swapping, a paused host, slow DNS or a slow disk. In Redis Sentinel, a clock step (chronyd's makestep) also causes TILT")
		}
		switch {
		case s.Info["sentinel_tilt"] == "1":
			l.find(Warning, s.Address, "this Sentinel is in TILT mode and takes no failover decisions", fix, quote(s.Address, "INFO sentinel", "sentinel_tilt 1"))
		case total > 1 && uptime/time.Duration(total) < 24*time.Hour:
			l.find(Warning, s.Address, fmt.Sprintf("this Sentinel entered TILT mode %d times in %s; each time it suspends failover decisions for 30 s", total, uptime), fix, quote(s.Address, "INFO sentinel", "sentinel_total_tilt "+s.Info["sentinel_total_tilt"]))
		}
	}
}

// apart is how far wall clocks may be apart so that logs can be read together.
const apart = time.Second

func (l *look) clock() {
	type hand struct {
		address string
		Clock
	}
	var hands []hand
	for i := range l.Sentinels {
		hands = append(hands, hand{l.Sentinels[i].Address, l.Sentinels[i].Clock})
	}
	for i := range l.Instances {
		hands = append(hands, hand{l.Instances[i].Address, l.Instances[i].Clock})
	}
	hands = slices.DeleteFunc(hands, func(h hand) bool { return !h.Known })
	if len(hands) == 0 {
		l.skip("clocks", "no node reported its time")
		return
	}
	slices.SortStableFunc(hands, func(a, b hand) int { return int((a.Ahead - b.Ahead) / time.Microsecond) })
	middle := hands[len(hands)/2]
	for _, h := range hands {
		off := h.Ahead - middle.Ahead
		if off.Abs() <= apart+h.Error+middle.Error {
			continue
		}
		l.find(Warning, h.address, "the clock differs from the other nodes by "+off.Abs().Round(100*time.Millisecond).String()+"; logs cannot be correlated, and Redis Sentinel can enter TILT mode when the clock is corrected",
			note("run chronyd or systemd-timesyncd on that host"), quote(h.address, "TIME, INFO server", h.Ahead.Round(time.Millisecond).String()+" relative to this host"), quote(middle.address, "TIME, INFO server", middle.Ahead.Round(time.Millisecond).String()))
	}
}

// When a certificate is told of that ends.
const (
	expiresNow  = 7 * 24 * time.Hour
	expiresSoon = 30 * 24 * time.Hour
)

func (l *look) tlsExpiry() {
	for _, c := range l.TLS {
		fix := note("renew the certificate and replace tls-cert-file and tls-key-file. gosentinel reloads them automatically; Redis Sentinel needs a restart; redis-server needs a restart or CONFIG SET tls-cert-file")
		if l.isSupervised(c.Address) {
			fix = note("renew the certificate; servers and Sentinels reload it automatically")
		}
		left := plural.Count(int(c.Expires/(24*time.Hour)), "day")
		switch {
		case strings.Contains(c.Failure, "certificate has expired"):
			l.find(Error, c.Address, "the TLS certificate was rejected: "+c.Failure, fix, quote(c.Address, "TLS handshake", c.Failure))
		case c.Failure != "":
			l.find(Error, c.Address, "the TLS certificate was rejected: "+c.Failure, note("install a certificate for this host name or address, signed by a CA in tls-ca-cert-file"), quote(c.Address, "TLS handshake", c.Failure))
		case c.Expires < expiresNow:
			l.find(Error, c.Address, "the TLS certificate expires in "+left, fix, quote(c.Address, "TLS handshake", "expires in "+left))
		case c.Expires < expiresSoon:
			l.find(Warning, c.Address, "the TLS certificate expires in "+left, fix, quote(c.Address, "TLS handshake", "expires in "+left))
		}
	}
}

func (l *look) connections() {
	judge := func(address string, info Fields) {
		used, limit := info.Number("connected_clients"), info.Number("maxclients")
		if limit > 0 && 10*used > 8*limit {
			l.find(Warning, address, fmt.Sprintf("%d of %d connections are in use; at the limit, Sentinels cannot connect and consider this node down", used, limit),
				note("raise `maxclients`, or reduce client connections (pooling, `timeout`)"), quote(address, "INFO clients", "connected_clients "+info["connected_clients"]+", maxclients "+info["maxclients"]))
		}
	}
	for i := range l.Sentinels {
		judge(l.Sentinels[i].Address, l.Sentinels[i].Info)
	}
	for _, g := range l.groups {
		for _, i := range l.answering(g) {
			judge(i.Address, i.Info)
		}
	}
}

func (l *look) versions() {
	var sentinels, servers []string
	add := func(seen []string, version, address string) []string {
		if version == "" || slices.ContainsFunc(seen, func(s string) bool { return strings.HasPrefix(s, version+" ") }) {
			return seen
		}
		return append(seen, version+" ("+address+")")
	}
	for i := range l.Sentinels {
		sentinels = add(sentinels, l.Sentinels[i].Version, l.Sentinels[i].Address)
	}
	for i := range l.Instances {
		info := l.Instances[i].Info
		version := "redis " + info["redis_version"]
		if v := info["valkey_version"]; v != "" {
			version = "valkey " + v
		}
		if len(info) > 0 {
			servers = add(servers, version, l.Instances[i].Address)
		}
	}
	for _, kind := range []struct {
		seen       []string
		name, cost string
	}{
		{sentinels, "Sentinels", "features such as MAINTENANCE, FORGET and COORDINATED work only on the Sentinels that support them"},
		{servers, "instances", "an older replica may be unable to load the data of a newer master"},
	} {
		if len(kind.seen) > 1 {
			l.find(Info, kind.name, "different versions are running: "+list(kind.seen), note("this is expected during an upgrade (replicas first). Complete it, because "+kind.cost), quote("all "+kind.name, "INFO server", strings.Join(kind.seen, ", ")))
		}
	}
}
