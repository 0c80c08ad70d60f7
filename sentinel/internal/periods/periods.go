package periods

import (
	"iter"
	"strings"
	"time"

	"gosentinel/conf"
)

// Periods are the intervals and timeouts of a Sentinel, named as in Redis Sentinel.
//
// Rule: behaviour.md section 2, K-2.12.
type Periods struct {
	InfoPeriod             time.Duration
	PingPeriod             time.Duration
	AskPeriod              time.Duration
	PublishPeriod          time.Duration
	DefaultDownAfter       time.Duration
	DefaultFailoverTimeout time.Duration
	TiltTrigger            time.Duration
	TiltPeriod             time.Duration
	SlaveReconfTimeout     time.Duration
	MinLinkReconnectPeriod time.Duration
	ElectionTimeout        time.Duration
	ScriptMaxRuntime       time.Duration
	ScriptRetryDelay       time.Duration
}

// Default returns the periods with which every Sentinel starts.
func Default() Periods {
	return Periods{
		InfoPeriod:             10 * time.Second,
		PingPeriod:             time.Second,
		AskPeriod:              time.Second,
		PublishPeriod:          2 * time.Second,
		DefaultDownAfter:       conf.DefaultDownAfter,
		DefaultFailoverTimeout: conf.DefaultFailoverTimeout,
		TiltTrigger:            2 * time.Second,
		TiltPeriod:             30 * time.Second,
		SlaveReconfTimeout:     10 * time.Second,
		MinLinkReconnectPeriod: 15 * time.Second,
		ElectionTimeout:        10 * time.Second,
		ScriptMaxRuntime:       60 * time.Second,
		ScriptRetryDelay:       30 * time.Second,
	}
}

// field is a period with its name in SENTINEL DEBUG.
type field struct {
	name string
	at   func(*Periods) *time.Duration
}

// fields are in the order of the reply.
var fields = [...]field{
	{"INFO-PERIOD", func(p *Periods) *time.Duration { return &p.InfoPeriod }},
	{"PING-PERIOD", func(p *Periods) *time.Duration { return &p.PingPeriod }},
	{"ASK-PERIOD", func(p *Periods) *time.Duration { return &p.AskPeriod }},
	{"PUBLISH-PERIOD", func(p *Periods) *time.Duration { return &p.PublishPeriod }},
	{"DEFAULT-DOWN-AFTER", func(p *Periods) *time.Duration { return &p.DefaultDownAfter }},
	{"DEFAULT-FAILOVER-TIMEOUT", func(p *Periods) *time.Duration { return &p.DefaultFailoverTimeout }},
	{"TILT-TRIGGER", func(p *Periods) *time.Duration { return &p.TiltTrigger }},
	{"TILT-PERIOD", func(p *Periods) *time.Duration { return &p.TiltPeriod }},
	{"SLAVE-RECONF-TIMEOUT", func(p *Periods) *time.Duration { return &p.SlaveReconfTimeout }},
	{"MIN-LINK-RECONNECT-PERIOD", func(p *Periods) *time.Duration { return &p.MinLinkReconnectPeriod }},
	{"ELECTION-TIMEOUT", func(p *Periods) *time.Duration { return &p.ElectionTimeout }},
	{"SCRIPT-MAX-RUNTIME", func(p *Periods) *time.Duration { return &p.ScriptMaxRuntime }},
	{"SCRIPT-RETRY-DELAY", func(p *Periods) *time.Duration { return &p.ScriptRetryDelay }},
}

// All yields the name and value of each period, in the order of SENTINEL DEBUG.
func (p *Periods) All() iter.Seq2[string, time.Duration] {
	return func(yield func(string, time.Duration) bool) {
		for _, f := range fields {
			if !yield(f.name, *f.at(p)) {
				return
			}
		}
	}
}

// Find returns the period with that name, in any case, or nil.
func (p *Periods) Find(name string) *time.Duration {
	for _, f := range fields {
		if strings.EqualFold(f.name, name) {
			return f.at(p)
		}
	}
	return nil
}
