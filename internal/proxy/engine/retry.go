package engine

import (
	"bytes"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/wire/resp"
)

const (
	// freeRedirections are followed without a pause.
	freeRedirections = 8
	firstPause       = 10 * time.Millisecond
	maxPause         = 200 * time.Millisecond
	// maxLosses stops a read that makes the server close the connection each time.
	maxLosses = 3
	// suspectAfter is how long a read must have gone unanswered to be a possible cause of its server's
	// failure. It is below any down-after-milliseconds that is usable in production.
	suspectAfter = 500 * time.Millisecond
)

// replySuspect has a prefix after which client libraries do not retry.
const replySuspect = "-ERR gosentinel: the server failed during this read; it was not repeated, because a slow command may be the cause\r\n"

// exactRefusals are the whole texts with which servers refuse a command before they execute it.
var exactRefusals = []string{
	replyReadOnly,
	"-LOADING Redis is loading the dataset in memory\r\n", "-LOADING Valkey is loading the dataset in memory\r\n",
	"-MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.\r\n",
	"-TRYAGAIN Multiple keys request during rehashing of slot\r\n", "-CLUSTERDOWN The cluster is down\r\n",
	"-CLUSTERDOWN The cluster is down and only accepts read commands\r\n", "-CLUSTERDOWN Hash slot not served\r\n",
}

func isRedirection(line []byte) bool { return hasPrefix(line, "-MOVED ") || hasPrefix(line, "-ASK ") }

// temporary reports whether an error looks like one that ends with a failover or a slot migration.
func (s *session) temporary(line []byte) bool {
	if reason, ok := bytes.CutPrefix(line, []byte(prefixExecAbort)); ok {
		line = append([]byte("-"), reason...)
	}
	switch {
	case hasPrefix(line, "-READONLY "):
		return s.endpoint == Main
	case hasPrefix(line, "-LOADING "), hasPrefix(line, "-MASTERDOWN "):
		return true
	case hasPrefix(line, "-UNBLOCKED "): // also sent for a deleted stream and for CLIENT UNBLOCK
		return bytes.Contains(line, []byte("instance state changed"))
	}
	return s.sharded() && (isRedirection(line) || hasPrefix(line, "-TRYAGAIN ") || hasPrefix(line, "-CLUSTERDOWN "))
}

// proves reports whether a temporary error proves that r was not executed. A script or module can
// return any error after it has written, so only the servers' own texts count for those.
//
// Rule: P-53.
func (r *request) proves(line []byte) bool {
	if !r.opaque {
		return true
	}
	if words := strings.Split(strings.TrimSpace(string(line)), " "); isRedirection(line) {
		return len(words) == 3 && words[1] == strconv.Itoa(r.slot) && strings.Contains(words[2], ":")
	}
	return slices.Contains(exactRefusals, string(line))
}

// refusalOf returns the error that shows that r failed for a temporary reason, or nil.
func (s *session) refusalOf(r *request) []byte {
	if r.streamed || !r.failed() {
		return nil
	}
	if r.replies > 1 && !hasPrefix(r.reply, replyOK) {
		return nil // without MULTI, the server has executed the commands one by one
	}
	for line := range bytes.Lines(r.reply) {
		if isError(line) && s.temporary(line) {
			return line
		}
	}
	return nil
}

// landed notes that r is no longer in flight.
func (s *session) landed(r *request) {
	if s.inflight--; s.inflight == 0 {
		clear(s.busy)
		s.busy = s.busy[:0]
	}
	if s.worker.now-r.sentAt > time.Second {
		s.deadline = 0 // the request was blocked, not refused over and over
	}
	r.suspect = r.mayHaveBlockedServer(s.worker.now)
}

// mayHaveBlockedServer reports whether repeating r could make the next server fail too.
//
// Rule: P-46.
func (r *request) mayHaveBlockedServer(now time.Duration) bool {
	switch {
	case !r.costly, r.blocks != notBlocking:
		return false
	case r.sentAt > r.conn.progressAt+stallTime:
		return false // the server had already stopped responding
	}
	return now >= r.sentAt+suspectAfter
}

// replied handles the complete reply to r.
func (s *session) replied(r *request) {
	c := r.conn
	s.landed(r)
	r.markReplied()
	if r.isPoll && !s.endPoll(r) {
		s.interrupted(r)
		return
	}
	if !s.authenticated && r.identity == nil { // a server checks the login before all but the command's name and arity
		s.authenticated = !hasPrefix(r.reply, "-NOAUTH") && !hasPrefix(r.reply, "-ERR")
	}
	if r.taints && !hasPrefix(r.reply, "-ERR unknown ") {
		c.tainted, c.unknownState = true, true
		if r.opaque {
			c.upstream.catalogued = false // a module may have been loaded
		}
	}
	if r.binds && (r.streamed || !r.failed()) {
		c.bound = true
	}
	if r.upload && s.upload != nil {
		defer c.lose() // the server has replied early, and will not get the rest
	}
	if c.closeBy > 0 {
		defer c.lose() // it can carry no further request
	}
	if r.replies > 1 && hasPrefix(r.reply, replyOK) && hasPrefix(r.reply[r.lastReply:], "-ERR unknown command") {
		defer c.lose() // EXEC is disabled, so the connection is still in MULTI
	}
	if line := s.refusalOf(r); line != nil {
		if !s.sharded() {
			c.upstream.suspect(line)
		}
		if s.worker.outdated = true; r.proves(line) && !r.upload {
			s.refuse(r, bytes.Clone(line))
			return
		}
	}
	if r.exposesData(c.upstream) && r.ticket == 0 {
		r.ticket = c.upstream.barrier.Await(r.probe)
	}
	if first := s.queue[s.head]; first == r || first.ticket == 0 { // an earlier reply may be waiting for its barrier
		s.deadline = 0
	}
	s.window = min(s.window+1, maxWindow)
	switch {
	case r.poppedNothing():
		if s.worker.uncount(r); c.unblockSent && !r.timedOut(s.worker.now) {
			s.interrupted(r)
		}
	case r.writes:
		s.markWrite(c)
	}
}

// refuse arranges to send r again.
//
// Rule: P-53, P-72.
func (s *session) refuse(r *request, line []byte) {
	c := r.conn
	r.discardReply()
	r.markForRetry()
	r.refusal, s.retrying = line, true
	r.attempts++
	if hasPrefix(line, "-UNBLOCKED ") {
		defer c.lose() // the server closes the connection after this reply
	}
	switch {
	case r.via != nil:
		defer c.lose()
		r.detach(r)
		return
	case r.wouldRestartTimeout(s.worker.now):
		s.abort()
		return
	case r.blocks == blocksForNewEntries && s.worker.now > r.sentAt+firstPause:
		s.interrupted(r)
		return
	case isRedirection(line):
		r.target, r.asking = s.redirectionTarget(line, c.upstream), hasPrefix(line, "-ASK ")
	}
	free := 0
	if r.target != nil {
		free = freeRedirections
	}
	if r.attempts > free {
		r.notBefore = s.worker.now + min(firstPause<<min(r.attempts-free-1, 10), maxPause)
	}
}

// redirectionTarget returns the node that a MOVED or ASK error names, or nil if the topology does not have it yet.
func (s *session) redirectionTarget(line []byte, from *upstream) *upstream {
	words := strings.Fields(string(line))
	address := words[len(words)-1]
	k := strings.LastIndexByte(address, ':')
	host, port := strings.Trim(address[:max(0, k)], "[]"), address[k+1:]
	// A node that announces no endpoint leaves the host empty, or "?" if it has no hostname.
	unknown := host == "" || host == "?"
	var samePort []*upstream
	for _, u := range s.view().upstreams {
		if u.Name == host+":"+port || u.Name == net.JoinHostPort(host, port) || u.Alias == address {
			return u
		}
		if unknown && u != from && strings.HasSuffix(u.Name, ":"+port) {
			samePort = append(samePort, u)
		}
	}
	if len(samePort) == 0 {
		return nil
	}
	// The wrong node executes nothing and redirects again, so each attempt tries another one.
	from.guesses++
	return samePort[from.guesses%len(samePort)]
}

// lost handles a request whose connection closed before the reply was complete. planned says that
// the node is being replaced.
//
// Rule: P-44, P-46, P-74.
func (s *session) lost(r *request, planned bool) {
	s.landed(r)
	r.markLost()
	if r.isPoll {
		r.isPoll, r.replies = false, 0
	}
	if r.conn.hungUp && len(r.reply) == 0 && !r.streamed {
		s.endBlocked(r)
		return
	}
	// No way in which a connection ends proves that a write was not executed. After a crash or
	// CLIENT KILL, even an orderly close can lack a reply that the server had produced.
	if r.writes {
		s.abort()
		return
	}
	s.resend(r, planned)
}

// resend arranges to send a request again that has changed nothing, or closes the client if it cannot be repeated.
func (s *session) resend(r *request, planned bool) {
	r.losses++
	keepsFailing := r.losses > maxLosses && !planned
	if r.streamed || r.upload || keepsFailing || r.wouldRestartTimeout(s.worker.now) {
		s.abort()
		return
	}
	r.discardReply()
	if r.suspect {
		r.complete(replySuspect)
		s.worker.wake(s)
		return
	}
	r.markForRetry()
	r.refusal, s.retrying = nil, true
	// The request may be what made the server close the connection, so others are not exposed again.
	r.dedicated = r.dedicated || r.losses > 1 && r.identity == nil && !r.shared
	if r.via != nil {
		r.detach(r)
	} else if r.blocks != notBlocking && r.blocks != blocksOpaquely {
		s.interrupted(r)
	}
	s.worker.wake(s)
}

// retry sends refused requests again, one at a time so that they keep their order whichever
// node takes them. It returns true when none is left.
func (s *session) retry() bool {
	for s.inflight == 0 && s.sock.Open() {
		k := slices.IndexFunc(s.queue[s.head:s.next], func(r *request) bool { return r.state == refused })
		if k < 0 {
			s.retrying = false
			return true
		}
		k += s.head
		r := s.queue[k]
		if s.overtaken(r, s.queue[k+1:s.next]) {
			r.complete(string(r.refusal))
			continue
		}
		if !s.send(r) {
			break
		}
		if r.state == inFlight {
			s.worker.stats.Retries++
		}
	}
	return false
}

// overtaken reports whether the server has executed a later write to the same slot, so that
// sending r again would reverse their order. Later reads are simply repeated after r.
// A node that redirects a key executes nothing else for that key.
//
// Rule: P-72.
func (s *session) overtaken(r *request, later []*request) bool {
	if r.refusal == nil || isRedirection(r.refusal) {
		return false
	}
	executed := func(l *request) bool { return l.state == done && !l.local && l.conn != nil && l.slot == r.slot }
	if slices.ContainsFunc(later, func(l *request) bool { return executed(l) && l.writes }) {
		return true
	}
	for _, l := range later {
		if executed(l) && r.writes {
			l.discardReply()
			l.markForRetry()
			l.refusal = nil
		}
	}
	return false
}

// parse decodes a complete reply. A malformed one gives the zero Value.
func parse(reply []byte) resp.Value {
	v, _, _ := resp.Decode(reply, resp.Limits{Depth: 32, Elems: 1 << 22, Bulk: maxRequestSize, Total: maxRequestSize})
	return v
}
