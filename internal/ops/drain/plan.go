// Package drain decides which replica replaces a master that has to leave a host. It does no I/O.
package drain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Server is a master or a replica.
type Server struct {
	Endpoint
	Address string // host:port, as the Sentinel shows it
	Version Version
}

// Replica is a server that could replace the master.
type Replica struct {
	Server
	Unfit string // why it cannot be promoted now; "" if it can
	Delay Delay  // how long that is expected to last
}

// Delay is how long an obstacle is worth waiting for.
type Delay uint8

// The delays, from the shortest.
const (
	Permanent Delay = iota // only an operator can remove it
	Brief                  // it passes only if the Sentinel's view is out of date or a server returns
	Long                   // it is being resolved, as by a synchronization
)

// Group is a master and its replicas, in the Sentinel's order of preference.
type Group struct {
	Master   Server
	Replicas []Replica
}

// Target is a replica to promote.
type Target struct {
	Server
	Warnings []string
}

// Move is the plan for one master.
type Move struct {
	Targets []Target // equally safe, in order of preference
	Awaited string   // a replica that will be a safer target once it is fit; "" = none
	Reason  string   // why there is no target
	Delay   Delay    // how long that is worth waiting for
}

// Plan chooses the replicas that may replace the master of g, which is inside from.
//
// A target is outside from and can follow the master's version, unless allowDowngrade is
// set. The best targets are those that the most replicas can follow, so that a rolling
// upgrade keeps its redundancy. If from is a single server, another port of the same host
// is the last resort.
//
// Rule: G-88, G-89.
func Plan(from Source, g Group, allowDowngrade bool) (move Move) {
	var reasons []string
	var best cost
	for _, r := range g.Replicas {
		if why, delay := g.obstacle(from, r, allowDowngrade); why != "" {
			reasons = append(reasons, r.Address+": "+why)
			move.Delay = max(move.Delay, delay)
			continue
		}
		target, c := g.assess(r)
		switch order := slices.Compare(c[:], best[:]); {
		case move.Targets == nil || order < 0:
			move.Targets, best = []Target{target}, c
		case order == 0:
			move.Targets = append(move.Targets, target)
		}
	}
	if move.Targets != nil {
		return Move{Targets: move.Targets, Awaited: g.awaited(from, best, allowDowngrade)}
	}
	move.Reason = "no replica can take over (" + cmp.Or(strings.Join(reasons, "; "), "the master has no replicas") + ")"
	return move
}

// awaited returns a replica that is becoming fit and whose version is safer than that of the best target.
func (g *Group) awaited(from Source, best cost, allowDowngrade bool) string {
	for _, r := range g.Replicas {
		fit := Replica{Server: r.Server}
		if why, _ := g.obstacle(from, fit, allowDowngrade); why != "" || r.Unfit == "" || r.Delay != Long {
			continue
		}
		if _, c := g.assess(fit); slices.Compare(c[:2], best[:2]) < 0 {
			return r.Address
		}
	}
	return ""
}

// obstacle returns why r cannot be a target, or "".
func (g *Group) obstacle(from Source, r Replica, allowDowngrade bool) (string, Delay) {
	switch location := from.Locate(r.Endpoint); {
	case location == Inside, from.Port == 0 && r.sharesHost(g.Master.Endpoint):
		return "on the same host", Permanent
	case location == Unknown:
		return "its name does not resolve, so it may be on the same host", Brief
	case r.Unfit != "":
		return r.Unfit, r.Delay
	case !allowDowngrade && !r.Version.CanFollow(g.Master.Version):
		return fmt.Sprintf("runs %s and may have skipped commands from the master's %s; upgrade it or pass --allow-downgrade", r.Version, g.Master.Version), Permanent
	}
	return "", Permanent
}

// cost orders targets: a downgrade, then the replicas that cannot follow, then the same host.
type cost [3]int

func (g *Group) assess(r Replica) (t Target, c cost) {
	t.Server = r.Server
	warn := func(format string, args ...any) { t.Warnings = append(t.Warnings, fmt.Sprintf(format, args...)) }
	if !r.Version.CanFollow(g.Master.Version) {
		c[0] = 1
		warn("%s runs %s and may have skipped commands from the master's %s", r.Address, r.Version, g.Master.Version)
	}
	follows := func(s Server) bool {
		can := s.Version.CanFollow(r.Version)
		if !can {
			warn("%s runs %s and cannot reliably replicate from %s: upgrade it now", s.Address, s.Version, r.Version)
		}
		return can
	}
	follows(g.Master) // it does not count, because it is about to be stopped
	for _, other := range g.Replicas {
		if !follows(other.Server) {
			c[1]++
		}
	}
	if r.sharesHost(g.Master.Endpoint) {
		c[2] = 1
	}
	if !r.Version.Known() || !g.Master.Version.Known() {
		warn("the server versions could not be compared")
	}
	return t, c
}
