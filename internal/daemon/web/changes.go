package web

import (
	"context"
	"fmt"
	"net/http"
	"reflect"
	"strconv"
	"strings"
	"sync"

	"gosentinel/sentinel/status"
)

// changeIndex records when each master last changed. With it, a client can poll
// thousands of masters every second and receive only the few that differ.
//
// Rule: O-28b.
type changeIndex struct {
	mu        sync.Mutex
	masters   map[string]indexedMaster
	version   uint64 // counts the updates
	removedAt uint64 // the last version that removed a master
}

type indexedMaster struct {
	state     status.Overview
	changedAt uint64
}

type changedMasters struct {
	Masters []status.Overview `json:"masters"`
	// Complete means that Masters replaces the client's list.
	Complete bool   `json:"complete"`
	Cursor   string `json:"cursor"`
}

// withoutMeasurements clears the fields that change all the time on a healthy master.
func withoutMeasurements(o status.Overview) status.Overview {
	o.LastPongMS, o.RTTMicros, o.LagBytes, o.Resources = 0, 0, nil, nil
	return o
}

func (x *changeIndex) update(all []status.Overview) {
	x.version++
	previous, kept := x.masters, 0
	x.masters = make(map[string]indexedMaster, len(all))
	for _, o := range all {
		m, isKnown := previous[o.Name]
		if isKnown {
			kept++
		}
		if state := withoutMeasurements(o); !isKnown || !reflect.DeepEqual(m.state, state) {
			m = indexedMaster{state, x.version}
		}
		x.masters[o.Name] = m
	}
	if kept < len(previous) {
		x.removedAt = x.version
	}
}

// changesSince returns the masters that have changed since the reply that carried cursor.
func (s *Server) changesSince(ctx context.Context, cursor string) (changedMasters, error) {
	x := &s.changes
	x.mu.Lock() // held during the query, so that an older list never follows a newer one
	defer x.mu.Unlock()
	all, err := s.overviews(ctx)
	if err != nil {
		return changedMasters{}, err
	}
	x.update(all)

	// A cursor of another process says nothing about this one. That includes another Sentinel behind the same Service.
	process := strconv.FormatInt(s.begun.UnixNano(), 36) + "-"
	text, isOurs := strings.CutPrefix(cursor, process)
	after, err := strconv.ParseUint(text, 10, 64)
	found := changedMasters{
		Masters:  []status.Overview{},
		Complete: !isOurs || err != nil || after < x.removedAt || after > x.version,
		Cursor:   fmt.Sprint(process, x.version),
	}
	for _, o := range all {
		if found.Complete || x.masters[o.Name].changedAt > after {
			found.Masters = append(found.Masters, o)
		}
	}
	return found, nil
}

func (s *Server) changedMasters(w http.ResponseWriter, r *http.Request) {
	found, err := s.changesSince(r.Context(), r.URL.Query().Get("cursor"))
	give(w, found, err, true, "")
}
