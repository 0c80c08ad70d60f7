package diagnose

// Code identifies a kind of finding. Its name is part of the product's interface, and its number is not.
type Code uint8

// docs/guides/troubleshooting.md describes each code.
const (
	CodeNotSaved Code = iota
	CodeNoMajority
	CodeQuorumTooLarge
	CodeQuorumOne
	CodeOneSentinel
	CodeTwoSentinels
	CodeEvenSentinels
	CodeStalePeer
	CodeStaleReplica
	CodeStartFailed
	CodeReloadRejected
	CodeBackupOverdue
	CodeNoCandidate
	CodeForeignData
	CodeNoMinReplicas
	CodeFewGoodReplicas
	CodeHandover
	CodeOriginals
	CodeClaimed
	CodeLostMaster
	CodeHeld
	CodeUnacknowledged
	CodeUnsigned
	CodeForged
	CodeStranger
	CodeStuckFailover
	CodeOpenPort
	CodeClusterNode
	CodeClusterStuck
	CodeNoReplica
	CodeSlotsLost
	CodeTakeoverAlways
	CodeClusterAddress
	CodeClusterRoles
	CodeHostLoss
	CodeClusterUnknown
	CodeReplicaDown
	CodeReplicaLinkDown
	CodePeerDown
	CodeSyncAtRisk
	CodeSyncNoSpare
	CodeClusterDown
	CodeMastersPiledUp
	CodeOutOfMemory
	CodeMemoryNearlyFull
	CodePersistence
	CodeUnmatchedCandidate
	CodeUnmatchedZone
	CodeLoading
	CodeTLSMismatch
	CodeSyncBlocked
	CodeSyncActivating
	CodeSyncMemberMissing
	CodeSyncSettings
	CodeSyncOldProxy
	CodeNeverReached
	CodeSyncLoop
	CodeStalledDisk
	CodeConfigOutdated
	CodeMasterNotPreferred
	CodeLostWrites
	CodeRewriteNeeded
	CodeMemberCount
	CodeUnmappedMaster
	CodeTLSExpiry
	CodeUnmappedReplica
	CodeDiskFull
	CodeIneffectiveSetting
	CodeSlotsMoving
	CodeClock
	CodeProxyError
	CodeUnassigned
	CodeNoMemoryLimit
	CodeProxyRefused
	CodeWritesPaused
	CodeFenced
)

type level uint8

const (
	info level = iota
	warning
)

// codes has the name and the level of each code.
//
// Rule: G-9.
var codes = [...]struct {
	name  string
	level level
}{
	CodeNotSaved:           {"not-saved", warning},
	CodeNoMajority:         {"no-majority", warning},
	CodeQuorumTooLarge:     {"quorum-too-large", warning},
	CodeQuorumOne:          {"quorum-one", info},
	CodeOneSentinel:        {"one-sentinel", info},
	CodeTwoSentinels:       {"two-sentinels", warning},
	CodeEvenSentinels:      {"even-sentinels", info},
	CodeStalePeer:          {"stale-peer", warning},
	CodeStaleReplica:       {"stale-replica", warning},
	CodeMemberCount:        {"member-count", warning},
	CodeStartFailed:        {"start-failed", warning},
	CodeReloadRejected:     {"reload-rejected", warning},
	CodeBackupOverdue:      {"backup-overdue", warning},
	CodeRewriteNeeded:      {"rewrite-needed", warning},
	CodeDiskFull:           {"disk-full", warning},
	CodeConfigOutdated:     {"config-outdated", warning},
	CodeNoCandidate:        {"no-candidate", warning},
	CodeForeignData:        {"foreign-data", warning},
	CodeNoMinReplicas:      {"no-min-replicas", info},
	CodeFewGoodReplicas:    {"few-good-replicas", warning},
	CodeHandover:           {"handover", info},
	CodeOriginals:          {"originals", info},
	CodeClaimed:            {"claimed", warning},
	CodeLostMaster:         {"lost-master", warning},
	CodeHeld:               {"held", warning},
	CodeUnassigned:         {"unassigned", warning},
	CodeUnacknowledged:     {"unacknowledged", warning},
	CodeUnsigned:           {"unsigned", warning},
	CodeForged:             {"forged", warning},
	CodeClock:              {"clock", warning},
	CodeStranger:           {"stranger", warning},
	CodeStuckFailover:      {"stuck-failover", warning},
	CodeOpenPort:           {"open-port", warning},
	CodeClusterNode:        {"cluster-node", info},
	CodeClusterStuck:       {"cluster-stuck", warning},
	CodeNoReplica:          {"no-replica", warning},
	CodeSlotsLost:          {"slots-lost", warning},
	CodeTakeoverAlways:     {"takeover-always", warning},
	CodeClusterAddress:     {"dead-address", warning},
	CodeClusterRoles:       {"roles", info},
	CodeHostLoss:           {"host-loss", warning},
	CodeClusterUnknown:     {"cluster-unknown", warning},
	CodeReplicaDown:        {"replica-down", warning},
	CodeReplicaLinkDown:    {"replica-link-down", warning},
	CodePeerDown:           {"peer-down", warning},
	CodeSyncAtRisk:         {"sync-at-risk", warning},
	CodeSyncNoSpare:        {"sync-no-spare", warning},
	CodeClusterDown:        {"cluster-down", warning},
	CodeMastersPiledUp:     {"masters-piled-up", warning},
	CodeOutOfMemory:        {"out-of-memory", warning},
	CodeMemoryNearlyFull:   {"memory-nearly-full", warning},
	CodeNoMemoryLimit:      {"no-maxmemory", info},
	CodePersistence:        {"persistence", warning},
	CodeUnmatchedCandidate: {"unmatched-candidate", warning},
	CodeUnmatchedZone:      {"unmatched-zone", info},
	CodeLoading:            {"master-loading", warning},
	CodeNeverReached:       {"never-reached", warning},
	CodeTLSMismatch:        {"tls-mismatch", warning},
	CodeTLSExpiry:          {"tls-expiry", warning},
	CodeUnmappedMaster:     {"unmapped-master", warning},
	CodeUnmappedReplica:    {"unmapped-replica", warning},
	CodeStalledDisk:        {"stalled-disk", warning},
	CodeProxyError:         {"proxy-error", warning},
	CodeProxyRefused:       {"proxy-refused", warning},
	CodeWritesPaused:       {"writes-paused", warning},
	CodeFenced:             {"fenced", warning},
	CodeSyncBlocked:        {"sync-blocked", warning},
	CodeSyncActivating:     {"sync-activating", warning},
	CodeSyncMemberMissing:  {"sync-member-missing", warning},
	CodeSyncSettings:       {"sync-settings-differ", warning},
	CodeSyncLoop:           {"sync-loop", warning},
	CodeSyncOldProxy:       {"sync-old-proxy", warning},
	CodeMasterNotPreferred: {"master-not-preferred", info},
	CodeIneffectiveSetting: {"ineffective-setting", info},
	CodeSlotsMoving:        {"slots-moving", info},
	CodeLostWrites:         {"lost-writes", warning},
}

// String returns the name that reports and the log show.
func (c Code) String() string { return codes[c].name }

// IsWarning reports whether findings with this code have the warning level. The others are informational.
func (c Code) IsWarning() bool { return codes[c].level == warning }

// CodeNamed returns the code with a name, if there is one.
func CodeNamed(name string) (Code, bool) {
	for code := range codes {
		if codes[code].name == name {
			return Code(code), true
		}
	}
	return 0, false
}
