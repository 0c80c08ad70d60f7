package proxyd

import (
	"context"
	"errors"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/proxy/guard"
	"gosentinel/internal/wire/resp"
)

// holdByHandMost is how long writes are held by hand at most.
const holdByHandMost = time.Minute

var done = resp.Value{Kind: resp.Simple, Str: "OK"}

// order is a request on the control socket. The loop answers it.
type order struct {
	words  []string
	answer chan resp.Value // has room for one
}

// name is the first word, in large letters.
func (q *order) name() string { return strings.ToUpper(q.words[0]) }

// control answers who has opened the control socket, until ctx ends.
//
// Rule: P-110.
func (s *server) control(ctx context.Context, fd int) {
	if conn, err := connOf(fd); err == nil {
		converse(ctx, conn, s.tracking.asked, s.successors)
	}
}

// converse serves a control connection. It passes a hot restart request to successors; if that is nil,
// hot restarts are refused.
func converse(ctx context.Context, conn net.Conn, ask chan<- order, successors chan<- successor) {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	framer, buf, part := resp.Framer{Authenticated: true}, []byte(nil), make([]byte, 1024)
	for {
		args, n, err := framer.Next(buf)
		switch {
		case errors.Is(err, resp.ErrShort):
			n, err := conn.Read(part)
			if err != nil {
				return
			}
			buf = append(buf, part[:n]...)
			continue
		case err != nil:
			_, _ = conn.Write(resp.Append(nil, 2, resp.Err("ERR "+err.Error())))
			return
		}
		q := order{answer: make(chan resp.Value, 1)}
		for _, a := range args {
			q.words = append(q.words, string(a))
		}
		buf = buf[n:]
		if len(q.words) == 0 {
			continue
		}
		if successors != nil && strings.EqualFold(q.words[0], "HANDOVER") {
			to := successor{conn.(*net.UnixConn), q.words, make(chan struct{})}
			select {
			case successors <- to:
				<-to.done
			case <-ctx.Done():
			}
			return
		}
		select {
		case ask <- q:
		case <-ctx.Done():
			return
		}
		select {
		case v := <-q.answer:
			if _, err := conn.Write(resp.Append(nil, 2, v)); err != nil {
				return
			}
		case <-ctx.Done():
			return
		}
	}
}

// control carries out an order; some are answered later.
//
// Rule: P-56, P-110.
func (l *loop) control(ctx context.Context, q order) {
	switch name := q.name(); {
	case name == "PING" && len(q.words) == 1:
		q.answer <- resp.Value{Kind: resp.Simple, Str: "PONG"}
	case name == "STATUS" && len(q.words) == 1:
		q.answer <- l.status()
	case name == serviceOrder:
		go answerService(q, l.engine, l.probe)
	case name == "HOLD" && len(q.words) == 2:
		ms, err := strconv.Atoi(q.words[1])
		if d := time.Duration(ms) * time.Millisecond; err != nil || d <= 0 || d > holdByHandMost {
			q.answer <- resp.Err("ERR HOLD duration must be from 1 to 60000 milliseconds")
		} else if l.leaves {
			q.answer <- resp.Err("ERR hot restart in progress; retry HOLD when it has finished")
		} else {
			h := &l.byHand
			if !h.holds() {
				h.drained = h.drained && !l.shown.CanSend
			}
			h.till, h.holders = time.Now().Add(d), append(h.holders, q.answer)
			l.publish(ctx)
			l.answerHolders()
		}
	case name == "RESUME" && len(q.words) == 1:
		l.resume(ctx)
		q.answer <- done
	default:
		q.answer <- resp.Err("ERR unknown control command or wrong arguments; use STATUS, HOLD <milliseconds>, RESUME or PING")
	}
}

// byHand is a hold that an operator has asked for. The zero value is none.
//
// Rule: P-56.
type byHand struct {
	till    time.Time
	drained bool // no write is in flight
	holders []chan resp.Value
}

func (h *byHand) holds() bool { return !h.till.IsZero() }

// limit stops new writes during a hold. It keeps the lease, so that writes in flight still get their replies.
func (h *byHand) limit(l guard.Lease) guard.Lease {
	l.CanSend = l.CanSend && !h.holds()
	return l
}

// answerHolders replies to the HOLD commands as soon as no write is in flight.
func (l *loop) answerHolders() {
	if !l.byHand.holds() || !l.byHand.drained {
		return
	}
	for _, answer := range l.byHand.holders {
		answer <- done
	}
	l.byHand.holders = nil
}

// checkHold ends a hold whose time is over.
func (l *loop) checkHold(ctx context.Context) {
	if l.byHand.holds() && time.Now().After(l.byHand.till) {
		l.resume(ctx)
	}
}

func (l *loop) resume(ctx context.Context) {
	for _, answer := range l.byHand.holders {
		answer <- resp.Err("ERR HOLD ended before in-flight writes completed")
	}
	l.byHand.till, l.byHand.holders = time.Time{}, nil
	l.publish(ctx)
}

// status is what an operator wants to know first.
func (l *loop) status() resp.Value {
	left := max(0, l.shown.Until-engine.Now())
	known, connected := 0, 0
	for _, s := range l.sentinels {
		if s.twin == nil {
			known++
		}
		if s.conn != nil && s.runID != "" {
			connected++
		}
	}
	state := "writes"
	switch {
	case l.shown.Route.Addr == "":
		state = "no master is known"
	case l.byHand.holds():
		state = "held by hand"
	case !l.shown.CanSend && l.engine.Clients(engine.Main) > 0 && !l.heldAt.IsZero():
		state = "waits for leases"
	case !l.shown.CanSend:
		state = "rests" // leases are requested when a client writes
	}
	return pairsOf(slices.Concat([][2]string{
		{"state", state}, {"master", l.shown.Route.Addr}, {"epoch", strconv.FormatUint(l.shown.Route.Epoch, 10)},
		{"lease-ms-left", strconv.FormatInt(left.Milliseconds(), 10)}, {"sentinels", strconv.Itoa(known)}, {"connected-sentinels", strconv.Itoa(connected)},
		{"clients", strconv.Itoa(l.engine.Clients(engine.Main))}, {"read-only-clients", strconv.Itoa(l.engine.Clients(engine.ReadOnly))},
	}, syncFields(l.syncMode(&l.shown)), l.exposure.statusFields(), l.probe.statusFields(), l.isolation.verdict.statusFields()))
}

// pairsOf are names and values in turn.
func pairsOf(fields [][2]string) resp.Value {
	v := resp.Value{Kind: resp.Array}
	for _, field := range fields {
		v.Elems = append(v.Elems, resp.Value{Kind: resp.Bulk, Str: field[0]}, resp.Value{Kind: resp.Bulk, Str: field[1]})
	}
	return v
}

// connOf takes over a socket.
func connOf(fd int) (net.Conn, error) {
	f := os.NewFile(uintptr(fd), "")
	defer f.Close()
	return net.FileConn(f)
}
