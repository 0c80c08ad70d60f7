package trace

import (
	"regexp"
	"slices"
	"strings"

	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel"
)

// Rewording is a message that this build words differently from the build that recorded the trace.
type Rewording struct{ Recorded, Replayed string }

// diagnosticCommands return descriptions of the state for an operator. Their replies have no effect on the core.
var diagnosticCommands = []string{"sentinel|explain", "sentinel|findings", "sentinel|cluster"}

var numbers = regexp.MustCompile(`\d+`)

// reworded reports whether two lists of effects differ only in message text, and returns the texts that differ.
//
// Events, commands, codes, error prefixes and the numbers and addresses within messages must all be equal. Words alone
// cannot prove that two messages mean the same, so the caller must show the returned texts.
//
// Rule: O-43.
func (p *Player) reworded(in sentinel.Input, recorded, replayed []sentinel.Effect) ([]Rewording, bool) {
	var diagnostic *sentinel.Request
	if q, ok := in.(sentinel.Request); ok && slices.Contains(diagnosticCommands, q.Command.FullName) {
		diagnostic = &q
	}
	then, now := messages{diagnostic: diagnostic}, messages{diagnostic: diagnostic}
	if !p.same(then.strip(recorded), now.strip(replayed)) || len(then.texts) != len(now.texts) {
		return nil, false
	}
	var differ []Rewording
	for i, text := range then.texts {
		if text != now.texts[i] {
			differ = append(differ, Rewording{text, now.texts[i]})
		}
	}
	return differ, true
}

// messages separates message text from the rest of a list of effects.
type messages struct {
	diagnostic *sentinel.Request // the input, if it is one of diagnosticCommands
	texts      []string
}

// take saves a message and returns the part of it that a rewording preserves.
func (m *messages) take(text string) string {
	m.texts = append(m.texts, text)
	return strings.Join(numbers.FindAllString(text, -1), " ")
}

// strip returns a copy of effects without message text.
func (m *messages) strip(effects []sentinel.Effect) []sentinel.Effect {
	effects = slices.Clone(effects)
	for i := range effects {
		switch a := effects[i].Action.(type) {
		case sentinel.Emit:
			if a.Event.Name == "" {
				a.Event.Payload = m.take(a.Event.Payload)
				effects[i].Action = a
			}
		case sentinel.Respond:
			a.Value = m.stripReply(a.Value, m.diagnostic != nil && m.diagnostic.ID == a.ID)
			effects[i].Action = a
		case sentinel.KeepReport:
			r := *a.Report
			r.Startup = false // releases up to 0.5.0 do not record it
			r.Marks, r.Candidates = slices.Clone(r.Marks), slices.Clone(r.Candidates)
			for k := range r.Marks {
				r.Marks[k].Text = m.take(r.Marks[k].Text)
			}
			for k := range r.Candidates {
				r.Candidates[k].Because = m.take(r.Candidates[k].Because)
			}
			effects[i].Action = sentinel.KeepReport{Report: &r}
		}
	}
	return effects
}

func (m *messages) stripReply(v resp.Value, diagnostic bool) resp.Value {
	switch {
	case v.Kind == resp.Error:
		prefix, _, _ := strings.Cut(v.Str, " ")
		v.Str = prefix + " " + m.take(v.Str)
	// The whole reply counts as one message: a long one is recorded only as a checksum, and older versions included
	// rule numbers.
	case diagnostic && v.Kind != resp.Simple:
		m.texts = append(m.texts, complete.value(v))
		return resp.Value{}
	// A dry run of SENTINEL FAILOVER returns a list of sentences.
	case v.Kind == resp.Array:
		v.Elems = slices.Clone(v.Elems)
		for i := range v.Elems {
			if e := &v.Elems[i]; e.Kind == resp.Bulk && strings.Contains(e.Str, ": ") {
				e.Str = m.take(e.Str)
			}
		}
	}
	return v
}
