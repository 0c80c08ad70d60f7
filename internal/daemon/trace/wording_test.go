package trace

import (
	"bytes"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/command"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/status"
)

// Rule: O-43.
func TestOnlyMessageTextCountsAsRewording(t *testing.T) {
	log := func(name, text string, level event.Level) sentinel.Action {
		return sentinel.Emit{Event: event.Event{Name: name, Payload: text, Level: level}}
	}
	reply := func(v resp.Value) sentinel.Action { return sentinel.Respond{ID: 1, Value: v} }
	mark := func(code, text string) sentinel.Action {
		return sentinel.KeepReport{Report: &status.Report{Marks: []status.Mark{{Code: code, Text: text}}}}
	}
	send := func(mode string) sentinel.Action {
		return &sentinel.Send{Cmds: [][]string{{"CLUSTER", "FAILOVER", mode}}}
	}
	for name, tc := range map[string]struct {
		command            string
		recorded, replayed sentinel.Action
		reworded           bool
	}{
		"log line":          {"", log("", "m1 is over", 2), log("", "m1 ended", 2), true},
		"address in a line": {"", log("", "to 10.0.0.1", 2), log("", "to 10.0.0.2", 2), false},
		"log level":         {"", log("", "m1 is over", 2), log("", "m1 ended", 3), false},
		"event payload":     {"", log("+sdown", "master a", 3), log("+sdown", "master b", 3), false},
		"error":             {"", reply(resp.Err("ERR is alive")), reply(resp.Err("ERR is running")), true},
		"error prefix":      {"", reply(resp.Err("ERR no")), reply(resp.Err("NOQUORUM no")), false},
		"error or success":  {"sentinel|cluster", reply(resp.Err("ERR no")), reply(resp.OK), false},
		"explanation":       {"sentinel|explain", reply(resp.Str("up (B-311)")), reply(resp.Str("up")), true},
		"other reply":       {"info", reply(resp.Str("status=ok")), reply(resp.Str("status=odown")), false},
		"dry run":           {"", reply(resp.List(resp.Str("a: is gone"))), reply(resp.List(resp.Str("a: is down"))), true},
		"dry run verdict":   {"", reply(resp.List(resp.Str("yes"))), reply(resp.List(resp.Str("no"))), false},
		"report text":       {"", mark("stood", "we stand in epoch 1"), mark("stood", "election in epoch 1"), true},
		"report code":       {"", mark("stood", "epoch 1"), mark("voted", "epoch 1"), false},
		"command":           {"", send("FORCE"), send("TAKEOVER"), false},
	} {
		t.Run(name, func(t *testing.T) {
			p := &Player{plain: [2]*encoder{newEncoder(nil), newEncoder(nil)}}
			in := sentinel.Request{ID: 1, Command: &command.Command{FullName: tc.command}}
			texts, ok := p.reworded(in, []sentinel.Effect{{Action: tc.recorded}}, []sentinel.Effect{{Action: tc.replayed}})
			require.Equal(t, tc.reworded, ok)
			if ok {
				require.Len(t, texts, 1, "a tolerated difference must be reported")
			}
		})
	}
}

// Rule: O-43.
func TestRewordedTraceOfAnotherBuildIsReExecuted(t *testing.T) {
	frames, err := newFrameReader(bytes.NewReader(recording(t, false)))
	require.NoError(t, err)
	data := []byte(mark)
	for {
		body, err := frames.next()
		if err == io.EOF {
			break
		}
		require.NoError(t, err)
		frame := append(make([]byte, frameHead), bytes.ReplaceAll(body, []byte("Sentinel ID is"), []byte("Our run id was"))...)
		sealFrame(frame)
		data = append(data, frame...)
	}

	_, err = report(ReportOptions{Path: withHeader(t, data, func(*Header) {})})
	require.ErrorContains(t, err, "the effects differ", "a trace of this build must match exactly")

	text, err := report(ReportOptions{Path: withHeader(t, data, func(h *Header) { h.Build = "other" }), Strict: true})
	require.NoError(t, err)
	require.Contains(t, text, "#1 Our run id was ")
	require.Contains(t, text, "this version: \"Sentinel ID is ")
	require.Contains(t, text, "1 record differed only in message text")
}
