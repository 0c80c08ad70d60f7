package syncrep

import (
	"strings"
	"time"

	"gosentinel/internal/wire/resp"
)

// fitnessPeriod is how often the tests are repeated on one connection.
const fitnessPeriod = 10 * time.Second

// FitnessTest is a test of a permission or setting that the mode depends on and that INFO does not show.
type FitnessTest uint8

// The tests.
const (
	KillTest    FitnessTest = iota // CLIENT KILL
	FlushTest                      // CONFIG GET repl-diskless-load
	BarrierTest                    // WAIT and PUBLISH
)

// Fitness holds the test results of one server process. A server that denies CLIENT KILL cannot be reconfigured, one
// that denies WAIT or PUBLISH cannot confirm a proxy's writes, and one that deletes its data when a full sync begins
// loses its copy if the master then fails.
//
// Rule: SY-18.
type Fitness struct {
	KillDenied    bool   // its ACL denies CLIENT KILL, which each role change needs
	BarrierDenied bool   // its ACL denies WAIT or PUBLISH; tested only before SENTINEL SET turns the mode on
	EarlyFlush    string // its repl-diskless-load, if that deletes the data before a snapshot has arrived

	testedOn Conn
	testedAt time.Duration
	pending  int // tests in flight on the connection testedOn
}

// IsDue reports whether the tests must run. They run on every new connection and every fitnessPeriod, because ACLs and
// settings can change at run time.
func (f *Fitness) IsDue(now time.Duration, conn Conn) bool {
	return f.testedOn != conn || now >= f.testedAt+fitnessPeriod
}

// Begin starts a round of tests on conn.
func (f *Fitness) Begin(now time.Duration, conn Conn) {
	if f.testedOn != conn {
		f.pending = 0
	}
	f.testedOn, f.testedAt, f.BarrierDenied = conn, now, false
}

// NoteSent records that one more command of the round is in flight.
func (f *Fitness) NoteSent() { f.pending++ }

// IsTesting reports whether a test is in flight on conn.
func (f *Fitness) IsTesting(conn Conn) bool { return f.pending > 0 && f.testedOn == conn }

// NoteReply records the reply to one command of a test.
func (f *Fitness) NoteReply(test FitnessTest, v resp.Value) {
	f.pending = max(0, f.pending-1)
	denied := v.Kind == resp.Error && IsDenial(v.Str)
	switch {
	case test == BarrierTest: // the test has two commands, and a denial of either fails it
		f.BarrierDenied = f.BarrierDenied || denied
	case v.Kind == resp.Error && !denied: // an error such as BUSY proves nothing, so the previous result stays
	case test == KillTest:
		f.KillDenied = denied
	default: // FlushTest, which passes if CONFIG GET is denied
		f.EarlyFlush = ""
		if setting := v.Unfold().Elems; len(setting) == 2 && FlushesEarly(setting[1].Str) {
			f.EarlyFlush = strings.Clone(setting[1].Str)
		}
	}
}
