package cmdargs

import (
	"strings"
	"time"

	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/internal/refusal"
)

// Bounds of the TIMEOUT of SENTINEL FAILOVER, in milliseconds.
const (
	MinTimeout = 100
	MaxTimeout = 60000
)

// Failover holds the options of SENTINEL FAILOVER.
type Failover struct {
	Coordinated, DryRun, Force bool

	Host    string
	Port    int           // 0 without TO
	Timeout time.Duration // 0 without TIMEOUT
}

// ParseFailover parses the words that follow the master's name.
//
// Rule: G-10, G-11.
func ParseFailover(words [][]byte) (f Failover, bad refusal.Reason) {
	var host, port, timeout []byte
	for len(words) > 0 {
		switch word := strings.ToUpper(string(words[0])); {
		case word == "COORDINATED" && !f.Coordinated:
			f.Coordinated, words = true, words[1:]
		case word == "DRYRUN" && !f.DryRun:
			f.DryRun, words = true, words[1:]
		case word == "FORCE" && !f.Force:
			f.Force, words = true, words[1:]
		case word == "TO" && len(words) > 2 && host == nil:
			host, port, words = words[1], words[2], words[3:]
		case word == "TIMEOUT" && len(words) > 1 && timeout == nil:
			timeout, words = words[1], words[2:]
		default:
			return f, refusal.UnknownOption
		}
	}
	if timeout != nil && !f.Coordinated {
		return f, refusal.UnknownOption
	}
	if f.Force && f.Coordinated {
		return f, refusal.ForceCoordinated
	}
	if host != nil {
		n, ok := resp.ParseInt(port)
		if !ok || n < 1 || n > 65535 {
			return f, refusal.InvalidPort
		}
		f.Host, f.Port = string(host), int(n)
	}
	if timeout != nil {
		n, ok := resp.ParseInt(timeout)
		if !ok || n < MinTimeout || n > MaxTimeout {
			return f, refusal.InvalidTimeout{Value: Echo(string(timeout))}
		}
		f.Timeout = time.Duration(n) * time.Millisecond
	}
	return f, nil
}
