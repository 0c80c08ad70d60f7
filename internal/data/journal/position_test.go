package journal

import (
	"io"
	"log/slog"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/timeline"
)

func flushPositions(t *testing.T, manifest string) (positions []timeline.Position) {
	r, err := Open(Dir(manifest))
	require.NoError(t, err)
	defer r.Close()
	require.NoError(t, r.Events(t.Context(), "", nil, func(e Event) {
		position, found := r.PositionOf(e)
		if found {
			positions = append(positions, position)
		}
	}))
	return positions
}

// dataBefore returns "refused" after an error.
func dataBefore(t *testing.T, manifest string, position timeline.Position) string {
	r, err := Open(Dir(manifest))
	require.NoError(t, err)
	defer r.Close()
	index, quality := position.Locate(r.Periods())
	if quality != timeline.Exact {
		return "refused"
	}
	m, err := r.CutBefore(index, position)
	if err != nil {
		return "refused"
	}
	defer m.Close()
	data, err := io.ReadAll(io.MultiReader(m.Open()))
	require.NoError(t, err)
	return string(data)
}

// Rule: M-83, M-86.
func TestPositionPrecedesItsTransaction(t *testing.T) {
	first, transaction := commands("FLUSHALL", "SET b 1"), commands("MULTI", "SET c 1", "FLUSHALL", "#TS:3", "EXEC")
	manifest, p := stored(t, untilTwo, first+transaction+inFive)
	positions := flushPositions(t, manifest)
	require.Len(t, positions, 3)
	require.Equal(t, untilTwo, dataBefore(t, manifest, positions[0]))
	require.Equal(t, untilTwo+first, dataBefore(t, manifest, positions[1]))
	require.EqualValues(t, 3, positions[1].At)
	require.Equal(t, "refused", dataBefore(t, manifest, p.PositionOf(3, positions[1].Offset+4)), "inside a command")

	p.End = positions[2].Offset
	require.NoError(t, p.save(false))
	require.Len(t, flushPositions(t, manifest), 2, "no sample follows the last flush")

	p.From++
	require.NoError(t, p.save(false))
	require.Equal(t, "refused", dataBefore(t, manifest, positions[0]), "another host has the same bytes")
}

// Rule: M-83.
func TestTruncationNeverGivesAnotherPosition(t *testing.T) {
	text := inThree + inFive
	for size := range len(text) {
		manifest, p := stored(t, untilTwo, text)
		position := flushPositions(t, manifest)[0]
		require.NoError(t, os.Truncate(p.part(2), int64(size)))
		Recover(manifest, timeline.Limits{Age: time.Since(time.Time{})}, slog.New(slog.DiscardHandler))
		require.NoError(t, os.WriteFile(p.part(2), []byte(text[:size]+commands("#TS:9", "SET later 1")+text), 0o600))
		require.Equal(t, "refused", dataBefore(t, manifest, position), "after a cut at byte %d", size)
	}
}
