package trace

import "time"

// Releases e0ea0c9 (format 2) and 6768c3b (format 5) stored conf.State by field
// position. These types give the positions their names. They describe files
// that already exist, so they never change.
type (
	boot2 struct {
		bootHead
		Masters []*master2
		bootTail
	}
	boot5 struct {
		bootHead
		Masters []*master5
		bootTail
		HTTP []struct {
			Host     string
			Port     int
			Optional bool
		}
		HTTPTLS, HTTPMetrics string
		HTTPPprof            bool
		History              string
		HistorySize          int64
		LogFormat            string
		Drain                time.Duration
		HelloSecrets         []secret
		HelloAuth            string
		Leases               bool
		Zones                []pair
		Unwatched            []string
		Clusters             []*struct {
			Name   string
			Seeds  []endpoint
			Shards []*master5
			options5
		}
	}
	bootHead struct {
		Port, TLSPort                                            int
		TLSReplication                                           bool
		RequirePass                                              secret
		LogLevel, MyID                                           string
		CurrentEpoch                                             uint64
		DenyScriptsReconfig, ResolveHostnames, AnnounceHostnames bool
		AnnounceIP                                               string
		AnnouncePort                                             int
		SentinelUser                                             string
		SentinelPass                                             secret
		StateFile                                                string
	}
	bootTail struct {
		Main []struct {
			Name      string
			Sets      []string
			IsCluster bool // absent in format 2
		}
		StrictDurability bool
		TraceFile        string
		TraceSize        int64
	}

	master2 struct {
		Name string
		Addr endpoint
		options2
		learned
	}
	master5 struct {
		Name string
		Addr endpoint
		learned
		Nodes []string
		options5
	}
	learned struct {
		ConfigEpoch, LeaderEpoch uint64
		HasLeaderEpoch           bool
		Replicas                 []endpoint
		Sentinels                []struct {
			Addr  endpoint
			RunID string
		}
	}
	options2 struct {
		Quorum                                   int
		DownAfter, FailoverTimeout               time.Duration
		ParallelSyncs                            int
		NotificationScript, ClientReconfigScript string
		AuthPass                                 *secret
		AuthUser                                 *string
		RebootDownAfter                          time.Duration
		Renames                                  []struct{ Old, New string }
	}
	options5 struct {
		options2
		AdoptHandover              bool
		MaxLag                     int
		GuardForeign               bool
		LostMaster, ForeignReplica string
		MinGoodReplicas            int
		Candidates                 []pair
		PreferZone                 string
		Maintenance                struct {
			End, Stamp int64
			By         string
		}
		FailoverLimit struct {
			Most   int
			Within time.Duration
		}
		HoldWhileStreaming, RefusedAfter               time.Duration
		ClusterFailover, ClusterTakeover, ClusterRoles string
		ClusterRepair                                  bool
		ClusterShards                                  []pair
	}

	secret   struct{} // the masks are in Header.Secrets
	pair     struct{ Key, Value string }
	endpoint struct {
		Host string
		Port int
	}
)
