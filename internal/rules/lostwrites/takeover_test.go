package lostwrites

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

// observe gives the former master an INFO reply with 100 keys, of which 20 expire.
func (t *Takeover) observe(second, offset, changes int64) {
	in := &replication.Info{RunID: "run", ReplID: "id", MasterOffset: offset, Keys: 100, AOFSize: 5000}
	text := fmt.Sprintf("# Persistence\r\nrdb_changes_since_last_save:%d\r\ndb0:keys=100,expires=20,avg_ttl=0\r\n", changes)
	t.Former.Observe(in, text, time.Duration(second)*time.Second)
}

// Rule: D-17.
func TestEvidence(t *testing.T) {
	restart := func(isSameServer bool, keys, aofSize int64) func(*Takeover) {
		return func(x *Takeover) {
			x.IsRestart, x.IsSameServer, x.Kept, x.Keys, x.AOFSize = true, isSameServer, -1, keys, aofSize
		}
	}
	sessions := func(x *Takeover, ttl time.Duration) {
		restart(false, 0, 0)(x)
		in := &replication.Info{RunID: "run", ReplID: "id", Keys: 9}
		x.Former.Observe(in, fmt.Sprintf("db0:keys=9,expires=9,avg_ttl=%d\r\n", ttl.Milliseconds()), 100*time.Second)
		x.At = 110 * time.Second
	}
	// The former master is seen at 90 s and 100 s. It fails at 105 s, and the new one has up to offset 25,000.
	for name, tc := range map[string]struct {
		change func(*Takeover)
		want   string
	}{
		"crash": {func(*Takeover) {}, ""},
		"crash with the usual lag": {func(x *Takeover) {
			x.observe(101, 21_000, 21)
			x.observe(102, 90_000, 99)
			x.DivergedAt, x.ServedUntil = 102*time.Second, 102*time.Second
		}, ""},
		"connected replica far behind": {func(x *Takeover) {
			x.observe(104, 90_000, 99)
			x.Kept, x.DivergedAt, x.ServedUntil = 9000, 104*time.Second, 104*time.Second
		}, "81000 more bytes"},
		"replica seconds behind":        {func(x *Takeover) { x.Kept = 9000 }, "11000 more bytes"},
		"isolated master with writes":   {func(x *Takeover) { x.observe(115, 60_000, 900) }, "35000 more bytes"},
		"idle isolated master":          {func(x *Takeover) { x.observe(9000, 900_000, 20) }, ""},
		"writes before the isolation":   {func(x *Takeover) { x.observe(115, 27_000, 25) }, ""},
		"one write during it":           {func(x *Takeover) { x.observe(110, 25_200, 20); x.observe(120, 25_500, 21) }, "500 more bytes"},
		"synchronous mode":              {func(x *Takeover) { x.observe(115, 60_000, 900); x.IsSynchronous = true }, ""},
		"old snapshot":                  {func(x *Takeover) { x.IsRestart, x.Kept = true, 15_000 }, "5000 more bytes"},
		"snapshot before hellos":        {func(x *Takeover) { x.IsRestart, x.Kept = true, 19_000 }, ""},
		"empty start":                   {restart(false, 0, 0), "0 keys, and the former master had 80"},
		"shorter file":                  {restart(true, 100, 4000), "1000 bytes shorter"},
		"rewritten file":                {func(x *Takeover) { restart(true, 70, 4000)(x); x.AOFBase, x.KeepsBase = 4000, true }, ""},
		"shorter file on Redis 6.2":     {func(x *Takeover) { restart(true, 100, 4000)(x); x.AOFBase = 4000 }, "shorter"},
		"drained queue":                 {func(x *Takeover) { restart(true, 10, 6000)(x); x.AOFBase, x.KeepsBase = 4000, true }, ""},
		"sessions":                      {func(x *Takeover) { sessions(x, time.Hour) }, "had not expired"},
		"expired sessions":              {func(x *Takeover) { sessions(x, time.Second) }, ""},
		"restarted after its isolation": {func(x *Takeover) { x.ReturnedAOFSize = 30_000 }, "20000 more bytes in its append-only file"},
		"restarted after a crash":       {func(x *Takeover) { x.ReturnedAOFSize = 11_000 }, ""},
		"flush before the restart":      {restart(true, 0, 5100), ""},
		"another server's old file":     {restart(false, 30, 9000), "30 keys"},
		"another server's file":         {restart(false, 70, 4000), ""},
		"several failovers ago":         {func(x *Takeover) { x.Kept = -1 }, ""},
	} {
		x := Takeover{Kept: 25_000, DivergedAt: 105 * time.Second, ServedUntil: 105 * time.Second}
		x.Hellos = Hellos{Bytes: 200, Period: 2 * time.Second, Sentinels: 3, Reaching: 1}
		x.observe(90, 10_000, 10)
		x.observe(100, 20_000, 20)
		tc.change(&x)
		require.Contains(t, x.Evidence(), tc.want, name)
		require.Equal(t, tc.want == "", x.Evidence() == "", "%s: %s", name, x.Evidence())
	}
}

// Rule: D-17.
func TestRecordFormat(t *testing.T) {
	const word = "1;5000;YSBi;aDox"
	r, isValid := ParseRecord(word)
	require.True(t, isValid)
	require.Equal(t, Record{5000, "a b", "h:1"}, r)
	require.Equal(t, word, r.String())
	require.True(t, r.IsShown(4000))
	require.False(t, r.IsShown(5000+ShownFor.Milliseconds()))
	for _, bad := range []string{"", "2;5000;YSBi;", "1;x;YSBi;", "1;5000;*;", "1;5000;YSBi", "1;5000;;" + strings.Repeat("YSBi", maxWordBytes)} {
		_, isValid := ParseRecord(bad)
		require.False(t, isValid, bad)
	}
}

// Rule: D-17.
func TestWhichRecordCounts(t *testing.T) {
	const margin = 2 * time.Second
	loss := Record{At: 5000, Text: "lost"}
	require.True(t, Record{At: 5001}.Replaces(loss, margin), "an immediate acknowledgement")
	require.False(t, Record{At: 4999}.Replaces(loss, margin), "an earlier acknowledgement")
	require.False(t, Record{At: 7000, Text: "also lost"}.Replaces(loss, margin), "the same event")
	require.True(t, Record{At: 7001, Text: "lost again"}.Replaces(loss, margin))
}
