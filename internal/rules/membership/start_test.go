package membership

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-15.
func TestStartingDecide(t *testing.T) {
	for found, want := range map[Starting]Start{
		{AppendOnlyFile, NoSnapshot, false, false, 0}:      AsConfigured,
		{AppendOnlyFile, UnknownSnapshot, false, false, 0}: FromSnapshot,
		{AppendOnlyFile, UnknownSnapshot, true, false, 0}:  KeepSnapshot,
		{AppendOnlyFile, OwnSnapshot, true, false, 0}:      AsConfigured,
		{AppendOnlyFile, FinalSnapshot, true, false, 0}:    FromSnapshot,
		{Snapshots, UnknownSnapshot, false, false, 0}:      AsConfigured,
		{NoPersistence, UnknownSnapshot, false, false, 0}:  KeepSnapshot,
		{NoPersistence, OwnSnapshot, false, false, 0}:      DiscardSnapshot,
		{NoPersistence, FinalSnapshot, true, false, 0}:     DiscardSnapshot,
	} {
		require.Equal(t, want, found.Decide(), "%+v", found)
	}
}

// Rule: M-102.
func TestLargeNodeThatMayServeLoadsItsAppendOnlyFile(t *testing.T) {
	s := Starting{Persistence: AppendOnlyFile, Snapshot: FinalSnapshot, HasAppendOnlyFile: true, MayServe: true, SnapshotBytes: maxServingSnapshot}
	require.Equal(t, FromSnapshot, s.Decide())
	s.SnapshotBytes++
	require.Equal(t, AsConfigured, s.Decide())
	s.MayServe = false
	require.Equal(t, FromSnapshot, s.Decide(), "no client waits for a replica")
	s.MayServe = true
	s.HasAppendOnlyFile = false
	require.Equal(t, FromSnapshot, s.Decide(), "the snapshot is the only data")
}
