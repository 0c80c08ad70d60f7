package sentinel

import "gosentinel/sentinel/internal/scripts"

// Level is the importance of an event or log line, as `loglevel` names it.
type Level uint8

// Levels from least to most important; the zero Level is LevelDebug.
const (
	LevelDebug Level = iota
	LevelVerbose
	LevelNotice
	LevelWarning
)

// Event is one thing that happened: a log line `<Name> <Payload>` and, unless
// LogOnly, a message on the channel Name. For LogOnly events Name may be
// empty; the line is then the Payload alone.
//
// The other fields are what the payload of a named event says, so that nobody
// has to parse it; "" and 0 is what it does not say.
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

// eventType is a row of the table of events. One whose name begins with a minus
// is called End where it ends what the one with a plus began.
type eventType uint8

const (
	eventMonitor eventType = iota
	eventMonitorEnd
	eventResetMaster
	eventSet
	eventSlave
	eventSentinel
	eventSentinelAddressSwitch
	eventSentinelAddressUpdate
	eventSentinelInvalidAddr
	eventReboot
	eventRoleChangeRight
	eventRoleChangeWrong
	eventSDown
	eventSDownEnd
	eventODown
	eventODownEnd
	eventNewEpoch
	eventNewEpochHeard
	eventVoteForLeader
	eventTryFailover
	eventElectedLeader
	eventFailoverStateSelectSlave
	eventSelectedSlave
	eventFailoverStateSendSlaveofNoone
	eventFailoverStateWaitPromotion
	eventPromotedSlave
	eventFailoverStateReconfSlaves
	eventSlaveReconfSent
	eventSlaveReconfInprog
	eventSlaveReconfDone
	eventSlaveReconfSentTimeout
	eventFailoverEndForTimeout
	eventSlaveReconfSentBe
	eventFailoverEnd
	eventSwitchMaster
	eventSwitchMasterHeard
	eventConfigUpdateFrom
	eventConvertToSlave
	eventFixSlaveConfig
	eventFailoverAbortNotElected
	eventFailoverAbortNoGoodSlave
	eventFailoverAbortSlaveTimeout
	eventTilt
	eventTiltEnd
	eventScriptError
	eventScriptTimeout
	eventScriptChild
	eventScriptChildEnd
	eventCmdLinkReconnection
	eventPubsubLinkReconnection
	eventTypes // their number
)

// gate is what an event waits for. The zero gate is all that is being written,
// which most may reveal.
//
// Rule: E-40.
type gate uint8

const (
	// gateAddress: it is seen of others, but names their master, whose address may
	// be that of a switch of ours. While that is being written it waits.
	gateAddress gate = iota + 1
	// gateOpen: for nothing. It was heard of a peer, with whom it is durable, or
	// shows nothing that must be.
	gateOpen
)

// events is the table of all events. One that tells now of our own doing, now of
// what was heard of a peer, has a row for each.
//
// Rule: behaviour.md 9.2.
var events = [eventTypes]struct {
	name  string
	level Level // LevelDebug: for the log only
	gate  gate
	rank  scripts.Rank // of its notification script
}{
	eventMonitor:                       {name: "+monitor", level: LevelWarning},
	eventMonitorEnd:                    {name: "-monitor", level: LevelWarning},
	eventResetMaster:                   {name: "+reset-master", level: LevelWarning},
	eventSet:                           {name: "+set", level: LevelWarning},
	eventSlave:                         {name: "+slave", level: LevelNotice},
	eventSentinel:                      {name: "+sentinel", level: LevelNotice},
	eventSentinelAddressSwitch:         {name: "+sentinel-address-switch", level: LevelNotice},
	eventSentinelAddressUpdate:         {name: "+sentinel-address-update", level: LevelNotice},
	eventSentinelInvalidAddr:           {name: "+sentinel-invalid-addr", level: LevelNotice},
	eventReboot:                        {name: "+reboot", level: LevelNotice},
	eventRoleChangeRight:               {name: "+role-change", level: LevelVerbose},
	eventRoleChangeWrong:               {name: "-role-change", level: LevelVerbose},
	eventSDown:                         {name: "+sdown", level: LevelWarning, gate: gateAddress},
	eventSDownEnd:                      {name: "-sdown", level: LevelWarning, gate: gateAddress},
	eventODown:                         {name: "+odown", level: LevelWarning, gate: gateAddress},
	eventODownEnd:                      {name: "-odown", level: LevelWarning, gate: gateAddress},
	eventNewEpoch:                      {name: "+new-epoch", level: LevelWarning},
	eventNewEpochHeard:                 {name: "+new-epoch", level: LevelWarning, gate: gateOpen},
	eventVoteForLeader:                 {name: "+vote-for-leader", level: LevelWarning},
	eventTryFailover:                   {name: "+try-failover", level: LevelWarning, rank: scripts.FailoverStep},
	eventElectedLeader:                 {name: "+elected-leader", level: LevelWarning, rank: scripts.FailoverStep},
	eventFailoverStateSelectSlave:      {name: "+failover-state-select-slave", level: LevelWarning, rank: scripts.FailoverStep},
	eventSelectedSlave:                 {name: "+selected-slave", level: LevelWarning, rank: scripts.FailoverStep},
	eventFailoverStateSendSlaveofNoone: {name: "+failover-state-send-slaveof-noone", level: LevelNotice},
	eventFailoverStateWaitPromotion:    {name: "+failover-state-wait-promotion", level: LevelNotice},
	eventPromotedSlave:                 {name: "+promoted-slave", level: LevelWarning, rank: scripts.FailoverStep},
	eventFailoverStateReconfSlaves:     {name: "+failover-state-reconf-slaves", level: LevelWarning, rank: scripts.FailoverStep},
	eventSlaveReconfSent:               {name: "+slave-reconf-sent", level: LevelNotice},
	eventSlaveReconfInprog:             {name: "+slave-reconf-inprog", level: LevelNotice},
	eventSlaveReconfDone:               {name: "+slave-reconf-done", level: LevelNotice},
	eventSlaveReconfSentTimeout:        {name: "-slave-reconf-sent-timeout", level: LevelNotice},
	eventFailoverEndForTimeout:         {name: "+failover-end-for-timeout", level: LevelWarning, rank: scripts.FailoverStep},
	eventSlaveReconfSentBe:             {name: "+slave-reconf-sent-be", level: LevelNotice},
	eventFailoverEnd:                   {name: "+failover-end", level: LevelWarning, rank: scripts.FailoverStep},
	eventSwitchMaster:                  {name: "+switch-master", level: LevelWarning, rank: scripts.MasterSwitch},
	eventSwitchMasterHeard:             {name: "+switch-master", level: LevelWarning, gate: gateOpen, rank: scripts.MasterSwitch},
	eventConfigUpdateFrom:              {name: "+config-update-from", level: LevelWarning, gate: gateOpen},
	eventConvertToSlave:                {name: "+convert-to-slave", level: LevelNotice},
	eventFixSlaveConfig:                {name: "+fix-slave-config", level: LevelNotice},
	eventFailoverAbortNotElected:       {name: "-failover-abort-not-elected", level: LevelWarning, rank: scripts.FailoverStep},
	eventFailoverAbortNoGoodSlave:      {name: "-failover-abort-no-good-slave", level: LevelWarning, rank: scripts.FailoverStep},
	eventFailoverAbortSlaveTimeout:     {name: "-failover-abort-slave-timeout", level: LevelWarning, rank: scripts.FailoverStep},
	eventTilt:                          {name: "+tilt", level: LevelWarning, gate: gateOpen},
	eventTiltEnd:                       {name: "-tilt", level: LevelWarning, gate: gateOpen},
	eventScriptError:                   {name: "-script-error", level: LevelWarning},
	eventScriptTimeout:                 {name: "-script-timeout", level: LevelWarning},
	eventScriptChild:                   {name: "+script-child"},
	eventScriptChildEnd:                {name: "-script-child"},
	eventCmdLinkReconnection:           {name: "-cmd-link-reconnection"},
	eventPubsubLinkReconnection:        {name: "-pubsub-link-reconnection"},
}

// Events are the names of all events, each with its level.
func Events() map[string]Level {
	all := make(map[string]Level)
	for _, row := range events {
		all[row.name] = row.level
	}
	return all
}
