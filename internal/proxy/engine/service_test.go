package engine_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/proxy/engine"
)

// Rule: O-146.
func TestClientThatGivesUpIsUnserved(t *testing.T) {
	h, s := start(t, master)
	h.SetHold(5 * time.Second)
	h.holdWrites(s)
	c := h.connect().send("SET a 1")
	c.expectNothing()
	require.True(t, h.Service().IsHolding)
	require.Zero(t, h.Service().Unserved)

	h.advance(3 * time.Second)
	c.closeWrite()
	c.expect(closed)
	h.advance(100 * time.Millisecond) // the next retry drops the closed session
	require.False(t, h.Service().IsHolding)
	require.EqualValues(t, 1, h.Service().Unserved)
	require.Contains(t, h.Service().LastError, "clients time out")
}

// Rule: O-146.
func TestRefusedClientCountsAfterAnotherHasLeft(t *testing.T) {
	h := newHarness(t, master)
	limits := roomy
	limits.MaxClients = 1
	h.SetLimits(limits)
	first := h.connect()
	h.connectTo(engine.Main, nil, nil).expect("-ERR max number of clients reached\r\n", closed)
	first.send("QUIT").expect(ok, closed)
	require.Contains(t, h.Service().Failure.Cause, "max-clients")
	require.Empty(t, h.Service().Failure.Cause, "no client has been refused since")
}

// Rule: O-146.
func TestWaitForAReplyIsAFailureRegardlessOfHold(t *testing.T) {
	h, s := start(t, master)
	c := h.connect().send("SET a 1")
	pending := s.expect("SET a 1")
	h.SetHold(0)
	h.advance(time.Second)
	require.Empty(t, h.Service().Failure.Cause)
	h.SetHold(time.Minute)
	h.advance(5 * time.Second)
	require.Equal(t, h.node(s).Name, h.Service().Failure.Server)
	pending.reply(ok)
	c.expect(ok)
	require.Empty(t, h.Service().Failure.Cause)
}
