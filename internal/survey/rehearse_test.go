package survey

import (
	"bytes"
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/resp"
)

// breaking is a connection that ends before a word goes out on it.
type breaking struct {
	net.Conn
	at string
}

func (c breaking) Write(b []byte) (int, error) {
	if c.at != "" && bytes.Contains(b, []byte(c.at)) {
		_ = c.Close()
		return 0, errors.New("broken pipe")
	}
	return c.Conn.Write(b)
}

// No command is sent without a MULTI before it on the same connection: not if that is
// refused, and not if the connection ends behind it.
//
// Rule: O-72.
func TestRehearse(t *testing.T) {
	for _, tc := range []struct {
		multi        resp.Value
		breaks, want string
		heard        string
	}{
		{resp.OK, "", "QUEUED", "multi slaveof no one ping"},
		{resp.Err("NOPERM no"), "", "NOPERM", "multi"},
		{resp.OK, "SLAVEOF", "", "multi"},
	} {
		var heard []string
		nodes, err := testbed.NewScripted()
		require.NoError(t, err)
		t.Cleanup(func() { nodes.Close() })
		require.NoError(t, nodes.Serve("r:1", func(args []string) []resp.Value {
			heard = append(heard, strings.ToLower(strings.Join(args, " ")))
			if len(heard) == 1 {
				return []resp.Value{tc.multi}
			}
			return []resp.Value{resp.Status("QUEUED")}
		}))
		var dials atomic.Int32
		a := New(Options{Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
			dials.Add(1)
			conn, err := nodes.Dial(ctx, network, address)
			return breaking{conn, tc.breaks}, err
		}})
		answers, err := a.Rehearse(t.Context(), "r:1", [][]string{{"SLAVEOF", "NO", "ONE"}, {"PING"}})
		a.Close()
		if tc.want == "QUEUED" {
			require.NoError(t, err)
			require.Equal(t, "QUEUED", answers[0].Text())
		} else if tc.breaks == "" {
			require.Equal(t, tc.want, Code(err))
			require.Nil(t, answers)
		} else {
			require.Error(t, answers[1].Err)
		}
		require.EqualValues(t, 1, dials.Load())
		require.Equal(t, tc.heard, strings.Join(heard, " "))
	}
}

// A client whose login is refused gets that error for every command.
//
// Rule: O-63.
func TestNotLetIn(t *testing.T) {
	nodes, err := testbed.NewScripted()
	require.NoError(t, err)
	t.Cleanup(func() { nodes.Close() })
	require.NoError(t, nodes.Serve("r:1", func([]string) []resp.Value { return []resp.Value{resp.Err("WRONGPASS invalid username-password pair")} }))
	a := New(Options{Dial: nodes.Dial, Password: "x"})
	t.Cleanup(a.Close)
	for _, answer := range a.AskAll(t.Context(), "r:1", [][]string{{"INFO"}, {"PING"}}) {
		require.Equal(t, "WRONGPASS", Code(answer.Err))
	}
}
