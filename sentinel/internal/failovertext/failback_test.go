package failovertext

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/status"
)

func TestFailbackReason(t *testing.T) {
	for wait, milliseconds := range map[time.Duration]int64{-time.Second: 0, time.Second: 1000} {
		f := Failback{Target: "a:1", Wait: wait, Attempts: 2}
		data := map[string]any{"target": "a:1", "wait_ms": milliseconds, "attempts": 2}
		require.Equal(t, status.Reason{Code: "failback", OK: status.Neutral, Rule: "G-99", Text: f.String(), Data: data}, f.Reason())
	}
	require.Nil(t, NoFailbackTarget{}.Reason().Data)
}
