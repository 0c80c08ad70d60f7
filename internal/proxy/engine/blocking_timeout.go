package engine

import (
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/wire/resp"
)

// minTimeoutMillis is the timeout of a command that is repeated after its own has passed. The server
// must still be queried, because only it knows whether the key is empty. Redis 6.2 can round 1 ms
// down to 0, which means no timeout.
const minTimeoutMillis = 10

// countsMillis reports whether the timeout of a blocking command is in milliseconds instead of seconds.
func countsMillis(name []byte) bool {
	return strings.HasPrefix(strings.ToLower(excerpt(name)), "xread")
}

// timeoutMillis returns the timeout of a blocking command, or 0 if a server would reject it.
func timeoutMillis(args [][]byte) float64 {
	text := args[timeoutPosition(args)]
	if countsMillis(args[0]) {
		millis, _ := resp.ParseInt(text)
		return float64(millis)
	}
	seconds, _ := strconv.ParseFloat(string(text), 64)
	return seconds * 1000
}

// startTimeout makes the wait for a connection count towards the timeout of a blocking command.
func (r *request) startTimeout(now time.Duration) {
	if r.sentAt == 0 {
		r.sentAt = now
	}
}

// waitedMillis returns the time since r was last sent, or since startTimeout.
func (r *request) waitedMillis(now time.Duration) float64 {
	return float64((now - r.sentAt).Milliseconds())
}

// timedOut reports whether r has so little of its timeout left that a null reply is its result.
func (r *request) timedOut(now time.Duration) bool {
	return r.blocks == blocksWithTimeout && timeoutMillis(resp.FirstWords(r.raw, len(r.raw)))-r.waitedMillis(now) <= minTimeoutMillis
}

// wouldRestartTimeout reports whether r has used a part of a timeout that the proxy cannot shorten.
//
// Rule: P-44.
func (r *request) wouldRestartTimeout(now time.Duration) bool {
	return r.blocks == blocksOpaquely && r.wait == nil && now >= r.sentAt+stallTime
}

// remaining returns the bytes with which r is sent now. A blocking command that has already waited
// gets what is left of its timeout, because clients set their read timeout just above the whole.
//
// Rule: P-44.
func (r *request) remaining(now time.Duration) []byte {
	if r.blocks != blocksWithTimeout || r.sentAt == 0 {
		return r.raw
	}
	args := resp.FirstWords(r.raw, len(r.raw))
	timeout := timeoutMillis(args)
	left := max(timeout-r.waitedMillis(now), minTimeoutMillis)
	if left >= timeout {
		return r.raw
	}
	return withTimeout(args, left)
}

// withTimeout replaces the timeout in the arguments of a blocking command, and encodes them.
func withTimeout(args [][]byte, millis float64) []byte {
	if countsMillis(args[0]) {
		args[timeoutPosition(args)] = strconv.AppendFloat(nil, millis, 'f', 0, 64)
	} else {
		args[timeoutPosition(args)] = strconv.AppendFloat(nil, millis/1000, 'f', 3, 64)
	}
	return encode(args...)
}
