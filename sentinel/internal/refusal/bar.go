package refusal

// Bar is a reason to exclude a server from promotion, whatever data it has.
//
// Rule: G-16, G-22, G-65, G-85.
type Bar string

func (r Bar) String() string { return string(r) }

// Bars that apply to every failover.
const (
	Forgotten          Bar = "SENTINEL FORGET has removed it"
	MayBeUnrelated     Bar = "it may be an unrelated server"
	MasterOfOthers     Bar = "other Sentinels monitor it as their master"
	SameAsMaster       Bar = "it is the master itself, at another address"
	NodeOptedOut       Bar = "its own configuration excludes it from failover"
	MasterOfOtherShard Bar = "it is a master, but not of this shard"
	NodeReplaced       Bar = "another node replies at its address"
	NodeUnknown        Bar = "no other cluster node knows it"
	FollowsOtherNode   Bar = "it replicates from a node other than this shard's master"
	SourceUnreported   Bar = "it has not yet reported which master it replicates from"
	Excluded           Bar = "the Sentinel configuration excludes it from promotion"
	MayBeExcluded      Bar = "a host name that the Sentinel configuration excludes from promotion is still being resolved"
)

// Bars that follow from the options of a requested failover.
const (
	NotTarget     Bar = "TO names another replica"
	NotReplica    Bar = "a coordinated failover needs a replica"
	NotOnline     Bar = "the master does not list it as online"
	DiskUnproven  Bar = "its disk is not known to be healthy"
	OutOfSync     Bar = "it is not in sync with the master"
	OutdatedFiles Bar = "its append-only file lacks its data until a rewrite ends"
)
