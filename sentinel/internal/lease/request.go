package lease

import (
	"strings"
	"time"

	"gosentinel/internal/rules/syncrep"
	"gosentinel/internal/wire/resp"
)

const (
	// MaxDuration is the longest lease.
	MaxDuration = time.Second

	maxHolderBytes = 40
	maxNames       = 256 // in one request
)

// Action is the form of a request.
type Action uint8

// The forms of SENTINEL LEASE.
const (
	Acquire       Action = iota // request or renew leases
	Release                     // end the leases with this serial or a lower one
	ReportRefusal               // a proxy reports that it refuses writes
)

// Request is a valid SENTINEL LEASE.
type Request struct {
	Action   Action
	Holder   string
	Serial   int64         // rises with each request of a holder
	Duration time.Duration // of Acquire; 0 only queries the masters
	Names    [][]byte      // the masters of Acquire and Release
}

// ParseRequest parses the arguments after SENTINEL LEASE, of which there must be at least three.
// If they are invalid, it returns the first invalid one.
//
// Rule: P-20.
func ParseRequest(args [][]byte) (r Request, invalid []byte, ok bool) {
	r.Holder, r.Names = string(args[0]), args[3:]
	if !isValidHolder(r.Holder) {
		return r, args[0], false
	}
	r.Serial, ok = resp.ParseInt(args[1])
	if !ok || r.Serial < 1 {
		return r, args[1], false
	}
	millis, isNumber := resp.ParseInt(args[2])
	switch {
	case strings.EqualFold(string(args[2]), "RELEASE"):
		r.Action = Release
	case strings.EqualFold(string(args[2]), syncrep.Refusing) && len(r.Names) == 2:
		r.Action = ReportRefusal
	case !isNumber || millis < 0 || millis > MaxDuration.Milliseconds():
		return r, args[2], false
	case len(r.Names) > maxNames:
		return r, r.Names[maxNames], false
	default:
		r.Duration = time.Duration(millis) * time.Millisecond
	}
	return r, nil, true
}

func isValidHolder(holder string) bool {
	return holder != "" && len(holder) <= maxHolderBytes && !strings.ContainsFunc(holder, func(r rune) bool { return r <= ' ' || r > '~' })
}
