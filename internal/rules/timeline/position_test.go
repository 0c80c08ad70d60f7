package timeline

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: M-82.
func TestQualityOfAPosition(t *testing.T) {
	for want, period := range map[Quality]Period{
		Exact:       {Master: true, From: 1e6, Until: 4.5e6, Confirmed: 4.5e6}, // a rewrite has ended it within the second
		Unconfirmed: {Master: true, From: 1e6, Until: 9e6, Confirmed: 4.5e6},
		Replica:     {From: 1e6, Until: 9e6},
		Ambiguous:   {Master: true, From: 1e6, Until: 9e6, Confirmed: 9e6, Unstamped: true},
	} {
		next := Period{Master: true, From: period.Until, Until: 20e6, Confirmed: 20e6}
		index, quality := period.PositionOf(4, 100).Locate([]Period{period, next})
		require.Equal(t, want, quality)
		require.Zero(t, index)
	}
}

// Rule: M-83.
func TestMistypedPositionIsRefused(t *testing.T) {
	now := time.Unix(1_900_000_000, 0)
	periods := []Period{{From: 1_800_000_000e6, Until: 1_900_000_000e6}}
	text := periods[0].PositionOf(1_850_000_000, 5120).String()
	isAccepted := func(text string) bool {
		position, err := ParsePosition(text, now)
		_, quality := position.Locate(periods)
		return err == nil && quality != Missing
	}
	require.True(t, isAccepted(text))
	for k := range len(text) {
		require.False(t, isAccepted(text[:k]), text[:k])
		typo := text[:k] + "1" + text[k+1:]
		require.Equal(t, typo == text, isAccepted(typo), typo)
	}
	require.False(t, isAccepted(strings.Replace(text, "5120", strings.Repeat("9", 30), 1)))
}
