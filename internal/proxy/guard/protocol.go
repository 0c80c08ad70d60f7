package guard

import (
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
)

// LeaseCommand returns the SENTINEL LEASE command for a Request or, if release is set, for a Release.
//
// Rule: P-20.
func LeaseCommand(holder string, serial int64, length time.Duration, release bool, master string) []string {
	what := strconv.FormatInt(length.Milliseconds(), 10)
	if release {
		what = "RELEASE"
	}
	return []string{"SENTINEL", "LEASE", holder, strconv.FormatInt(serial, 10), what, master}
}

// ParseLeaseReply parses the reply to the LeaseCommand of a Request. A malformed reply gives no route
// and no lease.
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

// unusedRunID is a run ID that no Sentinel has. A vote request for it in epoch 0 returns the latest
// vote and casts none.
const unusedRunID = "ffffffffffffffffffffffffffffffffffffffff"

// ObserveCommands returns the commands that a Redis Sentinel gets instead of SENTINEL LEASE, in order.
// at is the address at which it last monitored the master. The master's address is queried first and
// last, to detect a switch in between.
//
// Rule: P-31.
func ObserveCommands(master, at string) [][]string {
	host, port, ok := replication.Split(at)
	if !ok {
		host, port = "0.0.0.0", "1" // the replies then give the master's address, but no vote yet
	}
	return [][]string{
		{"SENTINEL", "GET-MASTER-ADDR-BY-NAME", master},
		{"SENTINEL", "MASTER", master},
		{"SENTINEL", "IS-MASTER-DOWN-BY-ADDR", host, port, "0", unusedRunID},
		{"SENTINEL", "GET-MASTER-ADDR-BY-NAME", master},
	}
}

// ParseObservation parses the replies to ObserveCommands. It also returns the address at which the
// Redis Sentinel monitors the master. During a failover that can differ from the route, because
// clients get the promoted replica's address first. Unusable replies set Leads, because they rule out
// no failover.
//
// Rule: P-31.
func ParseObservation(source string, serial int64, runID, at string, replies []resp.Value) (in Observation, monitored string) {
	in = Observation{Source: source, Serial: serial, RunID: runID, Leads: true}
	before, row, vote, after := replies[0].Elems, reply.FieldsOf(replies[1]), replies[2].Elems, replies[3].Elems
	if len(before) != 2 || len(after) != 2 || len(vote) != 3 || row["ip"] == "" {
		return in, at
	}
	if in.Switching = before[0].Str != after[0].Str || before[1].Str != after[1].Str; in.Switching {
		return in, at
	}
	monitored = join(row["ip"], row["port"])
	epoch, _ := strconv.ParseUint(row["config-epoch"], 10, 64)
	others, _ := strconv.Atoi(row["num-other-sentinels"])
	limit, _ := strconv.Atoi(row["failover-timeout"])
	in.Route, in.Voters, in.FailoverTimeout = Route{Addr: join(before[0].Str, before[1].Str), Epoch: epoch}, others+1, time.Duration(limit)*time.Millisecond
	in.Vote = Vote{Epoch: uint64(vote[2].Int), Candidate: vote[1].Str}
	// A Sentinel reports no vote for an address that it does not monitor, so in that case too it may
	// be part of a failover.
	inFailover := strings.Contains(row["flags"], "failover_in_progress") && monitored == in.Route.Addr
	in.Leads, in.Forced = monitored != at || inFailover, inFailover && strings.Contains(row["flags"], "force_failover")
	return in, monitored
}

func join(host, port string) string {
	number, _ := strconv.Atoi(port)
	return replication.Join(host, number)
}
