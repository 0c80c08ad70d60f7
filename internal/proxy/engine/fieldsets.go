package engine

import (
	"slices"

	"gosentinel/internal/wire/resp"
)

// The fieldsets of Redis's HIMPORT belong to a connection. The proxy keeps the commands that define and
// discard them as modes, so that each server connection of the client has the same fieldsets.
//
// Rule: P-123.

// compactEvery is the number of modes between two compactions, which parse all of them.
const compactEvery = 64

func changesFieldsets(c *command) bool {
	return c.Name == "himport|prepare" || c.Name == "himport|discard" || c.Name == "himport|discardall"
}

func (s *session) changeFieldsets(c *command) {
	s.compactModes(len(c.raw))
	s.setMode(c)
}

// fieldsetEditor records a command that has succeeded in a transaction. Its connection then gets the
// command again, which leaves the same fieldsets.
func (s *session) fieldsetEditor(c *command) func(*request) {
	raw := string(c.raw)
	return func(*request) {
		st := s.ensureState()
		s.compactModes(len(raw))
		if st.modesSize()+len(raw) > maxModesSize {
			s.ending = true // another server connection would lack the change
			return
		}
		st.modes = append(st.modes, raw)
		s.markStale(nil)
	}
}

// compactModes forgets the fieldsets that have been discarded or replaced, so that a client can do so
// indefinitely. next is the size of the mode that will follow.
func (s *session) compactModes(next int) {
	st := s.state
	if st == nil || len(st.modes)%compactEvery != 0 && st.modesSize()+next <= maxModesSize {
		return
	}
	// A connection that is behind may still have such a fieldset, and needs the command that discards it.
	if slices.ContainsFunc(s.own, func(c *conn) bool { return c.modes < len(st.modes) }) {
		return
	}
	st.modes = withoutDeadFieldsets(st.modes)
	for _, c := range s.own {
		c.modes = len(st.modes)
	}
}

// withoutDeadFieldsets keeps the last HIMPORT PREPARE of each fieldset that exists, and all other modes.
func withoutDeadFieldsets(modes []string) (kept []string) {
	decided, allDiscarded := map[string]bool{}, false
	for _, mode := range slices.Backward(modes) {
		switch words := resp.FirstWords([]byte(mode), 3); {
		case !is(words[0], "himport"):
			kept = append(kept, mode)
		case is(words[1], "discardall"):
			allDiscarded = true
		case !allDiscarded && !decided[string(words[2])]:
			decided[string(words[2])] = true
			if is(words[1], "prepare") {
				kept = append(kept, mode)
			}
		}
	}
	slices.Reverse(kept)
	return kept
}
