package chaos

import (
	"fmt"
	"math"
	"math/bits"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"
)

// Each key is a sorted set to which every write adds a new member with ZINCRBY. Additions commute,
// which keeps the search small when many outcomes are unknown, and a write that is executed twice
// shows as a score of 2.

// members is a set of the numbers below 64.
type members uint64

func (m members) lowest() members { return m & -m }

// action is what an operation does to its key.
type action string

const (
	write       action = "write"       // adds a member
	read        action = "read"        // returns all members
	transaction action = "transaction" // adds a member and returns all
	script      action = "script"      // adds a member and returns all
	pop         action = "pop"         // removes and returns the lowest member, or times out
)

// outcome is what the client learned about an operation.
type outcome string

const (
	acknowledged outcome = "acknowledged"
	refused      outcome = "refused" // an error reply: the operation must have had no effect
	unknown      outcome = "unknown" // no reply: it may take effect at any later time, or never
)

type operation struct {
	key       string
	proxy     int
	action    action
	adds      members
	call, end time.Time

	outcome   outcome
	result    members
	malformed bool   // no correct execution gives this reply, such as a score of 2
	detail    string // the error or the malformed reply
}

const clockFormat = "15:04:05.000"

func (o *operation) String() string {
	return fmt.Sprintf("%s to %s proxy%d %s %#x: %s %#x %s", o.call.Format(clockFormat), o.end.Format(clockFormat),
		o.proxy+1, o.action, o.adds, o.outcome, o.result, o.detail)
}

// apply returns the state after o, and the result that o has in the state before.
func (o *operation) apply(before members) (after, result members) {
	switch o.action {
	case write:
		return before | o.adds, 0
	case pop:
		return before &^ before.lowest(), before.lowest()
	}
	return before | o.adds, before | o.adds
}

var model = porcupine.Model{
	Init: func() any { return members(0) },
	Step: func(state, input, _ any) (bool, any) {
		o := input.(*operation)
		after, result := o.apply(state.(members))
		return o.outcome == unknown || !o.malformed && o.result == result, after
	},
}

// checkerTimeout is per key. A check that times out is a violation.
const checkerTimeout = time.Minute

// verdict is the result of checking histories.
type verdict struct {
	checked    int      // operations given to Porcupine
	lost       int      // acknowledged writes
	violations []string // one for each key that is not shown to be linearizable
}

// check adds the history of one key. Its last operation is a read that began after all others ended.
func (v *verdict) check(history []*operation) {
	var operations []porcupine.Operation
	origin := history[0].call
	for _, o := range history {
		if o.outcome == refused || o.outcome == unknown && o.action == read {
			continue
		}
		end := int64(o.end.Sub(origin))
		if o.outcome == unknown {
			end = math.MaxInt64
		}
		operations = append(operations, porcupine.Operation{Input: o, Call: int64(o.call.Sub(origin)), Return: end})
	}
	v.checked += len(operations)
	v.lost += lostWrites(history)
	// Operations with an unknown outcome multiply the search. They may all take effect last, so a
	// history that is linearizable without them is linearizable with them.
	completed := slices.DeleteFunc(slices.Clone(operations), func(o porcupine.Operation) bool { return o.Return == math.MaxInt64 })
	result := porcupine.CheckOperationsTimeout(model, completed, checkerTimeout)
	if result != porcupine.Ok {
		result = porcupine.CheckOperationsTimeout(model, operations, checkerTimeout)
	}
	if result != porcupine.Ok {
		var text strings.Builder
		fmt.Fprintf(&text, "Porcupine's result for key %s is %s:", history[0].key, result)
		for _, o := range history {
			fmt.Fprintf(&text, "\n  %s", o)
		}
		v.violations = append(v.violations, text.String())
	}
}

// lostWrites counts the acknowledged members that the last read lacks and no pop can have removed.
func lostWrites(history []*operation) int {
	var added, popped members
	unknownPops := 0
	for _, o := range history {
		switch {
		case o.action == pop && o.outcome == unknown:
			unknownPops++
		case o.action == pop && o.outcome == acknowledged:
			popped |= o.result
		case o.outcome == acknowledged:
			added |= o.adds
		}
	}
	missing := added &^ popped &^ history[len(history)-1].result
	return max(0, bits.OnesCount64(uint64(missing))-unknownPops)
}

func TestChecker(t *testing.T) {
	added := func(m members, how outcome) *operation { return &operation{action: write, adds: m, outcome: how} }
	saw := func(m members) *operation { return &operation{action: read, outcome: acknowledged, result: m} }
	popped := func(m members, how outcome) *operation { return &operation{action: pop, outcome: how, result: m} }
	for _, tc := range []struct {
		name             string
		history          []*operation
		violations, lost int
	}{
		{"write and pop", []*operation{added(1, acknowledged), added(2, acknowledged), popped(1, acknowledged), saw(2)}, 0, 0},
		{"unknown write takes effect late", []*operation{added(1, unknown), saw(0), saw(1)}, 0, 0},
		{"unknown write has no effect", []*operation{added(1, unknown), saw(0)}, 0, 0},
		{"unknown pop", []*operation{added(1, acknowledged), popped(0, unknown), saw(0)}, 0, 0},
		{"lost write", []*operation{added(1, acknowledged), saw(0)}, 1, 1},
		{"stale read", []*operation{added(1, acknowledged), saw(0), saw(1)}, 1, 0},
		{"read of a write that is rolled back", []*operation{added(1, unknown), saw(1), saw(0)}, 1, 0},
		{"refused write takes effect", []*operation{added(1, refused), saw(1)}, 1, 0},
		{"refused pop takes effect", []*operation{added(1, acknowledged), popped(0, refused), saw(0)}, 1, 1},
		{"member popped twice", []*operation{added(1, acknowledged), popped(1, acknowledged), popped(1, acknowledged), saw(0)}, 1, 0},
		{"malformed reply", []*operation{{action: read, outcome: acknowledged, malformed: true}}, 1, 0},
	} {
		for i, o := range tc.history {
			o.call, o.end = time.Unix(int64(2*i), 0), time.Unix(int64(2*i+1), 0)
		}
		var v verdict
		v.check(tc.history)
		require.Len(t, v.violations, tc.violations, tc.name)
		require.Equal(t, tc.lost, v.lost, tc.name)
	}
}
