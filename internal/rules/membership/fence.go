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

// LiftFence is the command that lifts a group's fence. Any one of its servers accepts it.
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

// Next returns a server's Fence, given the highest one that the Sentinels relay, and its min-replicas-to-write.
func (f Fence) Next(relayed Fence, minReplicas int64) Fence {
	switch {
	case relayed > f: // another server has seen a later decision
		return relayed
	case f.IsUp() && minReplicas < FenceTemporary: // the operator has lifted it; a further import only raises the value
		return f + 1
	case !f.IsUp() && (minReplicas == FenceRequested || minReplicas == FenceKept): // any other value is the operator's own
		return f + 1
	}
	return f
}
