package membership

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-15.
func TestStartingDecide(t *testing.T) {
	for found, want := range map[Starting]Start{
		{AppendOnlyFile, NoSnapshot, false}:      AsConfigured,
		{AppendOnlyFile, UnknownSnapshot, false}: FromSnapshot,
		{AppendOnlyFile, UnknownSnapshot, true}:  KeepSnapshot,
		{AppendOnlyFile, OwnSnapshot, true}:      AsConfigured,
		{AppendOnlyFile, FinalSnapshot, true}:    FromSnapshot,
		{Snapshots, UnknownSnapshot, false}:      AsConfigured,
		{NoPersistence, UnknownSnapshot, false}:  KeepSnapshot,
		{NoPersistence, OwnSnapshot, false}:      DiscardSnapshot,
		{NoPersistence, FinalSnapshot, true}:     DiscardSnapshot,
	} {
		require.Equal(t, want, found.Decide(), "%+v", found)
	}
}
