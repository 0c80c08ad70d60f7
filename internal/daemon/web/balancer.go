package web

import (
	"context"
	"fmt"
	"math"
	"net"
	"net/http"
	"strings"

	"gosentinel/internal/wire/syntax"
	"gosentinel/sentinel"
	"gosentinel/sentinel/status"
)

// stateHeader is where HAProxy's `http-check send-state` says of which server it
// asks.
const stateHeader = "X-Haproxy-Server-State"

// askedAbout is the address that a load balancer checks, "" for none.
//
// Rule: O-20.
func askedAbout(r *http.Request) (address string) {
	address = r.URL.Query().Get("addr")
	if state := r.Header.Get(stateHeader); address == "" && state != "" {
		fields := map[string]string{}
		for part := range strings.SplitSeq(state, ";") {
			if key, value, found := strings.Cut(strings.TrimSpace(part), "="); found {
				fields[key] = value
			}
		}
		if fields["address"] != "" {
			address = net.JoinHostPort(fields["address"], fields["port"])
		}
	}
	return address
}

// isMaster reports whether t is the master that clients are given.
func (t target) isMaster(o *status.Overview) bool { return t.is(o.Addr.Host, o.Addr.IP, o.Addr.Port) }

// verdict is the answer to a load balancer.
type verdict struct {
	Master   string   `json:"master"`
	Address  string   `json:"address"`
	OK       bool     `json:"ok"`
	Why      string   `json:"why,omitempty"`
	Replicas []string `json:"replicas,omitempty"`
}

func (v *verdict) send(w http.ResponseWriter) {
	code := http.StatusOK
	if v.OK = v.Why == ""; !v.OK {
		code = http.StatusServiceUnavailable
	}
	answer(w, code, v)
}

// master tells load balancers where writes go.
//
// Rule: O-20.
func (s *Server) master(w http.ResponseWriter, r *http.Request) {
	at, o, ok := s.balanced(w, r)
	if !ok {
		return
	}
	v := verdict{Master: o.Name, Address: o.Address, Why: mastership(r, at, &o)}
	v.send(w)
}

// mastership says why writes must not go to an address, "" if they may.
func mastership(r *http.Request, at target, o *status.Overview) string {
	switch {
	case at.text != "" && !at.isMaster(o):
		if o.SwitchedAt != 0 {
			return at.text + " is not the master; the master last changed at " + o.SwitchedAt.String()
		}
		return at.text + " is not the master"
	// From its promotion on the new master is answered for, though the old one is still down.
	case o.ODown && !o.Failing:
		return o.Why
	case !r.URL.Query().Has("strict"):
	case o.SDown && !o.Failing, o.State == "tilt":
		return o.Why
	case o.Usable < o.Needed:
		return fmt.Sprintf("too few usable Sentinels to fail over: %d of %d, %d needed", o.Usable, o.Sentinels, o.Needed)
	}
	return ""
}

// balanced reads a request of a load balancer; false after it was answered.
func (s *Server) balanced(w http.ResponseWriter, r *http.Request) (at target, o status.Overview, ok bool) {
	at, ok = s.newTarget(r.Context(), askedAbout(r))
	if !ok {
		refuse(w, http.StatusBadRequest, fmt.Sprintf("invalid server address %q: expected host:port", at.text))
		return at, o, false
	}
	if age := s.o.Age(); age > fresh {
		busy(w, ErrBusy)
		return at, o, false
	}
	o, ok, err := s.overview(r.Context(), s.pathName(r))
	if err != nil {
		busy(w, err)
		return at, o, false
	}
	if !ok {
		refuse(w, http.StatusNotFound, noMaster)
	}
	return at, o, ok
}

// replica tells load balancers where reads may go.
//
// Rule: O-21, O-22.
func (s *Server) replica(w http.ResponseWriter, r *http.Request) { s.reads(w, r, false) }

func (s *Server) readOnly(w http.ResponseWriter, r *http.Request) { s.reads(w, r, true) }

func (s *Server) reads(w http.ResponseWriter, r *http.Request, orMaster bool) {
	at, o, ok := s.balanced(w, r)
	if !ok {
		return
	}
	v := verdict{Master: o.Name, Address: at.text}
	if orMaster && at.text != "" && at.isMaster(&o) {
		v.Why = mastership(r, at, &o)
		v.send(w)
		return
	}
	most, ok := lag(r.URL.Query().Get("lag"))
	if !ok {
		refuse(w, http.StatusBadRequest, fmt.Sprintf("invalid lag parameter %q: expected a size such as 4096 or 1mb", r.URL.Query().Get("lag")))
		return
	}
	d, err := s.detail(r.Context(), o.Name)
	if err != nil {
		busy(w, err)
		return
	}
	v.Why = "no healthy replica of " + o.Name
	if at.text != "" {
		v.Why = at.text + " is not a known replica of " + o.Name
	}
	for i := range d.ReplicaList {
		x := &d.ReplicaList[i]
		why := unfit(x, &o, most)
		if at.text != "" && at.is(x.Addr.Host, x.Addr.IP, x.Addr.Port) {
			v.Why = why
		}
		if why == "" {
			v.Replicas = append(v.Replicas, x.Replica)
		}
	}
	if at.text == "" && len(v.Replicas) > 0 {
		v.Why = ""
	}
	v.send(w)
}

// maxInfoAge is how old the INFO of a replica may be that is vouched for, in ms.
const maxInfoAge = 15000

// unfit says why reads should not go to a replica, "" if they may.
func unfit(x *status.ReplicaDetail, o *status.Overview, most int64) string {
	switch {
	case !x.Announced:
		return x.Replica + " has replica-announced set to no"
	case x.State != "up":
		return x.Replica + " is " + x.State
	case !x.LinkUp:
		return x.Replica + " reports that its master link is down"
	case !x.FollowsMaster:
		return x.Replica + " replicates from " + x.Follows + ", not from the master " + o.Address
	case x.InfoAgeMS == nil || *x.InfoAgeMS > maxInfoAge:
		return fmt.Sprintf("%s has not replied to INFO in the last %d s", x.Replica, maxInfoAge/1000)
	case most >= 0 && x.LagBytes == nil:
		return x.Replica + " has an unknown replication lag"
	case most >= 0 && *x.LagBytes > most:
		return fmt.Sprintf("%s has a replication lag of %d B, above the limit of %d B", x.Replica, *x.LagBytes, most)
	}
	return ""
}

// lag reads a number of bytes with a unit as in sentinel.conf; -1 for "".
func lag(text string) (bytes int64, ok bool) {
	if text == "" {
		return -1, true
	}
	bytes, err := syntax.Size(text, 0, math.MaxInt64)
	return bytes, err == nil
}

func (s *Server) detail(ctx context.Context, name string) (d status.Detail, err error) {
	err = s.o.Core.Look(ctx, func(c *sentinel.Core) { d, _ = c.Detail(name) })
	return d, err
}
