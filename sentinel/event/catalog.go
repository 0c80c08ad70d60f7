package event

// Type identifies a named event.
type Type uint8

// The named events. A constant that ends in End stands for the "-" event that ends the condition
// of a "+" event, except for FailoverEnd. One that ends in Heard stands for a change that a peer
// has announced, and has the same name as the event for this Sentinel's own change.
const (
	Monitor Type = iota
	MonitorEnd
	ResetMaster
	Set
	Slave
	Sentinel
	SentinelAddressSwitch
	SentinelAddressUpdate
	SentinelInvalidAddr
	Reboot
	RoleChangeRight
	RoleChangeWrong
	SDown
	SDownEnd
	ODown
	ODownEnd
	NewEpoch
	NewEpochHeard
	VoteForLeader
	TryFailover
	ElectedLeader
	FailoverStateSelectSlave
	SelectedSlave
	FailoverStateSendSlaveofNoone
	FailoverStateWaitPromotion
	PromotedSlave
	FailoverStateReconfSlaves
	SlaveReconfSent
	SlaveReconfInprog
	SlaveReconfDone
	SlaveReconfSentTimeout
	FailoverEndForTimeout
	SlaveReconfSentBe
	FailoverEnd
	SwitchMaster
	SwitchMasterHeard
	ConfigUpdateFrom
	ConvertToSlave
	FixSlaveConfig
	FailoverAbortNotElected
	FailoverAbortNoGoodSlave
	FailoverAbortSlaveTimeout
	Tilt
	TiltEnd
	ScriptError
	ScriptTimeout
	ScriptChild
	ScriptChildEnd
	CmdLinkReconnection
	PubsubLinkReconnection
	TLSIdentityMismatch
	typeCount
)

// Gate says which pending state writes must finish before an event is published.
//
// Rule: E-40.
type Gate uint8

const (
	// GateAll waits for every pending write, because the event may reveal that state.
	GateAll Gate = iota
	// GateAddress is for an observation of another instance. Its payload has the master's address,
	// so it waits only while a switch by this Sentinel is being saved.
	GateAddress
	// GateOpen never waits. Either a peer has already saved the state that the event reveals, or the
	// event reveals nothing that must be durable.
	GateOpen
)

// catalog describes every named event.
//
// Rule: behaviour.md 9.2.
var catalog = [typeCount]struct {
	name           string
	level          Level
	gate           Gate
	isFailoverStep bool
}{
	Monitor:                       {name: "+monitor", level: LevelWarning},
	MonitorEnd:                    {name: "-monitor", level: LevelWarning},
	ResetMaster:                   {name: "+reset-master", level: LevelWarning},
	Set:                           {name: "+set", level: LevelWarning},
	Slave:                         {name: "+slave", level: LevelNotice},
	Sentinel:                      {name: "+sentinel", level: LevelNotice},
	SentinelAddressSwitch:         {name: "+sentinel-address-switch", level: LevelNotice},
	SentinelAddressUpdate:         {name: "+sentinel-address-update", level: LevelNotice},
	SentinelInvalidAddr:           {name: "+sentinel-invalid-addr", level: LevelNotice},
	Reboot:                        {name: "+reboot", level: LevelNotice},
	RoleChangeRight:               {name: "+role-change", level: LevelVerbose},
	RoleChangeWrong:               {name: "-role-change", level: LevelVerbose},
	SDown:                         {name: "+sdown", level: LevelWarning, gate: GateAddress},
	SDownEnd:                      {name: "-sdown", level: LevelWarning, gate: GateAddress},
	ODown:                         {name: "+odown", level: LevelWarning, gate: GateAddress},
	ODownEnd:                      {name: "-odown", level: LevelWarning, gate: GateAddress},
	NewEpoch:                      {name: "+new-epoch", level: LevelWarning},
	NewEpochHeard:                 {name: "+new-epoch", level: LevelWarning, gate: GateOpen},
	VoteForLeader:                 {name: "+vote-for-leader", level: LevelWarning},
	TryFailover:                   {name: "+try-failover", level: LevelWarning, isFailoverStep: true},
	ElectedLeader:                 {name: "+elected-leader", level: LevelWarning, isFailoverStep: true},
	FailoverStateSelectSlave:      {name: "+failover-state-select-slave", level: LevelWarning, isFailoverStep: true},
	SelectedSlave:                 {name: "+selected-slave", level: LevelWarning, isFailoverStep: true},
	FailoverStateSendSlaveofNoone: {name: "+failover-state-send-slaveof-noone", level: LevelNotice},
	FailoverStateWaitPromotion:    {name: "+failover-state-wait-promotion", level: LevelNotice},
	PromotedSlave:                 {name: "+promoted-slave", level: LevelWarning, isFailoverStep: true},
	FailoverStateReconfSlaves:     {name: "+failover-state-reconf-slaves", level: LevelWarning, isFailoverStep: true},
	SlaveReconfSent:               {name: "+slave-reconf-sent", level: LevelNotice},
	SlaveReconfInprog:             {name: "+slave-reconf-inprog", level: LevelNotice},
	SlaveReconfDone:               {name: "+slave-reconf-done", level: LevelNotice},
	SlaveReconfSentTimeout:        {name: "-slave-reconf-sent-timeout", level: LevelNotice},
	FailoverEndForTimeout:         {name: "+failover-end-for-timeout", level: LevelWarning, isFailoverStep: true},
	SlaveReconfSentBe:             {name: "+slave-reconf-sent-be", level: LevelNotice},
	FailoverEnd:                   {name: "+failover-end", level: LevelWarning, isFailoverStep: true},
	SwitchMaster:                  {name: "+switch-master", level: LevelWarning},
	SwitchMasterHeard:             {name: "+switch-master", level: LevelWarning, gate: GateOpen},
	ConfigUpdateFrom:              {name: "+config-update-from", level: LevelWarning, gate: GateOpen},
	ConvertToSlave:                {name: "+convert-to-slave", level: LevelNotice},
	FixSlaveConfig:                {name: "+fix-slave-config", level: LevelNotice},
	FailoverAbortNotElected:       {name: "-failover-abort-not-elected", level: LevelWarning, isFailoverStep: true},
	FailoverAbortNoGoodSlave:      {name: "-failover-abort-no-good-slave", level: LevelWarning, isFailoverStep: true},
	FailoverAbortSlaveTimeout:     {name: "-failover-abort-slave-timeout", level: LevelWarning, isFailoverStep: true},
	Tilt:                          {name: "+tilt", level: LevelWarning, gate: GateOpen},
	TiltEnd:                       {name: "-tilt", level: LevelWarning, gate: GateOpen},
	ScriptError:                   {name: "-script-error", level: LevelWarning},
	ScriptTimeout:                 {name: "-script-timeout", level: LevelWarning},
	ScriptChild:                   {name: "+script-child"},
	ScriptChildEnd:                {name: "-script-child"},
	CmdLinkReconnection:           {name: "-cmd-link-reconnection"},
	PubsubLinkReconnection:        {name: "-pubsub-link-reconnection"},
	TLSIdentityMismatch:           {name: "-tls-identity-mismatch", level: LevelWarning, gate: GateAddress},
}

// Name is the event's Pub/Sub channel and the first word of its log line.
func (t Type) Name() string { return catalog[t].name }

// Level is the event's log level. An event at LevelDebug is logged but not published.
func (t Type) Level() Level { return catalog[t].level }

// Gate says which state writes the event waits for.
func (t Type) Gate() Gate { return catalog[t].gate }

// IsFailoverStep reports whether the event is a warning about the progress of this Sentinel's
// failover attempt.
func (t Type) IsFailoverStep() bool { return catalog[t].isFailoverStep }

// IsSwitch reports whether the event gives clients a new master address.
func (t Type) IsSwitch() bool { return t == SwitchMaster || t == SwitchMasterHeard }

// Levels returns the level of every named event, by name.
func Levels() map[string]Level {
	all := make(map[string]Level)
	for _, row := range catalog {
		all[row.name] = row.level
	}
	return all
}
