package outbox

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel"
	"gosentinel/sentinel/event"
)

// Rule: E-40.
func TestHangupDoesNotWaitForAStalledWrite(t *testing.T) {
	send := func(link sentinel.LinkID, word string) *sentinel.Send {
		return &sentinel.Send{Link: link, Cmds: [][]string{{word}}}
	}
	var box Outbox
	require.Empty(t, box.Push([]sentinel.Effect{
		{After: 1, Action: send(1, "a")}, {After: 1, Action: send(2, "b")}, {After: 1, Action: sentinel.Hangup{Link: 1}}, {After: 1, Action: send(3, "c")},
	}), "a hangup follows what was sent before it")
	require.Equal(t, []sentinel.Action{sentinel.Hangup{Link: 1}, sentinel.DiskSick{On: true}}, box.Push([]sentinel.Effect{{After: 0, Action: sentinel.DiskSick{On: true}}}))
	require.Equal(t, []sentinel.Action{sentinel.Hangup{Link: 3}}, box.Push([]sentinel.Effect{{After: 0, Action: sentinel.Hangup{Link: 3}}}))
	require.Equal(t, 1, box.Len())
	box.Push([]sentinel.Effect{{After: 0, Action: sentinel.DiskSick{}}})
	require.Equal(t, []sentinel.Action{send(2, "b")}, box.Release(1, true))
	require.Equal(t, []sentinel.Action{sentinel.Hangup{Link: 2}}, box.Push([]sentinel.Effect{{After: 1, Action: sentinel.Hangup{Link: 2}}}))
}

// A held address must not follow a newer one, or clients would return to a former master.
//
// Rule: E-40, B-730.
func TestNewerAddressSupersedesHeldOne(t *testing.T) {
	event := func(name, master, to string) sentinel.Emit {
		return sentinel.Emit{Event: event.Event{Name: name, Master: master, Instance: to}}
	}
	var box Outbox
	box.Push([]sentinel.Effect{
		{After: 1, Action: sentinel.Show{Master: "m", Host: "b"}}, {After: 1, Action: sentinel.Show{Master: "n", Host: "b"}},
		{After: 1, Action: event("+switch-master", "m", "b:1")}, {After: 1, Action: event("+switch-master", "mm", "b:1")}, {After: 1, Action: event("+failover-end", "m", "b:1")},
	})
	box.Push([]sentinel.Effect{{After: 0, Action: event("+switch-master", "m", "c:1")}, {After: 0, Action: sentinel.Show{Master: "m", Host: "c"}}})
	require.Equal(t, []sentinel.Action{
		sentinel.Show{Master: "n", Host: "b"}, event("+switch-master", "mm", "b:1"), event("+failover-end", "m", "b:1"),
	}, box.Release(1, true))
	require.Empty(t, box.heldAddresses)
}

// Rule: C-89, R-8.
func TestReplyAfterWrite(t *testing.T) {
	failure := resp.Err("ERR not saved")
	change := sentinel.Respond{ID: 1, Value: resp.OK, IfNotSaved: failure}
	refused := sentinel.Respond{ID: 1, Value: failure, IfNotSaved: failure}
	vote := sentinel.Respond{ID: 2, Value: resp.Int(1)}
	for _, tc := range []struct {
		name          string
		saved, strict bool
		want          []sentinel.Action
	}{
		{"saved", true, false, []sentinel.Action{change, vote}},
		{"failed", false, false, []sentinel.Action{refused, vote}},
		{"failed with strict-durability", false, true, []sentinel.Action{refused}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var box Outbox
			require.Empty(t, box.Push([]sentinel.Effect{{After: 1, Action: change}, {After: 1, Action: vote}}))
			if tc.strict {
				require.Equal(t, tc.want, box.Refuse(1))
			} else {
				require.Equal(t, tc.want, box.Release(1, tc.saved))
			}
			require.Equal(t, 2-len(tc.want), box.Len())
		})
	}
}

// Rule: E-40.
func TestReleaseKeepsWhatWaitsForALaterWrite(t *testing.T) {
	first, second := sentinel.Respond{ID: 1}, sentinel.Respond{ID: 2}
	var box Outbox
	require.Empty(t, box.Push([]sentinel.Effect{{After: 1, Action: first}, {After: 2, Action: second}}))
	require.Equal(t, []sentinel.Action{first}, box.Release(1, true))
	require.Equal(t, []sentinel.Action{second}, box.Release(2, true))
}
