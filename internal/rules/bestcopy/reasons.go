package bestcopy

import (
	"fmt"
	"slices"
	"strings"

	"gosentinel/internal/base/plural"
	"gosentinel/replication"
)

// This file has the reasons that a Decision gives, and their wording. Each zero value means that
// there is no such reason, and is worded as "".

// WaitCause is what a promotion waits for.
type WaitCause uint8

// The causes.
const (
	NoCause          WaitCause = iota
	AlreadyReplaced            // a server other than the operator's target has replaced the master
	LinkAgeUnknown             // the best server may have stopped replicating long ago
	BetterCopy                 // a missing server may have a better copy
	WritingFile                // the best server is still writing its append-only file
	MasterRunning              // the master is running, and no replica is known to have its data
	MasterMayRestart           // every replica fell behind, and the master may restart with its data
	UnlistedSource             // the master replicates from a server that is not known to be a member
	ShortenedMaster            // the master's file has lost writes, and no replica is known to be current
)

// NeedsOperator reports whether only an operator's command ends the wait.
func (c WaitCause) NeedsOperator() bool { return c == UnlistedSource || c == ShortenedMaster }

// Reason says why a decision is Wait. Reasons are equal if their wording is.
type Reason struct {
	Cause  WaitCause
	Server string // the name of the server that Cause is about

	awaited serverList // for BetterCopy
}

// Exists reports whether there is a reason besides the rejections of the replicas.
func (r Reason) Exists() bool { return r.Cause != NoCause }

func (r Reason) String() string {
	switch r.Cause {
	case AlreadyReplaced:
		return r.Server + " has already replaced the master"
	case LinkAgeUnknown:
		return r.Server + " may have stopped replicating long before the master failed"
	case BetterCopy:
		return r.awaited.String() + " may have a better copy than " + r.Server
	case WritingFile:
		return "the append-only file is still being written on " + r.Server
	case MasterRunning:
		return "master " + r.Server + " is running, and no replica is known to have its data"
	case MasterMayRestart:
		return "every replica fell behind before master " + r.Server + " failed, and it may restart with its data"
	case ShortenedMaster:
		return "the master's append-only file has lost writes, and nothing shows which replica has them all"
	case UnlistedSource:
		return "the configured master is a replica of " + r.Server + ", which is not known to belong to this group"
	}
	return ""
}

// namesShown bounds the servers that one sentence names.
const namesShown = 4

// serverList is a comparable list of servers, of which it names only the first.
type serverList struct {
	names     [namesShown]string
	count     int
	hasMaster bool // the first server is the master
}

// list takes servers in ascending order.
func (t *table) list(servers []int) serverList {
	l := serverList{count: len(servers), hasMaster: slices.Contains(servers, Master)}
	for at, k := range servers[:min(len(servers), namesShown)] {
		l.names[at] = t.Servers[k].Name
	}
	return l
}

func (l serverList) String() string {
	text := strings.Join(l.names[:min(l.count, namesShown)], " or ")
	if l.hasMaster {
		text = "master " + text
	}
	if l.count > namesShown {
		text += " or " + plural.Count(l.count-namesShown, "other server")
	}
	return text
}

// Risk says what a promotion of the best available copy may lose.
type Risk struct {
	// IsEstimate means that Best has reported an estimate.
	IsEstimate bool

	rivals   serverList           // they may have a better copy
	evidence replication.Evidence // what speaks against the copy that an operator promotes
	// These are set if the copy lacks part of the stream or, where offsets cannot show that, has fewer keys.
	missingBytes, keys, masterKeys int64
}

// Exists reports whether anything suggests a loss.
func (r Risk) Exists() bool { return r != Risk{} }

func (r Risk) String() string {
	var facts []string
	if r.rivals.count > 0 {
		facts = append(facts, r.rivals.String()+" may have a better copy, which a full sync will replace")
	}
	if r.evidence != replication.HasData {
		facts = append(facts, r.evidence.String())
	}
	switch {
	case r.missingBytes > 0:
		facts = append(facts, fmt.Sprintf("it lacks at least %s of the replication stream, and has %s where the master had %d",
			plural.Count(int(r.missingBytes), "byte"), plural.Count(int(r.keys), "key"), r.masterKeys))
	case r.keys < r.masterKeys:
		facts = append(facts, fmt.Sprintf("it has %s where the master had %d", plural.Count(int(r.keys), "key"), r.masterKeys))
	}
	if r.IsEstimate {
		facts = append(facts, TextEstimate)
	}
	return strings.Join(facts, "; ")
}

// TextEstimate explains a choice for which Best has reported an estimate.
const TextEstimate = "the choice is an estimate, because the copies have no replication position in common"

// lossSign is what shows that a restarted master lacks data.
type lossSign uint8

const (
	lowerOffset lossSign = iota + 1
	earlierEra
	emptyStart
	fewerKeys
	noHistory
)

// Loss is what a restarted master lacks compared with another server.
type Loss struct {
	certainty certainty
	sign      lossSign
	doubt     doubt

	other                  string // that server's name
	otherKeys, otherOffset int64
	keys                   int64 // the master's: before an emptyStart, or after a start with fewerKeys
	missingBytes           int64 // for lowerOffset
}

// Exists reports whether the master lacks data, or may.
func (l Loss) Exists() bool { return l.certainty != 0 }

// String completes a sentence about the master.
func (l Loss) String() string {
	if l.doubt != noDoubt {
		return l.describeSign() + ", but " + l.doubt.String()
	}
	return l.describeSign()
}

func (l Loss) describeSign() string {
	switch l.sign {
	case lowerOffset:
		return fmt.Sprintf("restarted %s behind %s", plural.Count(int(l.missingBytes), "byte"), l.other)
	case earlierEra:
		return "restarted with data from before an earlier restart; " + l.other + " has newer data"
	case emptyStart:
		if l.keys > 0 {
			return fmt.Sprintf("restarted empty after holding %s; %s has %d", plural.Count(int(l.keys), "key"), l.other, l.otherKeys)
		}
		return fmt.Sprintf("restarted empty; %s has %s", l.other, plural.Count(int(l.otherKeys), "key"))
	case fewerKeys:
		return fmt.Sprintf("restarted without its replication history and with %s; %s has %d", plural.Count(int(l.keys), "key"), l.other, l.otherKeys)
	case noHistory:
		return fmt.Sprintf("restarted without its replication history; %s has it up to offset %d", l.other, l.otherOffset)
	}
	return ""
}

// doubt is a reason why a server's copy must not replace a running master.
type doubt uint8

const (
	noDoubt doubt = iota
	outdatedCache
	fileWithoutPersistence
	fileOfUnknownAge
	loadUnreported
	restartedTogether
)

func (d doubt) String() string {
	return [...]string{
		outdatedCache:          "that copy is outdated, and the group is not known to have persistence",
		fileWithoutPersistence: "only from a file that a full sync left on that server, which has no persistence",
		fileOfUnknownAge:       "only from a file that an old full sync may have left, because that server is not known to save snapshots",
		loadUnreported:         "those keys may have been deleted, because the master does not report what it has loaded",
		restartedTogether:      "both restarted together, as in a restore from a backup",
	}[d]
}

// objectionCause is the test that the master's source has failed.
type objectionCause uint8

const (
	sourceUnresponsive objectionCause = iota + 1
	sourceNotMaster
	sourceNotMember
	sourceUnlisted // a Decision reports it as the WaitCause UnlistedSource
)

// Objection says why the server that the master follows is not adopted.
type Objection struct {
	cause objectionCause
	role  replication.Role // for sourceNotMaster
}

// Exists reports whether the master follows a server that is not adopted.
func (o Objection) Exists() bool { return o.cause != 0 }

// String completes a sentence about that server.
func (o Objection) String() string {
	switch o.cause {
	case sourceUnresponsive:
		return "does not reply to INFO"
	case sourceNotMaster:
		return "is not a master either and reports role:" + o.role.String()
	case sourceNotMember:
		return "is not a member of this group and is not adopted. To monitor it instead, use SENTINEL REMOVE and SENTINEL MONITOR"
	}
	return ""
}

// bar is a reason why a replica's data excludes it from promotion.
type bar string

const (
	otherDataSet    bar = "it holds a different data set"
	copiedLoss      bar = "it already replicates from the restarted master"
	lacksLostData   bar = "it does not have the data that the restarted master has lost"
	protectedMaster bar = "it is not in sync with the master, which is up and would lose its data" // FORCE lifts it
)

func (b bar) String() string { return string(b) }
