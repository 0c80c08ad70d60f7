package page

import (
	"fmt"
	"slices"
	"time"

	"gosentinel/internal/rules/cluster"
	"gosentinel/sentinel/status"
)

// Addresses and ids of the Sentinels that these data are of. The first is the one
// whose page it is.
var (
	sentinels = []string{"10.0.0.11:26379", "10.0.0.12:26379", "10.0.0.13:26379"}
	runIDs    = []string{"3e620621c1f04b2ab5dd1d3a0f5a7a2b9c8d7e6f", "1b339acf5d2e4f60718293a4b5c6d7e8f9a0b1c2", "3f6d589e0a1b2c3d4e5f60718293a4b5c6d7e8f9"}
)

func moment(t time.Time) status.Moment { return status.Moment(t.UnixMilli()) }

func pointer(n int64) *int64 { return &n }

// healthy is a master with two replicas that could fail over.
func healthy(name, net string) *status.Detail {
	d := &status.Detail{
		Overview: status.Overview{Name: name, State: "up", Ready: true, Verdict: status.VerdictReady, Why: "up, ready to fail over to " + net + "2:6379",
			Address: net + "1:6379", RunID: fmt.Sprintf("%x", name)[:8] + "a0", Epoch: 12, Replicas: 2, Promotable: 2, Sentinels: 3, Usable: 3, Needed: 2, Quorum: 2, LastPongMS: 61, LagBytes: pointer(0)},
		Options: map[string]string{"down-after-milliseconds": "1000", "failover-timeout": "60000", "parallel-syncs": "1", "quorum": "2", "notification-script": "/etc/redis/notify.sh"},
	}
	d.Resources = &status.ServerResources{MemoryBytes: 13e8, MaxMemoryBytes: 4e9}
	for i, address := range []string{net + "2:6379", net + "3:6379"} {
		d.ReplicaList = append(d.ReplicaList, status.ReplicaDetail{Resources: d.Resources, State: "up", Follows: d.Address, LinkUp: true, LagBytes: pointer(int64(1234 * i)), Announced: true,
			Standing: status.Standing{Replica: address, Verdict: []string{"would be promoted", "eligible"}[i], Because: []string{"same priority, 1,234 bytes ahead", "its offset is 1,234 bytes behind"}[i],
				Priority: 100, Offset: 88_412_672, InfoAgeMS: pointer(4100), PingAgeMS: 61}})
	}
	for i := 1; i < 3; i++ {
		d.SentinelList = append(d.SentinelList, status.PeerDetail{Address: sentinels[i], RunID: runIDs[i], Kind: []string{"", "gosentinel", "original"}[i], State: "up",
			PongAgeMS: 310, HelloAgeMS: 400, Vote: runIDs[0], VoteEpoch: 41, Counts: true})
	}
	return d
}

// few is a deployment of three masters: one that was failed over a few minutes ago
// and whose old master is still down, one that is held, one that is well.
func few(now time.Time) ([]*status.Detail, []status.Report) {
	p := healthy("payments-eu-1", "10.0.3.1")
	p.Address, p.Epoch, p.Replicas, p.Promotable, p.LagBytes = "10.0.3.12:6379", 41, 3, 1, pointer(0)
	p.Why, p.SwitchedAt = "up, ready to fail over to 10.0.3.13:6379", moment(now.Add(-4*time.Minute))
	p.FindingList = []status.Finding{{Code: "replica-down", Level: status.FindingWarning, Address: "10.0.3.11:6379",
		Text: "replica 10.0.3.11:6379 is down: only one replica can be promoted"}}
	row := func(address, state, verdict, because string, priority int, lag *int64) status.ReplicaDetail {
		return status.ReplicaDetail{State: state, Follows: map[bool]string{true: p.Address}[state == "up"], LinkUp: state == "up", LagBytes: lag, Announced: true,
			Standing: status.Standing{Replica: address, Verdict: verdict, Because: because, Priority: priority, Offset: 88_412_672, PingAgeMS: 61}}
	}
	p.ReplicaList = []status.ReplicaDetail{row("10.0.3.13:6379", "up", "would be promoted", "it is the only eligible replica", 100, pointer(0)),
		row("10.0.3.14:6379", "up", "rejected", "priority 0", 0, pointer(1234)), row("10.0.3.11:6379", "suspected", "rejected", "down for 4 min", 100, nil)}
	p.ReplicaList[0].Resources, p.ReplicaList[1].Resources = p.Resources, p.Resources

	held := healthy("sessions", "10.0.4.1")
	held.Maintenance, held.Ready, held.Verdict, held.Why = true, false, status.VerdictMaintenance, "in maintenance for another 21 min: automatic failover is disabled"
	return []*status.Detail{p, healthy("orders", "10.0.5.1"), held}, past(now)
}

// sharded is a Redis Cluster of three shards after a host has been away: another has two of
// the masters.
func sharded() ([]*status.Detail, []status.ClusterOverview) {
	c := status.ClusterOverview{Name: "drx", State: "up", Failover: "rescue", Up: 3, Needed: 2, Covered: 16384, Nodes: 6, NodesUp: 6, Hosts: []status.ClusterHost{
		{Host: "10.0.0.51", Replicas: 2, Sentinels: 1, IfLost: "nothing", Means: "the host has no master"},
		{Host: "10.0.0.52", Masters: 1, Replicas: 1, Sentinels: 1, IfLost: "self", Means: "the cluster would elect a replica for each master on the host"},
		{Host: "10.0.0.53", Masters: 2, Sentinels: 1, IfLost: string(cluster.LossNobody), Means: "1 of 3 Sentinels would be left, 2 needed: start the Sentinel at 10.0.0.52:26379"},
	}}
	var shards []*status.Detail
	for k := range 3 {
		c.Shards = append(c.Shards, fmt.Sprintf("drx/m%d", k+1))
		shards = append(shards, healthy(c.Shards[k], fmt.Sprintf("10.0.6.%d", k+1)))
		shards[k].Cluster = c.Name
	}
	return shards, []status.ClusterOverview{c}
}

// past are reports of payments-eu-1, newest first; the first is in full.
func past(now time.Time) []status.Report {
	reports := []status.Report{switched("payments-eu-1", now.Add(-4*time.Minute))}
	for i, r := range []struct {
		days          int
		cause, result string
		us            int64
	}{{47, "down", "not_elected", 0}, {89, "down", "switched", 8400}, {89, "down", "switched", 53000}, {133, "manual", "switched", 8100}, {180, "down", "recovered", 0}, {202, "down", "switched", 1_900_000}} {
		began := now.AddDate(0, 0, -r.days).Add(-time.Duration(i) * time.Hour)
		reports = append(reports, status.Report{ID: fmt.Sprintf("%d-3e620621", began.UnixMilli()), Master: "payments-eu-1", Cause: r.cause, Role: "leader", Result: r.result,
			From: "10.0.3.12:6379", To: map[bool]string{true: "10.0.3.11:6379"}[r.result == "switched"], Epoch: uint64(40 - i), Began: moment(began), Ended: moment(began.Add(time.Second)),
			Phases: map[string]int64{"writable_us": r.us, "agree_us": 1000, "elect_us": r.us / 2, "promote_us": r.us / 3}, Marks: []status.Mark{{Code: "sdown", Who: "us", Text: "SDOWN"}}})
	}
	return reports
}

// switched is the report of a failover as it was measured: a master killed, three
// Sentinels, one of them an original.
func switched(master string, began time.Time) status.Report {
	mark := func(at int64, code, who, text string) status.Mark {
		return status.Mark{At: at, Code: code, Who: who, Text: text}
	}
	standing := func(replica, verdict, because string, priority int, offset, info, ping int64) status.Standing {
		return status.Standing{Replica: replica, Verdict: verdict, Because: because, Priority: priority, Offset: offset, LinkDownMS: 1100, InfoAgeMS: pointer(info), PingAgeMS: ping}
	}
	r := status.Report{
		ID: fmt.Sprintf("%d-3e620621", began.UnixMilli()), Master: master, Cause: "down", Role: "leader", Result: "switched", From: "10.0.3.11:6379", To: "10.0.3.12:6379", Epoch: 41,
		Began: moment(began), Ended: moment(began.Add(108 * time.Millisecond)),
		Phases: map[string]int64{"detect_us": 1_066_000, "agree_us": 1300, "elect_us": 4700, "promote_us": 2900, "announce_us": 4200, "reconfigure_us": 99_100, "writable_us": 8900},
		Marks: []status.Mark{
			mark(0, "sdown", "us", "SDOWN: no valid PING reply for 1.01 s, down-after is 1.00 s"),
			mark(1300, "odown", "us", "ODOWN: reported down by 2 of 3 Sentinels, quorum is 2"),
			mark(1300, "stood", "us", "started an election in epoch 41"),
			mark(6000, "answered", sentinels[1], "vote reply from 10.0.0.12:26379: granted"),
			mark(6000, "elected", "us", "elected with 2 of 3 votes, 2 needed"),
			mark(6000, "selected", "us", "selected 10.0.3.12:6379: same priority as 10.0.3.13:6379, 14,336 bytes ahead"),
			mark(6100, "ordered", "us", "promotion command sent to 10.0.3.12:6379"),
			mark(7000, "answered", sentinels[2], "vote reply from 10.0.0.13:26379: granted"),
			mark(8900, "role_seen", "10.0.3.12:6379", "10.0.3.12:6379 reports the master role and accepts writes"),
			mark(9600, "reconf_sent", "10.0.3.13:6379", "10.0.3.13:6379 was sent the new master's address"),
			mark(12200, "announced", sentinels[2], "10.0.0.13:26379 has the new configuration"),
			mark(13100, "announced", sentinels[1], "10.0.0.12:26379 has the new configuration"),
			mark(108_000, "reconf_done", "10.0.3.13:6379", "10.0.3.13:6379 replicates from the new master"),
			mark(108_000, "switched", "us", "this Sentinel now returns 10.0.3.12:6379 as the master"),
		},
		Votes: []status.CountedVote{{Peer: sentinels[1], RunID: runIDs[1], Kind: "gosentinel", Answered: 6000, Voice: "granted", Epoch: 41},
			{Peer: sentinels[2], RunID: runIDs[2], Kind: "original", Answered: 7000, Voice: "granted", Epoch: 41}},
		Candidates: []status.Standing{
			standing("10.0.3.12:6379", "chosen", "same priority as 10.0.3.13:6379, 14,336 bytes ahead", 100, 88_412_672, 4, 61),
			standing("10.0.3.13:6379", "eligible", "its offset is 14,336 bytes behind", 100, 88_398_336, 4, 58),
			standing("10.0.3.14:6379", "rejected", "priority 0", 0, 88_412_672, 5, 70)},
	}
	r.Candidates[0].By = "offset"
	return r
}

// fleet is 3000 masters, of which sixteen are in some trouble.
func fleet() []*status.Detail {
	var all []*status.Detail
	by := map[string]*status.Detail{}
	for g, group := range []struct {
		name string
		n    int
	}{{"billing-eu", 220}, {"cache-ap", 410}, {"cache-eu", 520}, {"cache-us", 560}, {"cart-eu", 160}, {"feed-us", 330}, {"orders-us", 240}, {"payments-eu", 90}, {"session-ap", 300}, {"session-eu", 170}} {
		for i := 1; i <= group.n; i++ {
			d := healthy(fmt.Sprintf("%s-%d", group.name, i), fmt.Sprintf("10.%d.%d.", g, i%250))
			all, by[d.Name] = append(all, d), d
		}
	}
	trouble := func(state string, verdict status.Verdict, why string, silent int64, names ...string) {
		for _, name := range names {
			d := by[name]
			d.State, d.Ready, d.Verdict, d.Why, d.LastPongMS = state, false, verdict, why, silent
			if verdict == status.VerdictNotReady {
				d.Why, d.NotReadyReason = "up; not ready to fail over: "+why, why
			}
		}
	}
	trouble("down", status.VerdictNoMajority, "ODOWN for 42 s; 1 of 3 Sentinels usable, 2 needed", 42_000, "orders-us-17")
	trouble("failing_over", status.VerdictPromoting, "promoting 10.8.204.2:6379 in epoch 77", 1100, "session-ap-204")
	trouble("failing_over", status.VerdictVoting, "requesting votes in epoch 78: 1 of 3, 2 needed", 1100, "session-ap-205")
	trouble("suspected", status.VerdictSuspected, "SDOWN for 3.10 s; reported down by 1 of 3 Sentinels, quorum is 2", 4100, "cart-eu-88", "cache-us-311")
	trouble("up", status.VerdictNotReady, "no replica can be promoted: both have priority 0", 70, "feed-us-140", "feed-us-141", "cache-eu-120", "cache-eu-121", "cache-eu-122")
	trouble("up", status.VerdictNotReady, "no replica is known", 70, "billing-eu-9", "session-eu-12", "session-eu-13")
	trouble("up", status.VerdictNotReady, "2 of 5 Sentinels usable, 3 needed", 70, "cache-ap-77", "cache-ap-78", "orders-us-200")
	return all
}

// explanation is what SENTINEL EXPLAIN would say of a master.
func explanation(d *status.Detail) status.Explanation {
	good := func(code, text, rule string, sub ...string) status.Reason {
		r := status.Reason{Code: code, OK: status.Good, Text: text, Rule: rule}
		for _, s := range sub {
			r.Sub = append(r.Sub, status.Reason{Code: "opinion", OK: status.Neutral, Text: s})
		}
		return r
	}
	var replicas []string
	for _, r := range d.ReplicaList {
		replicas = append(replicas, r.Replica+" "+r.Verdict+": "+r.Because)
	}
	e := status.Explanation{Master: d.Name, Address: d.Address, ConfigEpoch: d.Epoch, CurrentEpoch: 41, Sentinel: runIDs[0], Verdict: d.Verdict, Sentence: d.Why, Ready: d.Ready,
		Reasons: []status.Reason{
			good("ping", "up: last valid PING reply 61 ms ago, down-after is 1 s", "B-311"),
			good("agreement", "reported down by 0 of 3 Sentinels, quorum is 2", "B-323", "10.0.0.12:26379 reports it up, last reply: 0.4 s ago", "10.0.0.13:26379 (Redis Sentinel) reports it up, last reply: 1.1 s ago"),
			good("usable", "3 of 3 Sentinels usable, 2 needed", "E-16"),
			{Code: "vote", OK: status.Neutral, Text: "this Sentinel last voted in epoch 41, for itself", Rule: "E-11"},
			good("replicas", "a replica can be promoted", "B-711", replicas...),
			good("save", "sentinel.conf is saved", "R-8")}}
	if d.State != "up" {
		e.Reasons[0].OK, e.Reasons[0].Text = status.Bad, "SDOWN: no valid PING reply, down-after is 1 s"
	}
	return e
}

// with puts masters into a fleet, in the place of those with their names.
func with(all, others []*status.Detail) []*status.Detail {
	for _, d := range others {
		all = slices.DeleteFunc(all, func(old *status.Detail) bool { return old.Name == d.Name })
	}
	return append(all, others...)
}
