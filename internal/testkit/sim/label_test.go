package sim

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/base/rng"
	"gosentinel/internal/rules/membership"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
)

// startLabelled starts a server from its append-only file, and does what its supervisor does with a label.
func (i *Instance) startLabelled(label string) {
	i.StartWith(LoggedData)
	i.replID, i.link.downSince = label, i.w.now
	i.changed()
}

// After a stop of the whole group, no mix of labels and worse files loses an acknowledged write.
//
// Rule: M-145, M-146, SY-11.
func TestColdStartWithLabels(t *testing.T) {
	type starts func(i *Instance, label string)
	labelled := (*Instance).startLabelled
	with := func(d Data) starts { return func(i *Instance, _ string) { i.StartWith(d) } }
	for name, servers := range map[string][3]starts{
		"all have the label":              {labelled, labelled, labelled},
		"a replica has a truncated file":  {labelled, with(TornData), labelled},
		"a replica has an older snapshot": {labelled, labelled, with(SavedData)},
		"only the master has the label":   {labelled, with(TornData), with(SavedData)},
		"the master has lost its label":   {with(LoggedData), labelled, with(SavedData)},
		"the master has lost its disk":    {with(NoData), labelled, with(SavedData)},
	} {
		for seed := range uint64(3) {
			t.Run(fmt.Sprint(name, "/", seed), func(t *testing.T) {
				f := startLabelGroup(t, seed)
				w, master := f.w, f.leader()
				order := []*Instance{master}
				for _, i := range w.insts {
					i.Save()
					if i != master {
						order = append(order, i)
					}
				}
				w.Run(2 * time.Second)
				label := stopTogether(t, f)
				acknowledged := w.check.sync.seen
				for k, i := range order {
					servers[k](i, label)
				}
				w.proxies[0].Resume()
				require.Empty(t, f.await(time.Minute))
				require.Equal(t, len(acknowledged), commonPrefix(f.leader().writes, acknowledged), "acknowledged writes are lost")
				require.Empty(t, w.Violations())
			})
		}
	}
}

// Rule: M-145, M-146.
func TestLabelVerdicts(t *testing.T) {
	f := startLabelGroup(t, 0)
	w, master := f.w, f.leader()
	var replicas []*Instance
	for _, i := range w.insts {
		if i != master {
			replicas = append(replicas, i)
		}
	}
	verdict := func(i *Instance, stopping, label string) membership.LabelVerdict {
		var text string
		w.nodes[0].Command(func(v resp.Value) { text = reply.FieldsOf(v)[membership.Label] }, "SENTINEL", "REGISTER", syncGroup,
			i.addr.IP, strconv.Itoa(i.addr.Port), i.runID, "CONDITION", membership.StopRequested, stopping, "CONDITION", membership.Label, label)
		w.Run(100 * time.Millisecond)
		return membership.LabelVerdict(text)
	}
	last, earlier := membership.LabelOf(master.replID, 900), membership.LabelOf(master.replID, 800)
	require.Equal(t, membership.LabelRefused, verdict(replicas[0], "yes", last), "a rolling restart")
	require.Equal(t, membership.LabelRefused, verdict(master, "yes", last), "a replica keeps running")
	require.Empty(t, verdict(replicas[1], "yes", ""))
	require.Equal(t, membership.LabelRefused, verdict(master, "yes", last), "a replica needs a snapshot")
	verdict(replicas[1], "yes", earlier)
	require.Equal(t, membership.LabelPending, verdict(master, "yes", last), "a replica lags")
	verdict(replicas[1], "yes", last)
	require.Equal(t, membership.LabelAccepted, verdict(master, "yes", last))
	require.Equal(t, membership.LabelAccepted, verdict(replicas[0], "yes", last))
	maintain(w, "ON", "600")
	require.Equal(t, membership.LabelRefused, verdict(master, "yes", last), "maintenance")
	maintain(w, "OFF")
	require.Equal(t, membership.LabelAccepted, verdict(master, "yes", last))
	verdict(master, "yes", "")
	require.Equal(t, membership.LabelRefused, verdict(replicas[0], "yes", last), "the master saves a snapshot after all")

	label := stopTogether(t, f)
	master.startLabelled(label)
	replicas[0].startLabelled(label)
	w.Run(2 * time.Second)
	require.Equal(t, membership.LabelPending, verdict(master, "", label), "a server is missing")
	require.Equal(t, membership.LabelRefused, verdict(master, "", membership.LabelOf(w.hex40(), 900)), "another history")
	replicas[1].startLabelled(label)
	w.proxies[0].Resume()
	require.Empty(t, f.await(time.Minute))
	require.Equal(t, membership.LabelAccepted, verdict(replicas[1], "", label), "the master continues from it")
	require.Equal(t, membership.LabelRefused, verdict(replicas[1], "", earlier), "the group has moved on")
}

// Rule: G-101, M-146.
func TestLabelledGroupRejoinsDuringMaintenance(t *testing.T) {
	f := startLabelGroup(t, 0)
	master := f.leader()
	label := stopTogether(t, f)
	maintain(f.w, "ON", "600")
	// The link to the supervisor is no import.
	master.StartWith(LoggedData)
	master.SetPriority(membership.PreparingPriority)
	master.Follow(noMaster.IP, noMaster.Port+1)
	f.w.Run(3 * time.Second)
	master.Follow(noMaster.IP, noMaster.Port)
	master.SetPriority(100)
	for _, i := range f.w.insts {
		i.startLabelled(label)
	}
	f.w.proxies[0].Resume()
	require.Empty(t, f.await(time.Minute))
}

// Rule: M-146.
func TestColdStartWaitsForAReplicasLabel(t *testing.T) {
	f := startLabelGroup(t, 0)
	w, master := f.w, f.leader()
	label := stopTogether(t, f)
	var late *Instance
	for _, i := range w.insts {
		i.startLabelled(label)
		if i != master {
			late = i
		}
	}
	late.SetPriority(membership.PreparingPriority)
	w.proxies[0].Resume()
	w.Run(membership.LabelWait - time.Second)
	require.False(t, master.IsMaster())
	require.True(t, w.RunUntil(time.Minute, master.IsMaster), "a supervisor that hangs blocks the group")
}

func maintain(w *World, words ...string) {
	w.nodes[0].Command(nil, append([]string{"SENTINEL", "MAINTENANCE", syncGroup}, words...)...)
	w.Run(time.Second)
}

func startLabelGroup(t *testing.T, seed uint64) *syncFaults {
	p := &Plan{
		Seed: seed, Masters: 1, Sentinels: 3, Quorum: 2, Replicas: 2, Proxies: 1, Parallel: 2,
		DownAfter: time.Second, Timeout: 6 * time.Second, Sync: &SyncPlan{K: 1},
		Options: Options{Seed: seed, Latency: time.Millisecond, Fsync: time.Millisecond, ExactReplication: true},
	}
	w := p.Make()
	f := &syncFaults{faults: faults{p: p, w: w, r: rng.New(seed)}, k: 1}
	require.Empty(t, f.await(time.Minute))
	return f
}

// stopTogether stops all servers at one position, and returns its label.
func stopTogether(t *testing.T, f *syncFaults) string {
	w, master := f.w, f.leader()
	w.proxies[0].Pause()
	w.Run(100 * time.Millisecond)
	for _, i := range w.insts {
		require.Equal(t, master.writes, i.writes)
		i.Crash()
	}
	label := membership.LabelOf(master.replID, master.offset)
	w.Run(time.Second)
	return label
}

// Rule: M-19, M-146.
func TestDamagedFileIsSpareIfAllOthersHaveItsLabel(t *testing.T) {
	f := startLabelGroup(t, 0)
	w, master := f.w, f.leader()
	label := stopTogether(t, f)
	reliance := func(i *Instance, conditions ...string) (text string) {
		words := []string{"SENTINEL", "REGISTER", syncGroup, i.addr.IP, strconv.Itoa(i.addr.Port), i.runID}
		w.nodes[0].Command(func(v resp.Value) { text = reply.FieldsOf(v)["reliance"] }, append(words, conditions...)...)
		w.Run(100 * time.Millisecond)
		return text
	}
	isSpare := func(label string) bool {
		return reliance(master, "CONDITION", membership.Label, label, "CONDITION", membership.StartFailed, "damaged") == string(membership.Spare)
	}
	for _, i := range w.insts {
		if i != master {
			require.False(t, isSpare(label), "a server is missing")
			i.StartWith(LoggedData)
			w.Run(2 * time.Second)
			require.False(t, isSpare(label), "a server has no label")
			reliance(i, "CONDITION", membership.Label, label)
		}
	}
	require.True(t, isSpare(label))
	require.False(t, isSpare(membership.LabelOf(master.replID, master.offset+1)), "the damaged file has more data")
}

// Rule: M-146, SY-13.
func TestReplicaGetsItsLabelBeforeItsRole(t *testing.T) {
	f := startLabelGroup(t, 0)
	w, master := f.w, f.leader()
	label := stopTogether(t, f)
	var late *Instance
	for _, i := range w.insts {
		i.startLabelled(label)
		if i != master {
			late = i
		}
	}
	w.proxies[0].Resume()
	require.Empty(t, f.await(time.Minute))
	late.Crash()
	late.StartWith(LoggedData)
	late.SetPriority(membership.PreparingPriority)
	w.Run(5 * time.Second)
	require.NotEqual(t, f.leader().replID, late.replID)
	require.True(t, w.RunUntil(2*time.Minute, func() bool { return late.replID == f.leader().replID }), "a supervisor that hangs keeps the replica out")
}
