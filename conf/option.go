package conf

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/rules/roster"
	"gosentinel/internal/rules/syncrep"
)

// Options are the options of a master. Each has a row in options, by which the
// file, SENTINEL SET, SENTINEL MASTER and recordings know it. New fields go to the
// end: in a recording of an older version they are zero.
type Options struct {
	Quorum          int
	DownAfter       time.Duration // whole milliseconds; default 30 s
	FailoverTimeout time.Duration // default 180 s
	// ParallelSyncs is how many replicas follow a new master at a time;
	// default 1, 0 and negative are kept as written.
	ParallelSyncs        int
	NotificationScript   string  // "" = none
	ClientReconfigScript string  // "" = none
	AuthPass             *Secret // nil = unset; may be set and empty
	AuthUser             *string
	RebootDownAfter      time.Duration // master-reboot-down-after-period; 0 = off
	Renames              []Rename      // in file order
	AdoptHandover        bool          // a master that follows one of its replicas is left for that (G-30); default true
	MaxLag               int           // how many bytes a replica that is promoted may be behind (G-45); 0 = off
	GuardForeign         bool          // instances and Sentinels of others are left alone (G-63 to G-65); default true
	LostMaster           string        // what follows when the master came back with less data (D-10): one of the LostMaster constants
	ForeignReplica       string        // a replica of another data set is promoted "last", the default, or "never" (G-48)
	MinGoodReplicas      int           // how many must be fit for promotion where one is promoted (G-46); 0 = one
	Candidates           []Pair        // what is preferred, by host:port (G-85)
	PreferZone           string        // zones with commas between, the best first (G-85)
	Maintenance          Maintenance   // suspends automatic failover (G-80)
	FailoverLimit        FailoverLimit // how often it may be (G-83)
	HoldWhileStreaming   time.Duration // for how long it is not while its replicas still receive from it (G-47); 0 = off
	RefusedAfter         time.Duration // a master that refuses connections for so long is down (G-52); 0 = off

	// Of clusters only.
	ClusterFailover string // what is done when a shard has lost its master: "watch", "rescue", "crash" or "fast" (CL-31)
	ClusterTakeover string // while others may be serving: "safe", the default: nothing, or "always" (CL-33)
	ClusterRoles    string // "keep", the default, or "restore": masters go back to where they belong (CL-50)
	ClusterRepair   bool   // nodes that dial dead addresses are told the new ones (CL-62)
	ClusterShards   []Pair // labels of shards, by host:port of nodes; the first that is listed is to be the master (CL-5, CL-51)

	SyncReplicas int    // replicas that must have a write before a proxy acknowledges it (SY-1); 0 = off
	SyncRecord   string // the members of the synchronous group, which the Sentinels maintain (SY-2); "" = none

	WaitForBestCopy Wait   // for a missing server that may have a better copy (D-8)
	DataHistory     string // the group's recent replication IDs, which the Sentinel maintains (D-3); "" = none

	Servers AddressList // the declared servers, including the master (M-4)
	Peers   AddressList // the declared Sentinels, including this one (M-5)

	AdoptSource AddressList // servers that may be adopted if the configured master replicates from one (D-12)

	WaitForMaster bool // without a time limit, rather than promote a replica that may have been away for long (D-8)

	ExpectedSentinels int           // including this one (E-71); 0 = off
	ExpectedReplicas  int           // 0 = off
	ForgetAfter       time.Duration // for a member that has been replaced (E-72); default 5 min
	FailbackAfter     time.Duration // 0 = off (G-99)
	FailbackHold      string        // the planned switchover to this master, which the Sentinel maintains; "" = none
	LostWrites        string        // the latest possible loss of writes, which the Sentinel maintains; "" = none
	FormerMasters     string        // the addresses at which a former master or an unrelated server runs, likewise

	UnreachableAfter time.Duration // a master whose host answers nothing for so long is down (G-54); 0 = off
}

// SyncReplicasOption is the name of the option that turns on synchronous mode.
const SyncReplicasOption = "gosentinel-sync-replicas"

// AdoptSourceOption is the name of the option that lets the Sentinels follow the configured master's source.
const AdoptSourceOption = "gosentinel-adopt-source"

// defaults are those of C-52 and behaviour.md section 2.
var defaults = Options{DownAfter: DefaultDownAfter, FailoverTimeout: DefaultFailoverTimeout, ParallelSyncs: DefaultParallelSyncs, AdoptHandover: true, GuardForeign: true,
	ForgetAfter: roster.DefaultForgetAfter, LostMaster: LostMasterAuto, ForeignReplica: "last", ClusterFailover: "rescue", ClusterTakeover: "safe", ClusterRoles: "keep"}

// DefaultOptions are those of a master of which only the quorum is known.
func DefaultOptions(quorum int) Options {
	o := defaults
	o.Quorum = quorum
	return o
}

// Clone is o with lists of its own. What its pointers lead to never changes.
func (o Options) Clone() Options {
	o.Renames, o.Candidates, o.ClusterShards = slices.Clone(o.Renames), slices.Clone(o.Candidates), slices.Clone(o.ClusterShards)
	return o
}

// Option is an option of a master: a line `sentinel <name> <master> <values>`
// and the same name in SENTINEL SET. One of our own has a name that begins with
// gosentinel- there, and a line that is a comment to the original:
// `#gosentinel <rest of the name> <master> <values>`.
type Option struct {
	Name   string
	Alias  string // Valkey's name; "" = the same
	Values int    // how many it takes
	Secret bool   // no event, dump or recording has its value
	Login  bool   // connections to instances are opened with it
	Shown  bool   // by SENTINEL MASTER
	Script string // what is said of a path that is not executable; "" = it is no script
	Of     Scope  // what it can be set of

	form form
	field
}

// Scope is what an option can be set of.
//
// Rule: CL-2.
type Scope uint8

// An option is one of masters and clusters alike, of masters only or of clusters only.
const (
	OfAll Scope = iota
	OfMasters
	OfClusters
)

// IsOf tells whether the option can be set of a master, or of a cluster.
func (o *Option) IsOf(one Scope) bool { return o.Of == OfAll || o.Of == one }

// form is which lines the file has of an option.
type form uint8

const (
	oneLine  form = iota // says any value; the default only in a state file, if it was set at run time
	setLine              // cannot say the default, which is to be unset
	anyLines             // one for each value
	noLine               // it is in that of `monitor`
)

// options are in the order in which they are written and shown.
var options = []Option{
	{Name: "quorum", Values: 1, Shown: true, form: noLine,
		field: number[int]{at: func(o *Options) *int { return &o.Quorum }, unit: 1, least: 1}},
	{Name: "down-after-milliseconds", Values: 1,
		field: millis(func(o *Options) *time.Duration { return &o.DownAfter }, 1, msgTime)},
	{Name: "failover-timeout", Values: 1, Shown: true,
		field: millis(func(o *Options) *time.Duration { return &o.FailoverTimeout }, 1, msgTime)},
	{Name: "parallel-syncs", Values: 1, Of: OfMasters, Shown: true,
		field: number[int]{at: func(o *Options) *int { return &o.ParallelSyncs }, unit: 1, least: 1, low: minInt32, high: MaxNumber}},
	{Name: "notification-script", Values: 1, Shown: true, form: setLine,
		Script: "Notification script seems non existing or non executable",
		field:  oneWord[string]{func(o *Options) *string { return &o.NotificationScript }, same, same}},
	{Name: "client-reconfig-script", Values: 1, Shown: true, form: setLine,
		Script: "Client reconfiguration script seems non existing or non executable",
		field:  oneWord[string]{func(o *Options) *string { return &o.ClientReconfigScript }, same, same}},
	{Name: "auth-pass", Values: 1, Secret: true, Login: true, form: setLine,
		field: oneWord[*Secret]{func(o *Options) **Secret { return &o.AuthPass }, func(s string) *Secret { return &Secret{s} }, (*Secret).Reveal}},
	{Name: "auth-user", Values: 1, Login: true, form: setLine,
		field: oneWord[*string]{func(o *Options) **string { return &o.AuthUser }, func(s string) *string { return &s }, func(s *string) string { return *s }}},
	{Name: "master-reboot-down-after-period", Alias: "primary-reboot-down-after-period", Values: 1, Of: OfMasters,
		field: millis(func(o *Options) *time.Duration { return &o.RebootDownAfter }, 0, msgTimeNegative)},
	{Name: "rename-command", Values: 2, form: anyLines, field: renames{}},
	{Name: "gosentinel-adopt-handover", Values: 1, Of: OfMasters, field: toggle{func(o *Options) *bool { return &o.AdoptHandover }}},
	{Name: "gosentinel-max-lag", Values: 1,
		field: byteCount(func(o *Options) *int { return &o.MaxLag }, MaxNumber)},
	{Name: "gosentinel-guard-foreign", Values: 1, Of: OfMasters, field: toggle{func(o *Options) *bool { return &o.GuardForeign }}},
	{Name: lostMasterOption, Values: 1,
		field: choice{func(o *Options) *string { return &o.LostMaster }, []string{LostMasterAuto, LostMasterReport, LostMasterFailover}}},
	{Name: "gosentinel-foreign-replica", Values: 1, Of: OfMasters,
		field: choice{func(o *Options) *string { return &o.ForeignReplica }, []string{"last", "never"}}},
	{Name: "gosentinel-min-good-replicas", Values: 1,
		field: count(func(o *Options) *int { return &o.MinGoodReplicas }, 1024)},
	{Name: "gosentinel-candidate", Values: 2, form: anyLines,
		field: pairs{func(o *Options) *[]Pair { return &o.Candidates }, isPreference, "normal"}},
	{Name: "gosentinel-prefer-zone", Values: 1, form: setLine,
		field: oneWord[string]{func(o *Options) *string { return &o.PreferZone }, zoneList, same}},
	{Name: "gosentinel-maintenance", Values: 3, form: setLine, field: maintenance{}},
	{Name: "gosentinel-failover-limit", Values: 2, field: failoverLimit{}},
	{Name: "gosentinel-hold-while-streaming", Values: 1, Of: OfMasters,
		field: delay(func(o *Options) *time.Duration { return &o.HoldWhileStreaming }, 0)},
	{Name: "gosentinel-refused-after", Values: 1,
		field: delay(func(o *Options) *time.Duration { return &o.RefusedAfter }, 50*time.Millisecond)},
	// TCP may delay an acknowledgement by 200 ms.
	{Name: "gosentinel-unreachable-after", Values: 1,
		field: delay(func(o *Options) *time.Duration { return &o.UnreachableAfter }, 200*time.Millisecond)},
	{Name: SyncReplicasOption, Values: 1, Of: OfMasters,
		field: number[int]{at: func(o *Options) *int { return &o.SyncReplicas }, unit: 1, high: syncrep.MaxReplicas}},
	{Name: syncRecordOption, Values: 1, Of: OfMasters, form: setLine,
		field: syncRecord{oneWord[string]{func(o *Options) *string { return &o.SyncRecord }, same, same}}},
	{Name: "gosentinel-wait-for-best-copy", Values: 1, field: waitField{func(o *Options) *Wait { return &o.WaitForBestCopy }}},
	{Name: "gosentinel-wait-for-master", Values: 1, Of: OfMasters, field: toggle{func(o *Options) *bool { return &o.WaitForMaster }}},
	{Name: dataHistoryOption, Values: 1, Of: OfMasters, form: setLine,
		field: learnedWord{oneWord[string]{func(o *Options) *string { return &o.DataHistory }, same, same}}},
	{Name: "gosentinel-servers", Values: 1, Of: OfMasters, form: setLine,
		field: addressListField{func(o *Options) *AddressList { return &o.Servers }, 6379}},
	{Name: "gosentinel-sentinels", Values: 1, Of: OfMasters, form: setLine,
		field: addressListField{func(o *Options) *AddressList { return &o.Peers }, 26379}},
	{Name: "gosentinel-expected-sentinels", Values: 1, Of: OfMasters, field: count(func(o *Options) *int { return &o.ExpectedSentinels }, maxDeclared)},
	{Name: "gosentinel-expected-replicas", Values: 1, Of: OfMasters, field: count(func(o *Options) *int { return &o.ExpectedReplicas }, maxDeclared)},
	{Name: "gosentinel-forget-after", Values: 1, Of: OfMasters, field: period(func(o *Options) *time.Duration { return &o.ForgetAfter }, roster.DefaultForgetAfter)},
	{Name: "gosentinel-failback-after", Values: 1, Of: OfMasters, field: period(func(o *Options) *time.Duration { return &o.FailbackAfter }, 0)},
	{Name: failbackHoldOption, Values: 1, Of: OfMasters, form: setLine,
		field: learnedWord{oneWord[string]{func(o *Options) *string { return &o.FailbackHold }, same, same}}},
	{Name: "gosentinel-lost-writes", Values: 1, Of: OfMasters, form: setLine,
		field: learnedWord{oneWord[string]{func(o *Options) *string { return &o.LostWrites }, same, same}}},
	{Name: "gosentinel-former-masters", Values: 1, Of: OfMasters, form: setLine,
		field: learnedWord{oneWord[string]{func(o *Options) *string { return &o.FormerMasters }, same, same}}},
	{Name: AdoptSourceOption, Values: 1, Of: OfMasters, form: setLine,
		field: addressListField{func(o *Options) *AddressList { return &o.AdoptSource }, 6379}},
	// Files of 0.9.0 can have this line. Its value is discarded, so the next rewrite removes it.
	{Name: "gosentinel-adopted-from", Values: 1, Of: OfMasters, form: setLine,
		field: learnedWord{oneWord[string]{func(*Options) *string { return new(string) }, same, same}}},
	{Name: "gosentinel-cluster-failover", Values: 1, Of: OfClusters,
		field: choice{func(o *Options) *string { return &o.ClusterFailover }, []string{"watch", "rescue", "crash", "fast"}}},
	{Name: "gosentinel-cluster-takeover", Values: 1, Of: OfClusters,
		field: choice{func(o *Options) *string { return &o.ClusterTakeover }, []string{"safe", "always"}}},
	{Name: "gosentinel-cluster-roles", Values: 1, Of: OfClusters,
		field: choice{func(o *Options) *string { return &o.ClusterRoles }, []string{"keep", "restore"}}},
	{Name: "gosentinel-cluster-repair", Values: 1, Of: OfClusters, field: toggle{func(o *Options) *bool { return &o.ClusterRepair }}},
	{Name: "gosentinel-cluster-shard", Values: 2, Of: OfClusters, form: anyLines,
		field: pairs{func(o *Options) *[]Pair { return &o.ClusterShards }, isLabel, "none"}},
}

// AllOptions is the table of options, to be read only.
func AllOptions() []Option { return options }

// FindOption gives the option that has a name, in any case; nil = there is none.
func FindOption(name string) *Option {
	name = lower(name)
	for i := range options {
		if o := &options[i]; o.Name == name || o.Alias == name && name != "" {
			return o
		}
	}
	return nil
}

// Guards are the names of the options of our own, as the file has them, that are set of
// a master and that an original Sentinel does not know: those that are switched off are
// as it is.
func (o *Options) Guards() (names []string) {
	for i := range options {
		name, own := strings.CutPrefix(options[i].Name, ownOption)
		if _, off := options[i].field.(toggle); own && !off && options[i].IsOf(OfMasters) && options[i].isSet(o) {
			names = append(names, name)
		}
	}
	return names
}

// Append adds the value as SENTINEL MASTER shows it, and nothing if it is unset.
func (o *Option) Append(b []byte, all *Options) []byte {
	if o.form == setLine && !o.isSet(all) {
		return b
	}
	return o.append(b, all, func(b []byte, word string) []byte { return append(b, word...) })
}

// Check says why SENTINEL SET would refuse the values, or returns nil.
func (o *Option) Check(values []string) error {
	if len(values) != o.Values {
		return errors.New(msgArgCount)
	}
	trial := DefaultOptions(1)
	if _, ok := o.Set(&trial, values); ok {
		return nil
	}
	return errors.New(cmp.Or(o.field.load(&optionReader{Options: &trial}, values), "SENTINEL SET does not accept this value"))
}

// load reads the values of a line; the message is that of a rejected one.
func (o *Option) load(l *loader, r *optionReader, values []string) (message string) {
	if o.IsScript() && !l.host.Executable(values[0]) {
		return o.Script + "."
	}
	return o.field.load(r, values)
}

// isOwn tells whether no original knows it.
func (o *Option) isOwn() bool { return strings.HasPrefix(o.Name, ownOption) }

// hasLine tells whether there is a line `sentinel <name>` for it.
func (o *Option) hasLine() bool { return o.form != noLine && !o.isOwn() }

// key is what the slots of its lines are found by.
func (o *Option) key(kind Scope) slotKey {
	if name, own := strings.CutPrefix(o.Name, ownOption); own {
		return slotKey{ownPrefix, name}
	}
	if kind == OfClusters {
		return slotKey{ownPrefix, "cluster-set " + o.Name}
	}
	return slotKey{"sentinel", o.Name}
}

// IsScript reports whether the option's value is the path of a script.
func (o *Option) IsScript() bool { return o.Script != "" }
