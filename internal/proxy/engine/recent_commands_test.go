package engine_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The commands in this file are those of Redis 8.12 and Valkey 9.2.

// Rule: P-47.
func TestRecentCommandsSurviveASwitchover(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		c := h.connect()
		for _, command := range []string{"SADDEX b MEMBERS 1 m", "LMOVEM b b LEFT LEFT", "BLESS GET b", "PHGET b p f"} {
			c.roundTrip(s, command)
		}
		c.roundTrip(h.switchOver(s), "GET b")
	})
}

// Rule: P-49.
func TestRecentScansStartAgainOnAnotherServer(t *testing.T) {
	for _, command := range []string{"PHSCAN a path", "BLESS SCAN"} {
		h, s := start(t, master)
		sc := &scan{h.connect(), command, "0"}
		require.False(t, sc.step(s, "0", "77"))
		next := h.switchOver(s)
		require.False(t, sc.step(next, "77", "0"))
		require.True(t, sc.step(next, "0", "0"))
	}
}

// Rule: P-49.
func TestPathCursorIsPassedOn(t *testing.T) {
	h, s := start(t, master)
	c := h.connect().send("PHPATHSCAN a 0")
	s.expect("PHPATHSCAN a 0").reply(array(bulk("1:61"), array()))
	c.expect(array(bulk("1:61"), array()))
	c.roundTrip(h.switchOver(s), "PHPATHSCAN a 1:61")
}

// Rule: P-73.
func TestBlessScanVisitsAllMasters(t *testing.T) {
	h, first, second := startCluster(t)
	sc := &scan{h.connect(), "BLESS SCAN", "0"}
	require.False(t, sc.step(first, "0", "77"))
	require.False(t, sc.step(first, "77", "0"))
	require.True(t, sc.step(second, "0", "0"))
}

// Rule: P-123.
func TestFieldsetsFollowTheMaster(t *testing.T) {
	modes := []string{"HIMPORT PREPARE kept f", "HIMPORT PREPARE gone f", "HIMPORT DISCARD gone"}
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		c := h.connect().send(modes...)
		c.expect(ok, ok, ok)
		require.Equal(t, modes, c.roundTrip(s, "HIMPORT SET b kept 1").modes)
		require.Empty(t, h.connect().roundTrip(s, "HIMPORT SET b kept 1").modes)
		next := h.switchOver(s)
		require.Equal(t, modes, c.roundTrip(next, "HIMPORT SET b kept 1").modes)
		c.send("RESET").expect("+RESET\r\n")
		require.Empty(t, c.roundTrip(next, "HIMPORT SET b kept 1").modes)
	})
}

// Rule: P-123.
func TestFieldsetsReachEveryShard(t *testing.T) {
	h, first, second := startCluster(t)
	c := h.connect().send("HIMPORT PREPARE s f")
	c.expect(ok)
	require.Equal(t, []string{"HIMPORT PREPARE s f"}, c.roundTrip(second, "HIMPORT SET a s 1").modes)
	c.send("HIMPORT DISCARDALL").expect(ok)
	for s, key := range map[*server]string{first: "b", second: "a"} {
		require.Equal(t, []string{"HIMPORT PREPARE s f", "HIMPORT DISCARDALL"}, c.roundTrip(s, "HIMPORT SET "+key+" s 1").modes)
	}
}

// Rule: P-123.
func TestFieldsetFromATransaction(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		c := h.connect().send("MULTI", "HIMPORT PREPARE s f", "HIMPORT PREPARE bad f f", "EXEC")
		results := array(ok, "-ERR duplicate field name in fieldset\r\n")
		s.expect("EXEC HIMPORT PREPARE s f; HIMPORT PREPARE bad f f").reply(results)
		c.expect(ok, queued, queued, results)
		require.Equal(t, []string{"HIMPORT PREPARE s f"}, c.roundTrip(h.switchOver(s), "HIMPORT SET b s 1").modes)
	})
}

// The commands exceed the limit of the modes twice over.
//
// Rule: P-123.
func TestDiscardedFieldsetsAreForgotten(t *testing.T) {
	field := strings.Repeat("f", 20_000)
	h, s := start(t, master)
	c := h.connect().send("HIMPORT PREPARE old f", "HIMPORT DISCARDALL", "CLIENT NO-EVICT ON", "HIMPORT PREPARE kept f", "HIMPORT PREPARE kept g")
	c.expect(ok, ok, ok, ok, ok)
	for i := range 110 {
		c.send(fmt.Sprintf("HIMPORT PREPARE s%d %s", i, field), fmt.Sprintf("HIMPORT DISCARD s%d", i)).expect(ok, ok)
	}
	modes := c.roundTrip(h.switchOver(s), "HIMPORT SET b kept 1").modes
	require.Equal(t, []string{"CLIENT NO-EVICT ON", "HIMPORT PREPARE kept g"}, modes[:2])
	require.Less(t, len(modes), 70)
}

// Rule: P-121, P-123.
func TestFieldsetsInAnOutage(t *testing.T) {
	h, s := start(t, master)
	preparing, discarding := admitted(h, s), admitted(h, s)
	s.crash()
	preparing.send("HIMPORT PREPARE s f").outlastHold().expect(ok)
	discarding.send("HIMPORT DISCARD s", "HIMPORT SET b s 1").outlastHold().expectContains("command not executed")
	discarding.expect(closed)
	s.recoverFromOutage()
	require.Equal(t, []string{"HIMPORT PREPARE s f"}, preparing.roundTrip(s, "HIMPORT SET b s 1").modes)
}
