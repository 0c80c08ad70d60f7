package event

// Level is the importance of an event or log line, as `loglevel` names it.
type Level uint8

// Levels from least to most important; the zero Level is LevelDebug.
const (
	LevelDebug Level = iota
	LevelVerbose
	LevelNotice
	LevelWarning
)

// Event is a log line `<Name> <Payload>` and, unless LogOnly is set, a message on the Pub/Sub
// channel Name. If LogOnly is set, Name may be empty, and the line is then only the Payload.
//
// The other fields repeat the parts of a named event's payload, so that programs need not parse
// it. A part that the payload lacks is "" or 0.
//
// Rule: B-901.
type Event struct {
	Name    string
	Payload string
	Level   Level
	LogOnly bool

	Master   string // the name of the master
	Kind     string // what Instance is: "master", "slave" or "sentinel"
	Instance string // host:port, as shown; in +switch-master the new address
	RunID    string // of a Sentinel
	Epoch    uint64

	// Code identifies some log lines that have no Name, so that a program need not match their wording. Master is
	// set whenever Code is.
	Code LogCode
}

// LogCode identifies a log line independently of its wording.
type LogCode string

// Log lines that report a decision for which Redis Sentinel has no event.
const (
	LogManualFailover       LogCode = "manual-failover"        // SENTINEL FAILOVER was accepted
	LogRoleRestore          LogCode = "role-restore"           // cluster-roles restore starts a switchover to Instance
	LogFailback             LogCode = "failback"               // a coordinated failover to the preferred server starts
	LogDiskSwitchover       LogCode = "disk-switchover"        // a coordinated failover starts because the master's disk has stalled
	LogSyncLossAccepted     LogCode = "sync-loss-accepted"     // FORCE promotes a server in Epoch that may lack acknowledged writes
	LogSyncColdStart        LogCode = "sync-cold-start"        // more than k members have restarted, and one is promoted in Epoch
	LogBestCopyPromoted     LogCode = "best-copy-promoted"     // a server that may lack data is promoted in Epoch
	LogFailoverForced       LogCode = "failover-forced"        // a manual failover continues in Epoch without enough votes
	LogMasterRecovered      LogCode = "master-recovered"       // the leader aborted because the master is responding again
	LogShardFailoverAborted LogCode = "shard-failover-aborted" // a shard's failover lacked votes or was no longer permitted
)

// Line is the text of the event's log line.
func (e Event) Line() string {
	if e.Name == "" {
		return e.Payload
	}
	return e.Name + " " + e.Payload
}
