package proxyd

import (
	"gosentinel/internal/proxy/guard"
	"gosentinel/internal/wire/resp"
)

// look asks for a lease, or what an original has to show instead.
//
// Rule: P-11.
func (s *sentinel) look(a guard.Request, holder, master string) {
	if !s.original {
		s.askAs(asked{askLease, a.Serial}, guard.LeaseCommand(holder, a.Serial, a.Duration, false, master)...)
		return
	}
	for _, words := range guard.ObserveCommands(master, s.own) {
		s.askAs(asked{askLook, a.Serial}, words...)
	}
}

// seen takes an answer of an original; whole says that in has all of them.
func (s *sentinel) seen(serial int64, v resp.Value, master string) (in guard.Observation, whole bool) {
	if s.looks = append(s.looks, v); len(s.looks) < len(guard.ObserveCommands(master, s.own)) {
		return in, false
	}
	in, s.own = guard.ParseObservation(s.runID, serial, s.runID, s.own, s.looks)
	s.looks = nil
	return in, true
}
