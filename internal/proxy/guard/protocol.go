package guard

import (
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
)

// LeaseCommand are the request of an Ask for a lease, or without a length, of a Release.
//
// Rule: P-20.
func LeaseCommand(holder string, serial int64, length time.Duration, release bool, master string) []string {
	what := strconv.FormatInt(length.Milliseconds(), 10)
	if release {
		what = "RELEASE"
	}
	return []string{"SENTINEL", "LEASE", holder, strconv.FormatInt(serial, 10), what, master}
}

// ParseLeaseReply reads what a Sentinel answers to the Words of an Ask.
func ParseLeaseReply(source string, serial int64, v resp.Value) LeaseReply {
	in := LeaseReply{Source: source, Serial: serial}
	if len(v.Elems) == 1 && len(v.Elems[0].Elems) >= 7 {
		row := v.Elems[0].Elems
		in.Route = Route{Addr: replication.Join(row[1].Str, int(row[2].Int)), Epoch: uint64(row[3].Int)}
		in.Granted, in.Voters = time.Duration(row[4].Int)*time.Millisecond, int(row[5].Int)
		in.Voting = row[6].Str == "vote"
		if len(row) >= 9 {
			in.Sync = Sync{On: true, Record: row[7].Str, Reason: row[8].Str}
		}
	}
	return in
}

// unusedRunID is a run id that no Sentinel has. With epoch 0 it is voted for by nobody.
const unusedRunID = "ffffffffffffffffffffffffffffffffffffffff"

// ObserveCommands are what an original is asked in the place of a lease, one behind the other. at is
// where it had the master when it last told.
//
// Rule: P-11.
func ObserveCommands(master, at string) [][]string {
	host, port, ok := replication.Split(at)
	if !ok {
		host, port = "0.0.0.0", "1" // it tells where the master is, and no vote yet
	}
	return [][]string{
		{"SENTINEL", "GET-MASTER-ADDR-BY-NAME", master},
		{"SENTINEL", "MASTER", master},
		{"SENTINEL", "IS-MASTER-DOWN-BY-ADDR", host, port, "0", unusedRunID},
		{"SENTINEL", "GET-MASTER-ADDR-BY-NAME", master},
	}
}

// ParseObservation reads the answers to Looks, and where the original has the master. While a
// failover is on, that is another address than the one which it names: clients are told of
// the promoted replica first.
//
// Rule: P-11.
func ParseObservation(source string, serial int64, runID, at string, answers []resp.Value) (in Observation, own string) {
	in = Observation{Source: source, Serial: serial, RunID: runID, Leads: true}
	before, row, vote, after := answers[0].Elems, reply.FieldsOf(answers[1]), answers[2].Elems, answers[3].Elems
	if len(before) != 2 || len(after) != 2 || len(vote) != 3 || row["ip"] == "" {
		return in, at
	}
	if in.Switching = before[0].Str != after[0].Str || before[1].Str != after[1].Str; in.Switching {
		return in, at
	}
	own = join(row["ip"], row["port"])
	epoch, _ := strconv.ParseUint(row["config-epoch"], 10, 64)
	others, _ := strconv.Atoi(row["num-other-sentinels"])
	limit, _ := strconv.Atoi(row["failover-timeout"])
	in.Route, in.Voters, in.FailoverTimeout = Route{Addr: join(before[0].Str, before[1].Str), Epoch: epoch}, others+1, time.Duration(limit)*time.Millisecond
	in.Vote = Vote{Epoch: uint64(vote[2].Int), Candidate: vote[1].Str}
	// Who does not know the address that it was asked about tells of no vote either.
	failing := strings.Contains(row["flags"], "failover_in_progress") && own == in.Route.Addr
	in.Leads, in.Forced = own != at || failing, failing && strings.Contains(row["flags"], "force_failover")
	return in, own
}

func join(host, port string) string {
	number, _ := strconv.Atoi(port)
	return replication.Join(host, number)
}
