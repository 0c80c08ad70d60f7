package diagnose

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/advice"
	"gosentinel/internal/rules/external"
	"gosentinel/internal/rules/health"
	"gosentinel/internal/rules/lostwrites"
	"gosentinel/sentinel/internal/refusal"
	"gosentinel/sentinel/status"
)

const (
	testWallMS = 1_800_000_000_000 // 2027-01-15 at 08:00 UTC
	testDayMS  = 24 * 60 * 60 * 1000
)

// healthySnapshot has a master, two replicas and three Sentinels with nothing to report.
func healthySnapshot() *Snapshot {
	instance := func(role Role, name, host string, port int) Instance {
		return Instance{Subject: Subject{Role: role, Master: "mm", Name: name, Host: host, Port: port}}
	}
	s := &Snapshot{
		Now: time.Hour, WallMS: testWallMS, Group: advice.Group{Name: "mm", Deployment: advice.SelfManaged}, LeadsFamily: true,
		Master:    Master{Server: Server{Instance: instance(RoleMaster, "mm", "h1", 6379), HasReported: true}, HasMasterRole: true, HasMinReplicas: true},
		Sentinels: Sentinels{Voters: 3, Known: 3, Usable: 3, HelloPeriod: 2 * time.Second},
		Settings:  Settings{Quorum: 2, DownAfter: 5 * time.Second},
	}
	s.Master.Current = s.Master.Subject
	for _, host := range []string{"h2", "h3"} {
		s.Replicas = append(s.Replicas, Replica{Server: Server{Instance: instance(RoleReplica, host+":6379", host, 6379), HasReported: true}, IsPromotable: true})
		s.Peers = append(s.Peers, Peer{Instance: instance(RolePeer, "peer-"+host+"-id", host, 26379), IsVoter: true})
	}
	return s
}

// requireFindings matches each finding, as "code subject: text", with a pattern in which … stands for any text.
func requireFindings(t *testing.T, found List, patterns ...string) {
	t.Helper()
	var lines []string
	for _, f := range found {
		lines = append(lines, fmt.Sprintf("%s %s: %s", f.Code, f.Subject.Name, f.Text()))
	}
	require.Len(t, lines, len(patterns))
	for k, pattern := range patterns {
		require.Regexp(t, `^\Q`+strings.ReplaceAll(pattern, "…", `\E.*\Q`)+`\E$`, lines[k])
	}
}

type snapshotCase struct {
	name   string
	change func(s *Snapshot)
	want   []string
}

func when(name string, change func(s *Snapshot), want ...string) snapshotCase {
	return snapshotCase{name, change, want}
}

func runSnapshotCases(t *testing.T, cases ...snapshotCase) {
	for _, tc := range cases {
		t.Run(tc.name, func(t *testing.T) {
			s := healthySnapshot()
			tc.change(s)
			requireFindings(t, s.Findings(), tc.want...)
		})
	}
}

func TestHealthyMasterCostsNoAllocation(t *testing.T) {
	s := healthySnapshot()
	require.Nil(t, s.Findings())
	require.Zero(t, testing.AllocsPerRun(10, func() { s.Findings() }))
}

// Rule: G-9, B-442.
func TestSentinelFindings(t *testing.T) {
	voters := func(n, quorum int) func(*Snapshot) {
		return func(s *Snapshot) { s.Sentinels.Voters, s.Sentinels.Usable, s.Settings.Quorum = n, n, quorum }
	}
	neverReached := func(fault status.ConnectionFault) func(*Snapshot) {
		return func(s *Snapshot) {
			s.Master.Failure = &status.ConnectionError{Address: "h1:6379", Role: "master", Fault: fault, Text: "refused", Advice: "start it", NeverReplied: true}
			s.Peers, s.Sentinels.Voters = nil, 1
		}
	}
	runSnapshotCases(t,
		when("quorum too large", voters(3, 4), "quorum-too-large mm: quorum is 4 with only 3 known Sentinels, …"),
		when("quorum one", voters(3, 1), "quorum-one mm: …"),
		when("one Sentinel", voters(1, 1), "one-sentinel mm: …"),
		when("two Sentinels", voters(2, 1), "two-sentinels mm: …. Run 3"),
		when("four Sentinels", voters(4, 3), "even-sentinels mm: 4 Sentinels tolerate no more failures than 3. …"),
		when("no majority", func(s *Snapshot) { s.Sentinels.Usable = 1 }, "no-majority mm: 1 of 3 Sentinels usable, 2 needed: …"),
		when("a bare majority", func(s *Snapshot) { s.Sentinels.Usable = 2 }),
		when("during discovery", func(s *Snapshot) { s.Sentinels.Voters, s.Sentinels.IsDiscovering = 1, true }),
		when("never reached", neverReached(status.FaultRefused), "never-reached mm: cannot connect to master h1:6379: refused. It has not replied since monitoring began: start it"),
		when("never reached because of TLS", neverReached(status.FaultTLS)),
		when("upstream peers", func(s *Snapshot) { s.Sentinels.Upstream = 2 }),
		when("upstream peers ignore options", func(s *Snapshot) { s.Sentinels.Upstream, s.Settings.Guards = 2, []string{"a", "b"} }, "originals mm: … on 2 of 3 Sentinels and ignores a, b"),
		when("unsigned", func(s *Snapshot) {
			s.Settings.WatchesSignatures, s.Peers[0].UnsignedFor, s.Peers[1].UnsignedFor = true, 7*time.Second, 6*time.Second
		}, "unsigned peer-h2-id: unsigned hello from peer-h2- h2:26379"),
		when("signatures are off", func(s *Snapshot) { s.Peers[0].UnsignedFor = time.Hour }),
		when("unacknowledged", func(s *Snapshot) {
			missing := []Delivery{{Command: "A", Reason: "x"}, {Command: "B", Reason: "y"}}
			s.Peers[0].Unacknowledged, s.Peers[1].Unacknowledged, s.Peers[1].IsVoter = missing, missing, false
		}, "unacknowledged peer-h2-id: A is not acknowledged by x. B is not acknowledged by y"),
	)
}

// Rule: E-71, E-72, E-73.
func TestMemberCounts(t *testing.T) {
	runSnapshotCases(t,
		when("as expected", func(s *Snapshot) { s.Settings.ExpectedSentinels, s.Settings.ExpectedReplicas = 3, 2 }),
		when("too many", func(s *Snapshot) { s.Settings.ExpectedSentinels = 2 }, "member-count mm: expected-sentinels is 2, but 3 Sentinels are running. Stop …"),
		when("too few", func(s *Snapshot) {
			s.Settings.ExpectedSentinels, s.Settings.ExpectedReplicas, s.Replicas[0].IsReused = 5, 2, true
		}, "member-count mm: … knows only 3. …; expected-replicas is 2, but the master has 1 known replica. Start the other Sentinels, …. Start the other replicas, …"),
		when("peers that do not forget", func(s *Snapshot) {
			s.Settings.ExpectedSentinels, s.Peers[0].DeniesPeerList, s.Peers[1].IsUpstream = 3, true, true
		}, "member-count mm: … denies SENTINEL SENTINELS; Redis Sentinel forgets nothing…`SENTINEL RESET mm`…"),
		when("synchronous", func(s *Snapshot) { s.Settings.ExpectedReplicas, s.Settings.WantsSync = 2, true }, "member-count mm: … no effect in synchronous mode. Remove them"),
		when("former master", func(s *Snapshot) { s.Replicas[0].MayBeFormerMaster = true }, "member-count h2:6379: …`REPLICAOF h1 6379`…forget replica mm h2:6379…"),
	)
}

// Rule: O-141, O-142.
func TestRedundancyFindings(t *testing.T) {
	down := func(fault status.ConnectionFault) func(*Snapshot) {
		return func(s *Snapshot) {
			s.Replicas[0].IsDown, s.Replicas[0].Failure = true, &status.ConnectionError{Fault: fault, Advice: "fix it"}
		}
	}
	runSnapshotCases(t,
		when("refused", down(status.FaultRefused), "replica-down h2:6379: replica h2:6379 is down. Start it on host h2…"),
		when("no route", down(status.FaultNetwork), "replica-down h2:6379: …. Start host h2, …"),
		when("error reply", down(status.FaultAuth), "replica-down h2:6379: …. It is running, but replies with an error; fix it"),
		when("other fault", down(status.FaultDNS), "replica-down h2:6379: …. To repair it, fix it"),
		when("broken link", func(s *Snapshot) { s.Replicas[1].HasBrokenLink = true }, "replica-link-down h3:6379: …"),
		when("stale replica", func(s *Snapshot) { s.Replicas[0].IsDown, s.Replicas[0].DownFor = true, StaleAfter },
			"replica-down h2:6379: …", "stale-replica h2:6379: down for 10 minutes. …"),
		when("peer down", func(s *Snapshot) { s.Peers[0].IsDown, s.Peers[0].SilentFor = true, StaleAfter-1 }, "peer-down peer-h2-id: Sentinel h2:26379 is down …"),
		when("displaced peer", func(s *Snapshot) { s.Peers[0].IsDown, s.Peers[0].Port = true, 0 }, "peer-down peer-h2-id: …. Start it on host h2…peer-h2-id…"),
		when("stale peer", func(s *Snapshot) { s.Peers[0].IsDown, s.Peers[0].SilentFor = true, StaleAfter },
			"peer-down peer-h2-id: …", "stale-peer peer-h2-id: unresponsive for 10 minutes … (3 voters, 2 needed). …"),
		when("not a voter", func(s *Snapshot) {
			s.Peers[0].IsDown, s.Peers[0].SilentFor, s.Peers[0].IsVoter = true, StaleAfter, false
		}),
		when("claimed", func(s *Snapshot) { s.Replicas[0].IsClaimed, s.Replicas[0].Claims = true, 2 }, "claimed h2:6379: monitored as a master by 2 other Sentinels, …"),
		when("TLS", func(s *Snapshot) {
			s.Peers[0].TLSError, s.Replicas[1].TLSError = refusal.Quoted("a"), refusal.Quoted("b")
		}, "tls-mismatch h3:6379: cannot connect: b", "tls-mismatch peer-h2-id: cannot connect: a"),
	)
}

// Rule: G-9, O-151, SY-28, CL-25.
func TestMasterFindings(t *testing.T) {
	runSnapshotCases(t,
		when("paused", func(s *Snapshot) { s.Master.HasPausedWrites = true }, "writes-paused mm: master h1:6379 has blocked writes for more than 15 s, …"),
		when("held", func(s *Snapshot) { s.Master.IsODown, s.Master.HeldBy = true, refusal.Quoted("a limit") }, "held mm: failover blocked: a limit"),
		when("held while up", func(s *Snapshot) { s.Master.HeldBy = refusal.Quoted("a limit") }),
		when("stuck", func(s *Snapshot) { s.Master.FailoverCommandFor = 2 * time.Second }, "stuck-failover mm: … for 2 s, …"),
		when("a quick FAILOVER", func(s *Snapshot) { s.Master.FailoverCommandFor = time.Second - 1 }),
		when("lost data", func(s *Snapshot) { s.Master.Loss = "100% lost" }, "lost-master mm: 100% lost"),
		when("accepted loss", func(s *Snapshot) { s.Master.Loss = AcceptedLoss("lost") }, "lost-master mm: lost. It was not replaced, …"),
		when("doubt", func(s *Snapshot) { s.Master.Loss = ToleratedDoubt("signs") }, "lost-master mm: signs. That does not justify a failover, …"),
		when("loading", func(s *Snapshot) { s.Master.IsLoading, s.Master.LacksCandidate = true, true }, "master-loading mm: "+refusal.Loading.String()),
		when("down", func(s *Snapshot) { s.Master.IsDown, s.Master.HasNoGoodReplica = true, true }),
		when("handover", func(s *Snapshot) { s.Master.Successor = "h2:6379" }, "handover mm: … replicates from h2:6379, …"),
		when("no good replica", func(s *Snapshot) { s.Master.HasNoGoodReplica = true }, "few-good-replicas mm: the master has no good replica …"),
		when("rejected writes", func(s *Snapshot) { s.Master.HasRejectedWrites = true }, "few-good-replicas mm: "+TooFewGoodReplicas),
		when("no minimum", func(s *Snapshot) { s.Master.HasMinReplicas = false }, "no-min-replicas mm: …"),
		when("no minimum, synchronous", func(s *Snapshot) { s.Master.HasMinReplicas, s.Settings.WantsSync = false, true }),
		when("no minimum, no replicas", func(s *Snapshot) { s.Master.HasMinReplicas, s.Replicas = false, nil }),
		when("other data", func(s *Snapshot) { s.Replicas[1].HasOtherDataSet = true }, "foreign-data h3:6379: …"),
		when("no candidate", func(s *Snapshot) { s.Master.LacksCandidate, s.Master.Rejections = true, "why" }, "no-candidate mm: no replica can be promoted: why"),
		when("not preferred", func(s *Snapshot) { s.Master.Preferred, s.Master.PreferredBy = "h2:6379", "zone" },
			"master-not-preferred mm: …h2:6379 ranks higher by zone. …failover mm --to h2:6379 --coordinated…"),
		when("cluster node", func(s *Snapshot) { s.Master.IsClusterNode, s.Master.HasMinReplicas = true, false }, "cluster-node mm: … <name> h1 6379 2"),
		when("shard", func(s *Snapshot) { s.Master.IsClusterNode, s.Group.IsCluster = true, true }),
	)
}

// Rule: M-26, M-53, M-55, SY-22, SY-24, G-100.
func TestServerFindings(t *testing.T) {
	full := &health.Resources{MemoryBytes: 1 << 30, MaxMemoryBytes: 1 << 30, PersistenceError: "snapshot"}
	relayed := func(hasAll bool) func(*Snapshot) {
		return func(s *Snapshot) {
			s.NewestRevision, s.HasAllRevisions = 1, hasAll
			s.Master.HasRevision, s.Master.Revision, s.Master.RelayedRevision = true, 1, 2
		}
	}
	runSnapshotCases(t,
		when("condition", func(s *Snapshot) {
			s.Conditions = []Condition{{Code: CodeDiskFull, Subject: s.Master.Subject, Address: "h4:6379", Text: "is full. Free space", Step: "Free space"}}
		}, "disk-full mm: server h4:6379 is full. Free space"),
		when("outdated", func(s *Snapshot) { s.NewestRevision, s.Replicas[0].HasRevision, s.Replicas[0].Revision = 3, true, 2 },
			"config-outdated h2:6379: server h2:6379 has revision 2 of the configuration while another has 3, …"),
		when("a relayed revision", relayed(false), "config-outdated mm: …"),
		when("a rollback", relayed(true)),
		when("full", func(s *Snapshot) {
			s.Master.Memory = full
			s.Problems = append(ResourceProblems(s.Master.Subject, full, true), ResourceProblems(s.Replicas[0].Subject, full, false)...)
		}, "out-of-memory mm: h1:6379 has reached maxmemory …", "persistence mm: h1:6379 cannot write its snapshot", "persistence h2:6379: …"),
		when("lag", func(s *Snapshot) {
			s.Problems = []status.ServerProblem{{Address: "h2:6379", Code: status.ProblemLagging}}
		}),
		when("sync loop", func(s *Snapshot) {
			s.Replicas[0].Resyncs = &health.Resyncs{}
			for syncs := range 4 {
				s.Replicas[0].Resyncs.Observe("id", fmt.Sprintf("# Stats\r\nsync_full:%d\r\n", syncs), false, s.Now)
			}
			s.Problems = []status.ServerProblem{{Address: "h2:6379", Code: status.ProblemSyncLoop}}
		}, "sync-loop h2:6379: h2:6379 has begun at least 3 full syncs …"),
		when("nearly full", func(s *Snapshot) {
			s.Master.Memory = &health.Resources{MemoryBytes: 95 << 20, MaxMemoryBytes: 100 << 20}
		}, "memory-nearly-full mm: … over 90% of …"),
		when("no limit", func(s *Snapshot) { s.Master.Memory, s.Group.Deployment = &health.Resources{}, advice.Init }, "no-maxmemory mm: …"),
		when("no limit, self-managed", func(s *Snapshot) { s.Master.Memory = &health.Resources{} }),
		when("stalled disk", func(s *Snapshot) {
			s.Replicas[0].HasStalledDisk, s.Master.HasStalledDisk, s.Master.IsDown = true, true, true
		}, "stalled-disk h2:6379: …"),
		when("unassigned", func(s *Snapshot) {
			s.Master.IsUnassigned, s.Master.Obstacle, s.Replicas[0].IsUnassigned = true, refusal.Quoted("why"), true
		},
			"unassigned mm: …: why. To let the Sentinels select …maintenance off mm…", "unassigned h2:6379: …. Back up that replica …"),
		when("unassigned after an import", func(s *Snapshot) {
			s.Master.IsUnassigned, s.Master.Obstacle, s.Replicas[0].IsUnassigned, s.Master.WasImporting = true, refusal.Quoted("why"), true, true
		}, "unassigned mm: …: why. Repeat the import …", "unassigned h2:6379: …. Repeat the import …"),
		when("unassigned by the peers", func(s *Snapshot) { s.Master.IsUnassigned, s.Master.WasImporting = true, true }, "unassigned mm: … refuse their votes, … on another host for their reason"),
	)
}

// Rule: G-54, G-85, G-87, K-2.29.
func TestSettingFindings(t *testing.T) {
	runSnapshotCases(t,
		when("unmatched", func(s *Snapshot) {
			s.Unmatched = []Unmatched{
				{Setting: SettingCandidate, Key: "a:1", Value: "never", IsHostName: true},
				{Setting: SettingCandidate, Key: "b:1", Value: "avoid", IsHostName: true, IPs: []string{"192.0.2.1"}},
				{Setting: SettingPreferZone, Key: "east"},
				{Setting: SettingZoneOf, Key: "192.0.2.0/24", Value: "west"},
			}
		},
			"unmatched-candidate mm: candidate a:1 never has no effect: the host name does not resolve. Correct or remove the setting",
			"unmatched-candidate mm: … resolves to 192.0.2.1, and no known server of mm has that address. …",
			"unmatched-zone mm: prefer-zone east has no effect: …",
			"unmatched-zone mm: zone-of 192.0.2.0/24 west has no effect: it matches no known server or Sentinel. …"),
		when("effective", func(s *Snapshot) { s.Settings.UnreachableAfter, s.Master.ReplicasForWrites = time.Second, 1 }),
		when("no TCP evidence", func(s *Snapshot) { s.Settings.UnreachableAfter, s.Settings.LacksTCPAcks = time.Second, true }, "ineffective-setting mm: … as Linux does"),
		when("too long", func(s *Snapshot) { s.Settings.UnreachableAfter = s.Settings.DownAfter }, "ineffective-setting mm: … not shorter than …"),
		when("no spare replica", func(s *Snapshot) { s.Settings.UnreachableAfter, s.Master.ReplicasForWrites = time.Second, 2 }, "ineffective-setting mm: … would lack a replica …"),
		when("unmapped master", func(s *Snapshot) { s.Settings.ExternalPort = 1 }, "unmapped-master mm: …'#gosentinel external-address h1:6379 <host>:<port>'…"),
		when("unmapped replica", func(s *Snapshot) {
			s.Settings.ExternalPort, s.Settings.ExternalAddresses, s.Replicas[0].IsPromotable = 1, external.Map{"h1": "db.example.com"}, false
		}, "unmapped-replica h3:6379: …"),
	)
}

// Rule: D-8, D-17.
func TestLostWritesFinding(t *testing.T) {
	record := lostwrites.Record{At: testWallMS, Text: "lost", CopyFrom: "h2:6379"}
	runSnapshotCases(t,
		when("the former master is back", func(s *Snapshot) { s.LostWrites = record }, "lost-writes mm: lost. When you have checked the data, run …ack mm…"),
		when("it has not started", func(s *Snapshot) { s.LostWrites, s.Replicas[0].HasReported = record, false }, "lost-writes mm: lost. Copy the data files of the former master h2:6379 …"),
		when("long ago", func(s *Snapshot) { s.LostWrites, s.WallMS = record, testWallMS+2*testDayMS }),
	)
}

// Rule: O-143, O-146, O-147, O-150.
func TestHostFindings(t *testing.T) {
	proxies := []FailingProxy{{ID: "p", Port: 6380, Cause: "why"}}
	expired := Certificate{NotBefore: 1, NotAfter: testWallMS - 60_000}
	runSnapshotCases(t,
		when("peer", func(s *Snapshot) {
			s.Hosts = []Host{{Subject: s.Peers[0].Subject, SaveError: "no space", FailingProxies: proxies}}
		},
			"proxy-error peer-h2-id: the proxy p does not serve its clients: why. Read the proxy's messages in the log of its Sentinel",
			"not-saved peer-h2-id: the Sentinel cannot save its state: no space"),
		when("later shard", func(s *Snapshot) {
			s.Hosts, s.LeadsFamily = []Host{{Subject: s.Peers[0].Subject, SaveError: "no space"}}, false
		}),
		when("this Sentinel", func(s *Snapshot) {
			s.Hosts = []Host{{Subject: s.Master.Subject, SaveError: "no space", FailingProxies: []FailingProxy{{IsLocal: true}, {IsLocal: true, Step: "Own step"}}}}
		}, "proxy-error mm: …restart that Sentinel if there are none", "proxy-error mm: …. Own step"),
		when("the certificate explains the proxy", func(s *Snapshot) {
			s.Hosts = []Host{{Subject: s.Peers[0].Subject, Certificate: expired, FailingProxies: proxies}}
		},
			"tls-expiry peer-h2-id: the TLS certificate expired on 2027-01-15 at 07:59 UTC, …"),
		when("refused proxies", func(s *Snapshot) {
			s.RefusedProxies = RefusedProxies{ByServers: []string{"a", "b"}, BySentinel: []string{""}, Cause: "why"}
		},
			"proxy-refused mm: the master refuses the proxy on 2 hosts (a…b): why. Correct the login …", "proxy-refused mm: … on host unknown. …"),
		when("refused proxy of init", func(s *Snapshot) { s.RefusedProxies.BySentinel, s.Group.Deployment = []string{"a"}, advice.Init }, "proxy-refused mm: …clients/proxy-mm.conf…"),
	)
}

// Rule: O-143.
func TestSelfFindings(t *testing.T) {
	self := Self{WallMS: testWallMS, AcceptsAnonymous: true}
	self.Certificate = Certificate{NotBefore: 1, NotAfter: testWallMS + 15*testDayMS}
	requireFindings(t, self.Findings())

	self.SaveError, self.SignsHellos, self.Certificate.NotAfter = "no space", true, testWallMS+13*testDayMS
	requireFindings(t, self.Findings(), "not-saved : …: no space", "open-port : …", "tls-expiry : the TLS certificate expires on 2027-01-28 …")
}

// Rule: G-63, G-97.
func TestBadHelloFindings(t *testing.T) {
	runSnapshotCases(t,
		when("the latest of each kind", func(s *Snapshot) {
			for _, h := range []BadHello{UnsignedHello("a"), ForgedHello("b", "why"), MistimedHello("c", "why"), ForeignHello("0123456789", "d:1", "e:2"), UnsignedHello("f")} {
				s.BadHellos.Note(h, s.Now)
			}
		},
			"unsigned mm: unsigned hello from f", "forged mm: hello with an invalid signature from b: why", "clock mm: hello from c: why. Check …",
			"stranger mm: rejected unknown Sentinel 01234567 d:1, which announces e:2 as the master"),
		when("three periods ago", func(s *Snapshot) { s.BadHellos.Note(UnsignedHello("a"), s.Now-6*time.Second) }),
		when("later shard", func(s *Snapshot) { s.LeadsFamily = false; s.BadHellos.Note(MistimedHello("a", "why"), s.Now) }),
	)
}

func TestPositionOfSyncAndShardFindings(t *testing.T) {
	s := healthySnapshot()
	s.SyncFindings.Add(CodeSyncBlocked, s.Master.Subject, "blocked")
	s.ShardFindings.Add(CodeNoReplica, s.Master.Subject, "none")
	s.Settings.ExternalPort, s.Master.HasStalledDisk, s.Master.LacksCandidate = 1, true, true
	requireFindings(t, s.Findings(), "unmapped-master …", "sync-blocked …", "stalled-disk …", "no-candidate …", "no-replica …")
}

// Rule: O-140.
func TestPublicFinding(t *testing.T) {
	s := healthySnapshot()
	for _, tc := range []struct {
		finding Finding
		want    status.Finding
	}{
		{Finding{Code: CodeOpenPort, Cause: "a", Step: "B"}, status.Finding{Code: "open-port", Level: "warning", Text: "a. B", Step: "B"}},
		{Finding{Code: CodeQuorumOne, Subject: s.Master.Subject}, status.Finding{Code: "quorum-one", Level: "info", Master: "mm"}},
		{Finding{Code: CodeHeld, Subject: s.Master.Subject, Server: "h1:6379"}, status.Finding{Code: "held", Level: "warning", Master: "mm", Server: "h1:6379"}},
		{Finding{Code: CodeHeld, Subject: s.Peers[0].Subject}, status.Finding{Code: "held", Level: "warning", Master: "mm", Address: "h2:26379", Server: "h2:26379"}},
		{Finding{Code: CodeHeld, Subject: s.Peers[0].Subject, ProxyHost: "h2", ProxyPort: 1}, status.Finding{Code: "held", Level: "warning", Master: "mm", Address: "h2:1", Server: "h2:1"}},
	} {
		require.Equal(t, tc.want, tc.finding.Public())
	}
}
