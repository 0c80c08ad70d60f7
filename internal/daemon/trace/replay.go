package trace

import (
	"bytes"
	"fmt"
	"io"
	"runtime/debug"
	"time"

	"gosentinel/sentinel"
)

// Moment is one step of a replay.
type Moment struct {
	Number  int           // of the record, from 1
	Since   time.Duration // monotonic time since the file begins
	At      sentinel.Stamp
	Input   sentinel.Input // nil for the start of the core
	Effects []sentinel.Effect
	// Died, if not empty, is the panic in which the core ended, then as now.
	Died string
	// Reworded lists the messages that this build words differently. Effects then has the recorded text.
	Reworded []Rewording
}

// Difference says that the core answered otherwise than when it was recorded.
type Difference struct {
	Moment   Moment            // with the effects of the replay
	Recorded []sentinel.Effect // of a long reply, a checksum only
	Died     string            // the recorded core panicked with this
}

// Error tells where.
func (d *Difference) Error() string {
	return fmt.Sprintf("record %d at +%v: the effects differ", d.Moment.Number, d.Moment.Since)
}

// Player replays one file.
//
// A trace of another build is re-executed as long as this core produces the
// recorded effects, except for message text. From then on the Player returns the
// recorded effects, and RecordedOnly says why.
type Player struct {
	Header Header
	// Limit, if not 0, is the time since the file begins at which the replay
	// ends: what came later is not replayed.
	Limit time.Duration
	// Strict makes a trace of another build fail where it cannot be
	// re-executed, as a trace of this build always does.
	Strict bool
	// RecordedOnly is why re-execution has stopped, or nil while it continues.
	RecordedOnly error
	// Executed is the number of records that were re-executed with the
	// recorded result.
	Executed int

	frames *frameReader
	in     *decoder
	core   *sentinel.Core
	plain  [2]*encoder // to compare effects
	number int
	over   error
}

// Open begins the replay of a file. The error is ErrNotTrace, ErrFormat,
// ErrCut, ErrCorrupt or that of r.
func Open(r io.Reader) (p *Player, err error) {
	p = &Player{in: newDecoder(&seen{}), plain: [2]*encoder{newEncoder(nil), newEncoder(nil)}}
	if p.frames, err = newFrameReader(r); err != nil {
		return nil, err
	}
	if p.Header, err = readHeader(p.frames); err != nil {
		return nil, err
	}
	p.core, p.RecordedOnly = p.Header.newCore()
	if p.RecordedOnly != nil && p.Header.sameBuild() {
		return nil, fmt.Errorf("%w: %v", ErrCorrupt, p.RecordedOnly)
	}
	p.Header.State = nil
	p.in.last = p.Header.At
	return p, nil
}

// Core is the core as the last record left it, or nil once re-execution has
// stopped. It is not to be stepped.
func (p *Player) Core() *sentinel.Core { return p.core }

// Next replays the next record. The error is io.EOF at the end, a *Difference,
// or what is wrong with the file; after an error there is no next record.
func (p *Player) Next() (Moment, error) {
	if p.over != nil {
		return Moment{}, p.over
	}
	m, err := p.next()
	p.over = err
	if err == nil && m.Died != "" {
		p.over = io.EOF
	}
	return m, err
}

func (p *Player) next() (Moment, error) {
	if p.Strict && p.RecordedOnly != nil {
		return Moment{}, p.RecordedOnly
	}
	for !p.in.more() {
		body, err := p.frames.next()
		if err != nil {
			return Moment{}, err
		}
		p.in.open(body)
	}
	r, err := p.in.record()
	if err != nil {
		return Moment{}, p.undecodable(err)
	}
	since := r.at.Mono - p.Header.At.Mono
	if p.Limit != 0 && since > p.Limit {
		return Moment{}, io.EOF
	}
	p.number++
	recorded := Moment{Number: p.number, Since: since, At: r.at, Input: r.in, Effects: r.effects, Died: r.died}
	if (r.in == nil) != (p.number == 1 && p.Header.Segment == 0) {
		return recorded, fmt.Errorf("%w: missing or misplaced start record", ErrCorrupt)
	}
	if p.RecordedOnly != nil {
		return recorded, nil
	}
	m, err := p.execute(recorded)
	if err == nil || p.Strict || p.Header.sameBuild() {
		return m, err
	}
	p.core, p.RecordedOnly = nil, err
	return recorded, nil
}

// undecodable is the error for a record that cannot be decoded although the
// checksum of its frame is correct.
func (p *Player) undecodable(err error) error {
	if p.Header.sameBuild() {
		return fmt.Errorf("%w: %v", ErrCorrupt, err)
	}
	return fmt.Errorf("%w: this program cannot decode record %d (%v), so use the version that recorded it",
		ErrFormat, p.number+1, err)
}

// execute gives the core a recorded input and compares the result.
func (p *Player) execute(recorded Moment) (Moment, error) {
	m := recorded
	if q, ok := m.Input.(sentinel.Request); ok && q.Command == nil {
		return m, fmt.Errorf("record %d has a command that this build does not accept: %s", m.Number, InputText(q))
	}
	m.Effects, m.Died = p.step(m.At, m.Input)
	equal := p.same(recorded.Effects, m.Effects)
	if !equal && !p.Header.sameBuild() {
		if m.Reworded, equal = p.reworded(m.Input, recorded.Effects, m.Effects); equal {
			m.Effects = recorded.Effects
		}
	}
	if !equal || (m.Died != "") != (recorded.Died != "") {
		return m, &Difference{Moment: m, Recorded: recorded.Effects, Died: recorded.Died}
	}
	p.Executed++
	return m, nil
}

// same reports whether effects are the same to the last byte, as far as they
// were kept.
func (p *Player) same(a, b []sentinel.Effect) bool {
	for i, es := range [2][]sentinel.Effect{a, b} {
		p.plain[i].b = p.plain[i].b[:0]
		p.plain[i].effects(es, nil)
	}
	return len(a) == len(b) && bytes.Equal(p.plain[0].b, p.plain[1].b)
}

// step gives the core an input. A panic of the core is a result.
func (p *Player) step(at sentinel.Stamp, in sentinel.Input) (es []sentinel.Effect, died string) {
	defer func() {
		if reason := recover(); reason != nil {
			es, died = nil, fmt.Sprintf("%v\n%s", reason, debug.Stack())
		}
	}()
	if in == nil {
		return p.core.Start(), ""
	}
	return p.core.Step(at, in), ""
}
