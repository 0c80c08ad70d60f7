package survey

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// lateContext ends some time after its deadline, as any context can on a busy machine.
type lateContext struct {
	context.Context
	deadline time.Time
}

func (c lateContext) Deadline() (time.Time, bool) { return c.deadline, true }

func TestQueryThatRunsOutOfTimeEndsWithItsContext(t *testing.T) {
	client, server := net.Pipe()
	defer server.Close()
	a := New(Options{Dial: func(context.Context, string, string) (net.Conn, error) { return client, nil }})
	defer a.Close()
	ending, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()

	_, err := a.Ask(lateContext{ending, time.Now().Add(20 * time.Millisecond)}, "192.0.2.1:26379", "PING")
	require.Error(t, err)
	require.ErrorIs(t, ending.Err(), context.DeadlineExceeded)
}
