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

// Rule: M-102.
func TestNodeThatMayServeLoadsItsAppendOnlyFile(t *testing.T) {
	s := Starting{Persistence: AppendOnlyFile, Snapshot: FinalSnapshot, HasAppendOnlyFile: true, MayServe: true}
	require.Equal(t, AsConfigured, s.Decide())
	s.HasAppendOnlyFile = false
	require.Equal(t, FromSnapshot, s.Decide(), "the snapshot is the only data")
}
