package syncrep

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
)

// Rule: SY-18.
func TestFitnessReplies(t *testing.T) {
	denied, busy := resp.Value{Kind: resp.Error, Str: "NOPERM no"}, resp.Value{Kind: resp.Error, Str: "BUSY script"}
	load := func(value string) resp.Value { return resp.List(resp.Str("repl-diskless-load"), resp.Str(value)) }
	for name, c := range map[string]struct {
		test    FitnessTest
		replies []resp.Value
		want    Fitness
	}{
		"kill allowed again":  {KillTest, []resp.Value{denied, resp.Int(0)}, Fitness{}},
		"BUSY proves nothing": {KillTest, []resp.Value{denied, busy}, Fitness{KillDenied: true}},
		"half of a barrier":   {BarrierTest, []resp.Value{denied, resp.Int(0)}, Fitness{BarrierDenied: true}},
		"early flush":         {FlushTest, []resp.Value{load("flushdb")}, Fitness{EarlyFlush: "flushdb"}},
		"safe setting":        {FlushTest, []resp.Value{load("flushdb"), load("swapdb")}, Fitness{}},
		"CONFIG GET denied":   {FlushTest, []resp.Value{load("flushdb"), denied}, Fitness{}},
	} {
		var f Fitness
		for _, v := range c.replies {
			f.NoteSent()
			f.NoteReply(c.test, v)
		}
		require.Equal(t, c.want, f, name)
	}
}

// Rule: SY-18.
func TestFitnessIsTestedAgain(t *testing.T) {
	var f Fitness
	f.Begin(0, 1)
	f.NoteSent()
	require.True(t, f.IsTesting(1))
	require.False(t, f.IsDue(fitnessPeriod-1, 1))
	require.True(t, f.IsDue(fitnessPeriod, 1))
	require.True(t, f.IsDue(0, 2))
	f.Begin(0, 2)
	require.False(t, f.IsTesting(2), "the replies on the previous connection are lost")
}
