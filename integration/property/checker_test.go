package property

import (
	"slices"
	"time"
)

const (
	// hosts is the size of a default group. Each host has a server, a Sentinel and a proxy.
	hosts = 3
	// limit is the longest pause that the property allows.
	limit = 10 * time.Second
	// longestBlindness is the longest time between two samples across which the checker assumes that nothing changed.
	longestBlindness = 3 * time.Second
)

// faults are what the test has injected. A server that has exited is not among them, because its host refuses connections.
type faults struct {
	serverFrozen [hosts]bool // it is suspended, or its host has no power
	sentinelDown [hosts]bool
	cut          [hosts][hosts]bool // set in both directions
	maintenance  bool
}

// split cuts the links between one host and others.
func (f *faults) split(a int, others ...int) {
	for _, b := range others {
		f.cut[a][b], f.cut[b][a] = true, true
	}
}

// server is what a server has reported. The zero value is a server that is down, frozen or loading.
type server struct {
	master   bool // it reports that role
	upToDate bool // it has every write that was acknowledged before the sample began
	stalled  bool // it has not replied in time, although the test has not frozen it
}

// sample is the ground truth at one moment. No Sentinel or proxy contributes to it.
type sample struct {
	at time.Time
	faults
	servers    [hosts]server
	writes     int // how many had been acknowledged
	lastMaster int // the host of the latest server that was the only one to report that role
}

// client is a writer that uses one proxy.
type client struct {
	name     string
	host     int         // on which the proxy runs
	embedded bool        // the proxy is part of that host's Sentinel
	from, to time.Time   // when it ran
	acks     []time.Time // of its writes, in order
}

// pause is a period in which the group owed a client service and acknowledged none of its writes.
type pause struct {
	client   string
	from, to time.Time
}

func (p pause) length() time.Duration { return p.to.Sub(p.from) }

func (s sample) reachesMostSentinels(host int) bool {
	reached := 0
	for other := range hosts {
		if !s.sentinelDown[other] && !s.cut[host][other] {
			reached++
		}
	}
	return reached > hosts/2
}

// usable reports whether a server can be the master or the replica of the precondition.
func (s sample) usable(host int) bool {
	return s.servers[host].upToDate && s.reachesMostSentinels(host)
}

// countsAsMaster reports whether a server is the master of the precondition.
func (s sample) countsAsMaster(host int) bool {
	if !s.usable(host) {
		return false
	}
	// While a usable master exists, the Sentinels need not replace it for a client that cannot reach it.
	for other := range hosts {
		if s.usable(other) && s.servers[other].master {
			return s.servers[host].master
		}
	}
	// The operator has forbidden a failover, so only the former master can continue.
	if s.maintenance {
		return host == s.lastMaster
	}
	// Any up-to-date server can be promoted. Otherwise a group that never fails over would pass.
	return true
}

// owes reports whether the precondition holds, and the client's proxy runs and reaches the servers and Sentinels in it.
func (s sample) owes(c client) bool {
	if s.at.Before(c.from) || s.at.After(c.to) {
		return false
	}
	if c.embedded && s.sentinelDown[c.host] || !s.reachesMostSentinels(c.host) {
		return false
	}
	for master := range hosts {
		if !s.countsAsMaster(master) || s.cut[c.host][master] {
			continue
		}
		for replica := range hosts {
			if replica != master && s.usable(replica) && !s.cut[master][replica] {
				return true
			}
		}
	}
	return false
}

// resolveStalls returns samples in which each stalled server has the state that its other reports imply.
// A replica stalls while it waits for DNS, for example, which must not excuse a pause.
func resolveStalls(samples []sample) []sample {
	samples = slices.Clone(samples)
	for host := range hosts {
		// It keeps its role, and stays up to date until another write is acknowledged.
		for k := 1; k < len(samples); k++ {
			current, previous := &samples[k].servers[host], samples[k-1].servers[host]
			if current.stalled {
				current.master = previous.master
				current.upToDate = previous.upToDate && samples[k].writes == samples[k-1].writes
			}
		}
		// It may also have received the latest writes just before it stalled, which only its next reply shows.
		for k := len(samples) - 2; k >= 0; k-- {
			current, next := &samples[k].servers[host], samples[k+1].servers[host]
			if current.stalled && next.upToDate {
				current.upToDate = true
			}
		}
	}
	return samples
}

// longestPause returns the client's longest pause in a series of samples. The property holds if it is within limit.
func longestPause(samples []sample, c client) pause {
	longest := pause{client: c.name}
	var owedSince, previous time.Time
	for _, s := range resolveStalls(samples) {
		if !s.owes(c) {
			owedSince = time.Time{}
			continue
		}
		if owedSince.IsZero() || s.at.Sub(previous) > longestBlindness {
			owedSince = s.at
		}
		previous = s.at
		current := pause{client: c.name, from: owedSince, to: s.at}
		earlierAcks, _ := slices.BinarySearchFunc(c.acks, s.at, time.Time.Compare)
		if earlierAcks > 0 && c.acks[earlierAcks-1].After(owedSince) {
			current.from = c.acks[earlierAcks-1]
		}
		if current.length() > longest.length() {
			longest = current
		}
	}
	return longest
}
