package cluster

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
)

// Rule: CL-60.
func TestCheckForget(t *testing.T) {
	view := &View{Nodes: []Node{{ID: "gone", Failed: true}, {ID: "other"}}}
	for _, tc := range []struct {
		request ForgetRequest
		want    string
	}{
		{ForgetRequest{IsDown: map[string]bool{"other": false}}, ""},
		{ForgetRequest{IsDown: map[string]bool{"other": true}}, "Add FORCE"},
		{ForgetRequest{Force: true}, ""},
		{ForgetRequest{Force: true, Responds: true}, "is running"},
		{ForgetRequest{Force: true, IsBusy: true}, "Another node"},
		{ForgetRequest{Force: true, Open: []Migration{{Slot: 5, Peer: "gone"}}}, "Slot 5"},
		{ForgetRequest{Force: true, Open: []Migration{{Slot: 5, Peer: "gone"}, {Slot: 5, Peer: "other"}}}, ""},
	} {
		tc.request.Node = &view.Nodes[0]
		err := view.CheckForget(&tc.request)
		if tc.want == "" {
			require.NoError(t, err)
			continue
		}
		require.ErrorContains(t, err, tc.want)
	}
}

// Rule: CL-60.
func TestForgetResult(t *testing.T) {
	require.False(t, RefusesForget(resp.Value{Kind: resp.Error, Str: "ERR Unknown node a"}))
	require.True(t, RefusesForget(resp.Value{Kind: resp.Error, Str: "NOPERM"}))

	var r ForgetResult
	require.NoError(t, r.Err())
	r.Refused("b:1", "NOPERM")
	r.TimedOut("a:1")
	require.EqualError(t, r.Err(), "ERR The node is still listed by 2 nodes: a:1 b:1: NOPERM")
}
