package engine

import (
	"bytes"
	"slices"
	"strconv"
	"time"

	"gosentinel/internal/wire/resp"
)

// A blocking command that must wait for its connection polls on a shared one meanwhile, so it still
// gets an element and still ends at its timeout. A poll is the command inside MULTI, where a server
// never blocks.
//
// Rule: P-125.

const (
	// firstPollDelay is long enough for a server without load to accept all connections.
	firstPollDelay = 100 * time.Millisecond
	pollPeriod     = time.Second
	// maxPolledTimeout is far below the timeouts that a server rejects, in seconds or milliseconds.
	maxPolledTimeout = 1e9
)

// pollPermission says whether a pool's user may run a transaction.
type pollPermission uint8

const (
	pollsUntested pollPermission = iota
	pollsAllowed
	pollsDenied
)

// canPoll excludes XREAD with "$", which would miss the entries between two polls, and a timeout that
// the server may reject, because a poll replaces it.
func (r *request) canPoll() bool {
	if r.blocks != blocksForever && r.blocks != blocksWithTimeout || len(r.raw) > maxSharedRequest || r.pollFailed {
		return false
	}
	if r.pollAt != 0 {
		return true
	}
	args := resp.FirstWords(r.raw, len(r.raw))
	text := args[timeoutPosition(args)]
	timeout, err := strconv.ParseFloat(string(text), 64)
	_, isInteger := resp.ParseInt(text)
	return err == nil && timeout >= 0 && timeout <= maxPolledTimeout && (isInteger || !countsMillis(args[0]))
}

// isPaced reports whether r is a blocking command that gets no connection of its own yet.
func (s *session) isPaced(u *upstream, r *request) bool {
	if r.blocks == notBlocking || u.pace.admitsPop(s.worker.now) || s.private() || s.ownConnTo(u) != nil || !r.canPoll() {
		return false
	}
	p := u.poolFor(s.identity)
	if p.polls == pollsDenied {
		return false
	}
	if c := p.take(s); c != nil {
		s.adopt(c)
		return false
	}
	return true
}

// pollIsDue reports whether a paced command should be sent on a shared connection now.
func (s *session) pollIsDue(u *upstream, r *request) bool {
	now := s.worker.now
	if r.pollAt == 0 {
		r.pollAt = now + firstPollDelay
		r.startTimeout(now)
	}
	isDue := now >= r.pollAt
	if !isDue && u.lastError == "" {
		s.deadline = 0 // it is blocked, not held
	}
	return isDue
}

// takesPolls tests the user's permission first. Without MULTI, each poll would block the shared connection.
func (c *conn) takesPolls() bool {
	p := c.pool
	if p.polls == pollsUntested && !c.testsPolls {
		c.testsPolls = true
		c.ask([]byte(multiCommand), nil)
		c.ask([]byte(execCommand), func(reply []byte) {
			c.testsPolls, c.worker.changed = false, true
			p.polls = pollsDenied
			if hasPrefix(reply, "*0") {
				p.polls = pollsAllowed
			} else if hasPrefix(reply, "-ERR unknown command") {
				c.lose() // it may still be in MULTI
			}
		})
	}
	return p.polls == pollsAllowed
}

// beginPoll returns the bytes of a poll. Its timeout matters only if the ACL has just lost MULTI.
func (r *request) beginPoll(now time.Duration) []byte {
	args := resp.FirstWords(r.raw, len(r.raw))
	r.isPoll, r.replies, r.pollAt = true, 3, now+pollPeriod
	if r.blocks == blocksWithTimeout {
		r.pollAt = min(r.pollAt, now+time.Duration(timeoutMillis(args))*time.Millisecond)
	}
	return slices.Concat([]byte(multiCommand), withTimeout(args, minTimeoutMillis), []byte(execCommand))
}

// endPoll reduces the three replies of a poll to that of its command. It reports whether that
// is the command's result.
func (s *session) endPoll(r *request) (isResult bool) {
	opened, reply, _ := bytes.Cut(r.reply[:r.lastReply], []byte("\n"))
	switch {
	case isError(opened): // the server has executed the command on its own
		isResult, r.conn.pool.polls = true, pollsUntested
	case hasPrefix(reply, replyQueued):
		reply, isResult = bytes.CutPrefix(r.reply[r.lastReply:], []byte("*1\r\n"))
	default:
		isResult = s.temporary(reply) // it is repeated as after any other refusal
	}
	// Other errors may concern only transactions. A full server refuses them, but still allows pops.
	r.pollFailed = !isResult
	if isNull(reply) {
		// Inside MULTI, BLMOVE has another kind of null than at its timeout.
		reply, isResult = []byte(s.nullArray()), r.timedOut(s.worker.now)
	}
	r.setReply(reply)
	r.isPoll, r.replies, r.received, r.lastReply = false, 0, 0, 0
	return isResult
}

// unblockPaced is CLIENT UNBLOCK for a command that is at no server. It reports whether s has one.
func (s *session) unblockPaced(withError bool) bool {
	if s.idle() {
		return false
	}
	r := s.queue[len(s.queue)-1]
	if r.pollAt == 0 || r.state != unsent && r.state != refused {
		return false
	}
	reply := s.nullArray()
	if withError {
		reply = replyUnblocked
	}
	r.complete(reply)
	s.worker.wake(s)
	return true
}
