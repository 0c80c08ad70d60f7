package engine_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
)

// askedState is the state that a client has asked for, whatever the replies were.
type askedState struct {
	user                                 string
	db                                   int
	resp3, noEvict, tracking, subscribed bool
	isImpossible                         bool

	multi, watching, keyChanged bool
	queue                       []*step
}

// meaningModel compares a finished session with the data on the server.
type meaningModel struct {
	t      *testing.T
	relay  *relay
	steps  []*step
	stored map[string][]int
	asked  askedState
}

func (m *meaningModel) check() {
	m.stored = m.relay.stored()
	for _, s := range m.steps {
		m.apply(s)
		m.asked.keyChanged = m.asked.keyChanged || m.asked.watching && s.endsBatch && s.changesKey
	}
}

func (m *meaningModel) require(holds bool, what string, s *step) {
	m.t.Helper()
	if !holds {
		require.FailNow(m.t, what, "at %.40q, which got %.100q%s", s.text, s.reply, describe(m.steps))
	}
}

func (m *meaningModel) ran(write *step) bool {
	return m.stored[strings.TrimPrefix(write.text, "INCR ")] != nil
}

func (m *meaningModel) apply(s *step) {
	a, words := &m.asked, strings.Split(s.text, " ")
	switch name := words[0]; {
	case slices.Contains(impossibleStates, s.text):
		a.isImpossible = true
	case name == "RESET":
		m.endTransaction(s, false)
		m.asked = askedState{user: "default"}
	case a.multi && (name == "EXEC" || name == "DISCARD"):
		m.endTransaction(s, name == "EXEC")
	case a.multi:
		m.require(s.reply == "" || s.reply == queued || s.reply[0] == '-', "a command of a transaction ran alone", s)
		a.queue = append(a.queue, s)
	case name == "MULTI":
		a.multi = true
	case name == "WATCH":
		a.watching = true
	case name == "UNWATCH":
		a.watching, a.keyChanged = false, false
	case name == "INCR":
		m.checkWrite(s)
		m.require(s.reply == "" || m.ran(s) == (s.reply == integer(1)), "the reply does not say whether the write ran", s)
	case name == "GET" && s.reply != "" && s.reply[0] != '-':
		m.require(a.resp3 == (s.reply == "_\r\n"), "a reply has another protocol", s)
	default:
		a.set(words)
	}
}

func (a *askedState) set(words []string) {
	switch last := words[len(words)-1]; words[0] {
	case "SELECT":
		if db, err := strconv.Atoi(last); err == nil {
			a.db = db
		}
	case "AUTH":
		if last != "wrong" {
			a.user = words[1]
		}
	case "HELLO":
		if a.resp3 = words[1] == "3"; len(words) > 2 {
			a.user = words[3]
		}
	case "SUBSCRIBE", "UNSUBSCRIBE":
		a.subscribed = words[0] == "SUBSCRIBE"
	case "CLIENT":
		if words[1] == "NO-EVICT" {
			a.noEvict = last == "ON"
		} else if words[1] == "TRACKING" {
			a.tracking = last != "OFF"
		}
	}
}

func (m *meaningModel) checkWrite(s *step) {
	if !m.ran(s) {
		return
	}
	a, key := &m.asked, strings.TrimPrefix(s.text, "INCR ")
	flags := m.relay.field(key, "flags")
	m.require(slices.Equal(m.stored[key], []int{a.db}), "a write ran in another database", s)
	m.require(m.relay.field(key, "user") == a.user, "a write ran as another user", s)
	m.require(strings.Contains(flags, "e") == a.noEvict && strings.Contains(flags, "t") == a.tracking, "a write ran with other modes", s)
	m.require(!a.subscribed || a.resp3, "a RESP2 subscriber's write ran", s)
	m.require(!a.isImpossible, "a write ran in a state that the proxy cannot set", s)
}

func (m *meaningModel) endTransaction(end *step, isExec bool) {
	a, result := &m.asked, decode(end.reply)
	ran := len(a.queue) > 0 && m.ran(a.queue[0])
	m.require(!ran || isExec, "a discarded transaction ran", end)
	m.require(!ran || !a.keyChanged, "EXEC ran although a watched key had changed", end)
	m.require(!ran || end.text != falseCondition, "EXEC ran although its condition was false", end)
	m.require(end.reply == "" || ran == (result.Kind == resp.Array), "the reply does not say whether the transaction ran", end)
	// A server too can fail a transaction in these ways, and then does not run its SELECT.
	failedAsOnServer := !isExec || result.Kind <= resp.NullArray && end.reply != "" || strings.HasPrefix(end.reply, "-EXECABORT ")
	for _, s := range a.queue {
		if strings.HasPrefix(s.text, "INCR") {
			m.require(m.ran(s) == ran, "a transaction ran in part", s)
			m.checkWrite(s)
		} else if !failedAsOnServer {
			a.set(strings.Split(s.text, " "))
		}
	}
	a.multi, a.watching, a.keyChanged, a.queue = false, false, false, nil
}
