package diagnose

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/rules/bestcopy"
	"gosentinel/internal/rules/health"
	"gosentinel/internal/rules/membership"
	"gosentinel/internal/rules/syncrep"
	"gosentinel/internal/wire/syntax"
	"gosentinel/replication"
	"gosentinel/sentinel/status"
)

// BlockedFailover describes a synchronous group in which no server may be promoted automatically.
//
// Rule: SY-5.
type BlockedFailover struct {
	Master string
	Record *syncrep.Record
	Choice syncrep.Choice
	// Servers are those that Choice refers to by index: the master, then the replicas.
	Servers []SyncServer
	// If Choice awaits a replica, these are its name in events and the reason why it cannot be promoted.
	AwaitedName, AwaitedRejection string

	FailoverTimeout  time.Duration
	WaitsForBestCopy bool // wait-for-best-copy is set
	IsImporting      bool
	// Forced is the address of the server that FORCE would promote, or "".
	Forced string
}

// SyncServer is the latest state of a server of a synchronous group.
type SyncServer struct {
	Address  string
	Info     *replication.Info
	InfoText string
	// IsMisconf says that it replies to PING with MISCONF on a working connection.
	IsMisconf bool
}

// Wait says what the failover is waiting for.
func (f *BlockedFailover) Wait() SyncWait {
	force := "SENTINEL FAILOVER " + syntax.RedisWord(f.Master) + " FORCE to accept the loss of acknowledged writes"
	if k := f.Choice.Awaited; k >= 0 {
		awaited := &f.Servers[k]
		if membership.Preparing(awaited.Info) || awaited.Info.RewritingAOF {
			return SyncWait{Cause: awaited.Address + " has the best copy, and is promoted once it has written its append-only file"}
		}
		if isReplica := k > 0; isReplica {
			return SyncWait{f.AwaitedName + " has the most recent data after the restart, but cannot be promoted: " + f.AwaitedRejection + ". Correct that", force}
		}
	}
	if loading := f.describeLoading(); len(loading) > 0 {
		return SyncWait{Cause: strings.Join(loading, ", ") + ". The Sentinels compare the copies when loading ends"}
	}
	// A member that replies with an error still has its data, so accepting a loss would be the wrong advice.
	if failing := f.memberWithError(); failing != nil {
		return SyncWait{Cause: failing.Address + " replies to PING with MISCONF, because it cannot write to its disk. Correct that first"}
	}
	shortfall := SyncMembers{f.Record, f.Choice.Assessment}.Shortfall()
	mayReturn := func(r syncrep.Report) bool { return r.Standing == syncrep.Unreachable || r.Standing == syncrep.Loading }
	switch {
	case f.Choice.IsCleanStop:
		return SyncWait{Cause: shortfall + ". The members that stopped cleanly have every acknowledged write, so the group continues automatically after failover-timeout (" +
			status.Lasting(f.FailoverTimeout) + "). Wait for that, or bring a missing member back"}
	case f.Choice.IntactFiles && !f.WaitsForBestCopy:
		return SyncWait{Cause: shortfall + ". Enough members have loaded intact append-only files, so the cold start continues automatically after failover-timeout (" +
			status.Lasting(f.FailoverTimeout) + "). Wait for that, or bring a missing member back"}
	case f.Choice.AwaitsFormerMember:
		return SyncWait{"all members have restarted without data, and a former member that is down or loading may still have it. Bring that server back", force}
	case slices.ContainsFunc(f.Choice.Reports, mayReturn):
		return SyncWait{shortfall + ". Bring a missing member back", force}
	case f.IsImporting:
		return SyncWait{Cause: "an import or a restore is replacing the data. Let it finish, or repeat its command"}
	}
	return SyncWait{Cause: shortfall + ". All members respond, so waiting does not help. " + f.describeForce()}
}

// describeLoading describes the progress of each member that is loading its data.
func (f *BlockedFailover) describeLoading() (texts []string) {
	// Each change of the text is logged.
	const stepPercent = 10
	for _, report := range f.Choice.Reports {
		if report.Standing == syncrep.Loading {
			s := &f.Servers[report.Server]
			percent := health.LoadedPercent(s.InfoText) / stepPercent * stepPercent
			texts = append(texts, fmt.Sprintf("%s is loading its data (%d%%)", s.Address, percent))
		}
	}
	return texts
}

func (f *BlockedFailover) memberWithError() *SyncServer {
	for _, report := range f.Choice.Reports {
		if report.Server >= 0 && f.Servers[report.Server].IsMisconf {
			return &f.Servers[report.Server]
		}
	}
	return nil
}

func (f *BlockedFailover) describeForce() string {
	if f.Forced == "" {
		return "No server may be promoted, even with FORCE"
	}
	return fmt.Sprintf("SENTINEL FAILOVER %s FORCE promotes %s, and discards any acknowledged write that it lacks", syntax.RedisWord(f.Master), f.Forced)
}

// SyncPromotion is a promotion in synchronous mode for which the members could not prove that the server has every
// acknowledged write.
//
// Rule: SY-10, SY-11, SY-12.
type SyncPromotion struct {
	Master, Server string
	Members        SyncMembers
	// IsEstimate means that the copies of the data could not be compared exactly.
	IsEstimate bool
	HasAOF     bool
	// SkippedElection means that the other Sentinels have not voted.
	SkippedElection bool
	// IsWaitOver means that wait-for-best-copy has accepted the loss, rather than FORCE.
	IsWaitOver bool
}

func (p *SyncPromotion) caveat() string {
	if p.IsEstimate {
		return "; " + bestcopy.TextEstimate
	}
	return ""
}

// Forced returns the risk for the failover report, and the log line, when an operator has accepted a loss.
func (p *SyncPromotion) Forced() (risk, line string) {
	risk = p.Members.Shortfall()
	if p.SkippedElection {
		risk = "the other Sentinels have not voted, so proxies may still be writing to the master"
	}
	cause := "with FORCE"
	if p.IsWaitOver {
		cause = "after wait-for-best-copy"
	}
	return risk, fmt.Sprintf("Failover of '%s' %s promotes %s, and acknowledged writes may be lost: %s", p.Master, cause, p.Server, risk+p.caveat())
}

// ColdStart returns the risk for the failover report, and the log line, when too many members have restarted.
// The risk is "" if all members respond and the server has an append-only file, which lacks at most two seconds of writes.
func (p *SyncPromotion) ColdStart() (risk, line string) {
	claim, caveat := "has the most recent data", p.caveat()
	if p.IsEstimate {
		claim = "probably " + claim
	}
	missing := p.Members.Record.Unreachable(&p.Members.Assessment)
	which, all := "All members", len(p.Members.Reports)
	if restarted := all - p.Members.Valid - len(missing); restarted < all {
		which = fmt.Sprintf("%d of the %d members", restarted, all)
	}
	switch {
	case len(missing) > 0:
		loss := strings.Join(missing, ", ") + " did not return within failover-timeout, so acknowledged writes that were saved only there may be lost: " +
			"normally at most the last two seconds with appendfsync everysec"
		claim += " of those that respond"
		caveat += ". " + loss
		risk = strings.ToLower(which) + " had restarted. " + loss
	case !p.HasAOF:
		risk = strings.ToLower(which) + " had restarted, and it has no append-only file, so it lacks the writes after its last snapshot"
	}
	return risk, fmt.Sprintf("%s of '%s' have restarted. Promoting %s, which %s; writes that it lacks are lost%s", which, p.Master, p.Server, claim, caveat)
}

// SyncDryRun returns the lines about synchronous mode in the dry run of a failover.
//
// Rule: O-120.
func SyncDryRun(s *status.SyncStatus, isMasterDown bool, basis syncrep.Basis, members SyncMembers) []string {
	state := s.Summary()
	if isMasterDown {
		state = string(s.State) // the other lines have the reason
	}
	lines := []string{"sync: " + state}
	switch {
	case basis == syncrep.Forced && isMasterDown:
		lines = append(lines, "loss: acknowledged writes may be lost, because "+members.Shortfall())
	case basis == syncrep.Forced:
		lines = append(lines, "loss: FORCE does not wait for the replica to catch up, so acknowledged writes may be lost")
	case basis == syncrep.ColdStart:
		lines = append(lines, "loss: too many members have restarted, so writes that no responding member has are lost")
	}
	return lines
}

// IsColdStartRisky reports whether ColdStart has a risk to report.
func (p *SyncPromotion) IsColdStartRisky() bool {
	return !p.HasAOF || len(p.Members.Record.Unreachable(&p.Members.Assessment)) > 0
}

// DurableMaster returns the log line for a restarted master that stays the master.
func (p *SyncPromotion) DurableMaster() string {
	return fmt.Sprintf("Master %s of '%s' has restarted with appendfsync always, so it has every acknowledged write", p.Server, p.Master)
}

// CleanStop returns the log line for a promotion that rests on members which have stopped cleanly.
//
// Rule: SY-31.
func (p *SyncPromotion) CleanStop() string {
	return fmt.Sprintf("Members of '%s' have restarted after a clean stop. Promoting %s, which has every acknowledged write", p.Master, p.Server)
}

// SyncMembersChanged returns the log line for a record that an election has changed.
func SyncMembersChanged(master string, record *syncrep.Record) string {
	var names []string
	for _, member := range record.Members {
		names = append(names, member.Name())
	}
	return fmt.Sprintf("Synchronous group of '%s' in epoch %d: sync-replicas %d, members %s", master, record.Epoch, record.Replicas, strings.Join(names, " "))
}
