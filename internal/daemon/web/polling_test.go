package web

import (
	"encoding/json"
	"errors"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/event"
	"gosentinel/sentinel/status"
)

// Rule: O-28b.
func TestChanges(t *testing.T) {
	b := newBed(t, nil)
	// poll serves a list as if it had just been read from the core.
	poll := func(cursor string, all ...status.Overview) (names []string, reply changedMasters) {
		_, err := b.overviews(t.Context())
		require.NoError(t, err)
		b.masters.all, b.masters.allAt = all, b.masters.allAt.Add(patience)
		reply, err = b.changesSince(t.Context(), cursor)
		require.NoError(t, err)
		for _, m := range reply.Masters {
			names = append(names, m.Name)
		}
		return names, reply
	}
	one, two := status.Overview{Name: "one"}, status.Overview{Name: "two"}
	names, first := poll("", one, two)
	require.Equal(t, []string{"one", "two"}, names)
	require.True(t, first.Complete)

	one.LastPongMS, two.State = 400, "down"
	names, second := poll(first.Cursor, one, two)
	require.Equal(t, []string{"two"}, names, "a new measurement is no change")
	require.False(t, second.Complete)
	names, _ = poll(second.Cursor, one, two)
	require.Empty(t, names)
	names, _ = poll(first.Cursor, one, two)
	require.Equal(t, []string{"two"}, names, "another client's poll must not hide a change")

	three := status.Overview{Name: "three"}
	names, replaced := poll(second.Cursor, one, three)
	require.Equal(t, []string{"one", "three"}, names)
	require.True(t, replaced.Complete, "a master was removed")
	names, _ = poll(replaced.Cursor, one, three)
	require.Empty(t, names)

	for _, foreign := range []string{"other-1", "1", replaced.Cursor + "000", replaced.Cursor + "x"} {
		names, reply := poll(foreign, one, three)
		require.Len(t, names, 2, foreign)
		require.True(t, reply.Complete, foreign)
	}
}

// Rule: O-28a.
func TestRecentEvents(t *testing.T) {
	b := newBed(t, nil)
	b.Event(event.Event{Name: "+sdown", Master: "mm"})
	b.Event(event.Event{Name: "+sdown", Master: "a/b"})
	b.Event(event.Event{Name: "only in the log", Master: "mm", LogOnly: true})
	b.Event(event.Event{Name: "+odown", Master: "mm"})
	var got recentEvents
	require.NoError(t, json.Unmarshal([]byte(text(t, b.get("/api/v1/events/recent?master=mm"))), &got))
	require.Len(t, got.Events, 2)
	require.Equal(t, "+odown", got.Events[0].Name)
	require.EqualValues(t, b.begun.UnixMilli(), got.CompleteSince)
}

// Rule: O-28a.
func TestEventLogMarksMissingEvents(t *testing.T) {
	var log eventLog
	for at := range status.Moment(keptEvents) {
		log.add(told{At: at + 1, Master: "mm"})
	}
	require.Zero(t, log.latest("", keptEvents).CompleteSince)
	require.EqualValues(t, keptEvents-2, log.latest("mm", 2).CompleteSince)
	log.add(told{At: keptEvents + 1})
	require.Len(t, log.latest("", 2*keptEvents).Events, keptEvents)
	require.EqualValues(t, 1, log.latest("quiet", 1).CompleteSince)
	log.markGap()
	require.Greater(t, log.latest("quiet", 1).CompleteSince, status.Moment(keptEvents))
}

// Rule: O-16.
func TestSignInPrompt(t *testing.T) {
	const login = "Basic dTpw"
	for _, tc := range []struct {
		err                 error
		prompt, login, text string
		status              int
		prompts             bool
	}{
		{ErrNoAuth, "", "", "NOAUTH", http.StatusUnauthorized, true},
		{ErrNoAuth, "", login, "WRONGPASS", http.StatusUnauthorized, true},
		{ErrNoAuth, "never", login, "WRONGPASS", http.StatusUnauthorized, false},
		{errors.New("NOPERM"), "", login, "NOPERM", http.StatusForbidden, false},
		{errors.New("NOPERM"), "again", login, "NOAUTH", http.StatusUnauthorized, true},
	} {
		b := newBed(t, nil)
		b.deny["sentinel"] = tc.err
		r := b.get("/api/v1/masters", promptHeader, tc.prompt, "Authorization", tc.login)
		require.Equal(t, tc.status, r.StatusCode, tc)
		require.Equal(t, tc.prompts, r.Header.Get("WWW-Authenticate") != "", tc)
		require.Contains(t, text(t, r), tc.text)
	}
}
