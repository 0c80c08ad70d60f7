package problems

import (
	"fmt"
	"time"

	"gosentinel/quorum"
)

// Topic is the class of a problem.
type Topic uint8

// The topics. Their subject is a server or a peer unless the comment names another.
const (
	Connect   Topic = iota // it closes or refuses command connections
	Subscribe              // it closes or refuses Pub/Sub connections
	State                  // it is in a state in which it does not serve, such as LOADING
	Command                // it rejects a command
	Hello                  // a Sentinel's hello cannot be used
	Address                // it announces another address for the master
	NotRedis               // it is not a Redis server
	Cluster                // its view of the cluster cannot be used
	OldProxy               // a proxy lacks synchronous mode
	Declared               // a declared address cannot be used
)

const (
	// RepeatAfter is the shortest time between two reports of one problem.
	RepeatAfter = time.Minute
	// MaxTracked limits a Set, because remote clients can choose keys. It thus also limits the lines per RepeatAfter.
	MaxTracked = 16
)

// Problem is a current or past problem.
type Problem struct {
	Topic Topic
	Key   string // distinguishes problems of one topic: a command, a run ID or a master's name

	isActive bool
	isLogged bool // the current occurrence was logged, so its end must be too
	since    time.Duration
	loggedAt time.Duration // kept across occurrences, which limits a problem that flaps
}

// Set has the problems of one subject. The zero value is empty.
type Set []Problem

func (s Set) find(topic Topic, key string) *Problem {
	for i := range s {
		if s[i].Topic == topic && s[i].Key == key {
			return &s[i]
		}
	}
	return nil
}

// Begin records that a problem has begun or continues, and reports whether to log it.
func (s *Set) Begin(now time.Duration, topic Topic, key string) (shouldLog bool) {
	p := s.find(topic, key)
	if p == nil {
		p = s.allocate(now)
		if p == nil {
			return false
		}
		*p = Problem{Topic: topic, Key: key, loggedAt: quorum.DistantPast}
	}
	if !p.isActive {
		p.isActive, p.since, p.isLogged = true, now, false
	}
	if now-p.loggedAt < RepeatAfter {
		return false
	}
	p.loggedAt, p.isLogged = now, true
	return true
}

// allocate returns an entry for a new problem. A full set reuses the one that was logged longest
// ago, or returns nil if all were logged within RepeatAfter.
func (s *Set) allocate(now time.Duration) *Problem {
	if len(*s) < MaxTracked {
		*s = append(*s, Problem{})
		return &(*s)[len(*s)-1]
	}
	oldest := &(*s)[0]
	for i := range *s {
		if p := &(*s)[i]; p.loggedAt < oldest.loggedAt {
			oldest = p
		}
	}
	if now-oldest.loggedAt < RepeatAfter {
		return nil
	}
	return oldest
}

// End records that a problem is absent. It returns how long the problem lasted, and whether to log its end.
func (s Set) End(now time.Duration, topic Topic, key string) (lasted time.Duration, shouldLog bool) {
	p := s.find(topic, key)
	if p == nil || !p.isActive {
		return 0, false
	}
	p.isActive = false
	return now - p.since, p.isLogged
}

// IsActive reports whether a problem has begun and not ended.
func (s Set) IsActive(topic Topic, key string) bool {
	p := s.find(topic, key)
	return p != nil && p.isActive
}

// IsLogged reports whether a problem is active and its current occurrence was logged.
func (s Set) IsLogged(topic Topic, key string) bool {
	p := s.find(topic, key)
	return p != nil && p.isActive && p.isLogged
}

// LoggedWithin reports whether Begin has asked to log a problem less than span ago, even if it has ended since.
func (s Set) LoggedWithin(now, span time.Duration, topic Topic, key string) bool {
	p := s.find(topic, key)
	return p != nil && now < p.loggedAt+span
}

// Resolved adds the duration of a problem to the text that reports its end.
func Resolved(text string, lasted time.Duration) string {
	return fmt.Sprintf("%s (the problem lasted %d s)", text, lasted/time.Second)
}
