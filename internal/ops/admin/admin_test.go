package admin

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/survey"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/resp"
)

// Rule: O-110, O-63.
func TestReportClassifiesResults(t *testing.T) {
	changed, skipped := Result{Address: "a", Result: Changed}, Result{Address: "b", Result: Skipped}
	require.NoError(t, NewReport([]Result{changed, {Result: Unchanged}, {Result: Planned}}).Err)
	require.Equal(t, Partial, kindOf(t, NewReport([]Result{changed, skipped}).Err))
	require.Equal(t, Partial, kindOf(t, NewReport([]Result{{Result: NotApplied, Partly: true}}).Err))
	require.Equal(t, Failed, kindOf(t, NewReport([]Result{skipped, {Result: NotApplied}}).Err))
	require.Contains(t, SendFailure(os.ErrDeadlineExceeded), "the outcome is unknown")
	require.NoError(t, IncompleteRead(nil, 2))
	require.Equal(t, Partial, kindOf(t, IncompleteRead(make([]Unread, 1), 2)))
	require.Equal(t, Unreachable, kindOf(t, IncompleteRead(make([]Unread, 2), 2)))
}

func kindOf(t *testing.T, err error) Kind {
	t.Helper()
	var typed *Error
	require.ErrorAs(t, err, &typed)
	return typed.Kind
}

// Rule: O-60, O-63.
func TestConnectPrefersASentinelThatCanSave(t *testing.T) {
	network, err := testbed.NewScripted()
	require.NoError(t, err)
	defer network.Close()
	for address, answer := range map[string]resp.Value{"full:1": resp.Str("gosentinel_save_error:ENOSPC\r\n"), "good:1": resp.Str(""), "locked:1": resp.Err("NOAUTH denied")} {
		require.NoError(t, network.Serve(address, func([]string) []resp.Value { return []resp.Value{answer} }))
	}
	c := &Client{Asker: survey.New(survey.Options{Dial: network.Dial}).Patient(time.Minute)}
	defer c.Close()
	connect := func(addresses ...string) error {
		return c.Connect(t.Context(), addresses, time.Now().Add(time.Hour), func(err error) error { return err })
	}
	require.NoError(t, connect("full:1", "good:1"))
	require.Equal(t, "good:1", c.First)
	require.NoError(t, connect("locked:1", "full:1"))
	require.Equal(t, "full:1", c.First)
	require.Equal(t, Unreachable, kindOf(t, connect("locked:1")), "a rejected login is not retried")
}
