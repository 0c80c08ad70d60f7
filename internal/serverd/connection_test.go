package serverd

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
)

// Rule: M-72.
func TestUnansweredCommandIsRepeatedExceptShutdown(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	h.start("")
	long := strings.Repeat("x", 100_000)
	var calls atomic.Int32
	h.server.on("INFO", func() resp.Value {
		if calls.Add(1) == 1 {
			<-t.Context().Done()
		}
		return resp.Str(long)
	})
	answer, err := h.command(t.Context(), "INFO")
	require.NoError(t, err)
	require.Equal(t, long, answer.Str)

	h.server.on("SHUTDOWN", func() resp.Value {
		<-time.After(2 * fastPoll)
		return resp.OK
	})
	_, err = h.command(t.Context(), "SHUTDOWN", "SAVE")
	require.NoError(t, err)
	require.Len(t, h.server.commands("SHUTDOWN"), 1)
}

// Rule: M-72.
func TestCanceledCommandIsNotSent(t *testing.T) {
	h := newHost(t)
	h.start("")
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	for range 20 { // a select chooses at random
		_, err := h.command(canceled, "SHUTDOWN")
		require.ErrorIs(t, err, context.Canceled)
	}
	h.poll("")
	require.Empty(t, h.server.commands("SHUTDOWN"))
}
