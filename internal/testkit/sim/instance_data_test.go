package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

// What a restart finds, and by which names, is what redis-server 7.0.15 says.
func TestRestartFindsData(t *testing.T) {
	for _, tc := range []struct {
		name        string
		data        Data
		keys        int64
		offset      int64
		former      bool // master_replid2 is what its data was called
		replicaKeys int64
	}{
		{"the last snapshot", SavedData, 11, 10, true, 11},
		{"an append-only file", LoggedData, 31, 0, false, 31},
		{"nothing", NoData, 0, 0, false, 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			w, m, r, _ := trio(Options{})
			write := func(n int) {
				for range n {
					require.True(t, m.Write(w.rng.Uint64()))
				}
				w.Run(time.Second)
			}
			told := func(i *Instance) replication.Info { return replication.ParseInfo([]byte(i.info())) }
			write(10)
			m.Save()
			write(20)
			was := told(m)
			require.EqualValues(t, 31, was.Keys)
			m.LoadTakes = 100 * time.Millisecond
			m.Crash()
			m.StartWith(tc.data)
			loading := told(m)
			require.True(t, loading.Loading)
			require.Zero(t, loading.Keys, "none is there yet")
			w.Run(m.LoadTakes)
			now := told(m)
			require.False(t, now.Loading)
			require.Equal(t, tc.keys, now.Keys)
			require.Equal(t, tc.offset, now.MasterOffset)
			require.NotEqual(t, was.ReplID, now.ReplID)
			require.Equal(t, tc.former, now.ReplID2 == was.ReplID)
			if tc.former {
				require.Equal(t, tc.offset+1, now.SecondOffset)
				require.Greater(t, told(r).Offset, now.SecondOffset-1, "the replica has more")
			}
			w.Run(3 * time.Second)
			require.Equal(t, tc.replicaKeys, told(r).Keys, "and copies it")
		})
	}
}

// A replica that was restarted from its snapshot is sent what it lacks only.
func TestReplicaGoesOnFromItsSnapshot(t *testing.T) {
	w, m, r, _ := trio(Options{})
	m.Write(1)
	w.Run(time.Second)
	r.Save()
	m.Write(2)
	w.Run(time.Second)
	r.Crash()
	r.StartWith(SavedData)
	require.Equal(t, []uint64{1}, r.Writes())
	w.Run(10 * time.Millisecond)
	require.True(t, r.Synced(), "a full synchronisation takes longer")
	require.Equal(t, []uint64{1, 2}, r.Writes())
}

// What is written while a replica is sent a snapshot reaches it too.
func TestWritesDuringASynchronisation(t *testing.T) {
	w, m, r, _ := trio(Options{})
	r.Crash()
	r.Start(true)
	w.Run(10 * time.Millisecond)
	require.Equal(t, linkSyncing, r.link.state)
	m.Write(1)
	w.Run(100 * time.Millisecond)
	m.Write(2)
	w.Run(100 * time.Millisecond)
	require.Equal(t, m.Writes(), r.Writes())
	require.Equal(t, m.offset, r.offset)
	require.Equal(t, m.keys, r.keys)
}

// A replica that is stopped in the middle of it, and whose master dies meanwhile, has
// no link when it goes on.
func TestSynchronisationEndsWithItsLink(t *testing.T) {
	w, m, r, _ := trio(Options{})
	r.Crash()
	r.Start(true)
	w.Run(10 * time.Millisecond)
	r.Pause()
	m.Crash()
	w.Run(time.Second)
	r.Resume()
	require.False(t, r.Synced())
	require.Empty(t, r.Writes())
}

// An address belongs to the instance that took it last.
func TestAddressChangesHands(t *testing.T) {
	w, m, old, _ := trio(Options{})
	other := w.AddInstance(InstanceOptions{Addr: memberAddr(1, 0), Group: "other"})
	now := w.AddInstance(InstanceOptions{Addr: old.addr, Group: "other", Master: other.addr, Empty: true})
	old.Start(false)
	require.False(t, old.Up())
	require.Same(t, now, w.Instance(old.addr))
	require.NotContains(t, w.Instances(), old)
	w.Run(time.Second)
	require.True(t, now.Synced())
	require.Len(t, m.clients, 1, "it has one replica left")
}
