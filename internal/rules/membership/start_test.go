package membership

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-15.
func TestStartingDecide(t *testing.T) {
	for found, want := range map[Starting]Start{
		{AppendOnlyFile, NoSnapshot, false, false}:      AsConfigured,
		{AppendOnlyFile, UnknownSnapshot, false, false}: FromSnapshot,
		{AppendOnlyFile, UnknownSnapshot, true, false}:  KeepSnapshot,
		{AppendOnlyFile, OwnSnapshot, true, false}:      AsConfigured,
		{AppendOnlyFile, FinalSnapshot, true, false}:    FromSnapshot,
		{Snapshots, UnknownSnapshot, false, false}:      AsConfigured,
		{NoPersistence, UnknownSnapshot, false, false}:  KeepSnapshot,
		{NoPersistence, OwnSnapshot, false, false}:      DiscardSnapshot,
		{NoPersistence, FinalSnapshot, true, false}:     DiscardSnapshot,
	} {
		require.Equal(t, want, found.Decide(), "%+v", found)
	}
}

// Rule: M-102.
func TestNodeThatMayServeContinuesItsAppendOnlyFile(t *testing.T) {
	s := Starting{Persistence: AppendOnlyFile, Snapshot: FinalSnapshot, HasAppendOnlyFile: true, MayServe: true}
	require.Equal(t, ResumeFromSnapshot, s.Decide())
	s.HasAppendOnlyFile = false
	require.Equal(t, FromSnapshot, s.Decide(), "the snapshot is the only data")
}
