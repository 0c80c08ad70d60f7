package membership

// The values of min-replicas-to-write with which an import stops the writes on its source. They are more
// replicas than any master has. Unlike a pause or a demotion, that fails each write visibly, and does not make
// the source's own Sentinels fail over.
const (
	// FenceTemporary ends with the server's process, as any value that an operator sets does.
	FenceTemporary int64 = 1_000_000
	// FenceRequested tells the server's supervisor that the import has finished.
	FenceRequested = FenceTemporary + 1
	// FenceKept is the supervisor's reply: the fence is on its disk.
	FenceKept = FenceTemporary + 2
)

// FenceMaxLag is the min-replicas-max-lag of a fence, which 0 would turn off.
const FenceMaxLag = "10"

// LiftFence is the command that lifts a group's fence. It must be sent to the master.
const LiftFence = "CONFIG SET min-replicas-to-write 0"

// FenceField is the code of the condition, and the field of the reply to SENTINEL REGISTER, that have a Fence.
const FenceField = "fence"

// Fence counts how often a group has been fenced and reopened, so an odd number means fenced. The highest
// number is the latest decision, and overrides that of a server that was down then.
//
// Rule: M-43.
type Fence int64

// MaxFence keeps a reported number far from an overflow.
const MaxFence = 1 << 30

// IsUp reports whether the group must refuse writes.
func (f Fence) IsUp() bool { return f%2 == 1 }

// RelayedFence is what the Sentinels report about a group's Fence. The zero value means that none knows it.
type RelayedFence struct {
	Highest Fence
	// IsBinding says that the server is a replica in sync, so its own number may describe data that it no longer has.
	IsBinding bool
}

// RelayOf combines the reports of all Sentinels.
func RelayOf(reports []Report) (relayed RelayedFence) {
	for _, r := range reports {
		relayed.Highest = max(relayed.Highest, r.Fence)
		relayed.IsBinding = relayed.IsBinding || r.HasFence && r.Role != Master && r.Role != Pending
	}
	return relayed
}

// Next returns a server's Fence, given what the Sentinels relay, and its min-replicas-to-write.
func (f Fence) Next(relayed RelayedFence, minReplicas int64) Fence {
	switch {
	case relayed.IsBinding: // a disk from a fenced group must not fence the group that it has joined
		return relayed.Highest
	case relayed.Highest > f: // an earlier master has seen a later decision
		return relayed.Highest
	case f.IsUp() && minReplicas < FenceTemporary: // the operator has lifted it; a further import only raises the value
		return f + 1
	case !f.IsUp() && (minReplicas == FenceRequested || minReplicas == FenceKept): // any other value is the operator's own
		return f + 1
	}
	return f
}
