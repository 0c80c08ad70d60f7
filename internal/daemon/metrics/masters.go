package metrics

import (
	"slices"
	"strings"

	dto "github.com/prometheus/client_model/go"

	"gosentinel/sentinel/status"
)

// column is a metric that each master has.
type column struct {
	name, help string
	counter    bool
	address    bool // it has the label master_address, as redis_exporter has it
	value      func(o *status.Overview) (float64, bool)
}

func is(on bool) float64 {
	if on {
		return 1
	}
	return 0
}

// gauge is a value that is always there.
func gauge(value func(o *status.Overview) float64) func(o *status.Overview) (float64, bool) {
	return func(o *status.Overview) (float64, bool) { return value(o), true }
}

// columns are those of redis_exporter, then ours.
//
// Rule: O-24.
var columns = []column{
	{"redis_sentinel_master_slaves", "Number of known replicas.", false, true, gauge(func(o *status.Overview) float64 { return float64(o.Replicas) })},
	{"redis_sentinel_master_sentinels", "Number of known Sentinels, including this one.", false, true, gauge(func(o *status.Overview) float64 { return float64(o.Sentinels) })},
	{"redis_sentinel_master_ok_slaves", "Number of announced replicas that are not SDOWN.", false, true, gauge(func(o *status.Overview) float64 { return float64(o.OKReplicas) })},
	{"redis_sentinel_master_ok_sentinels", "Number of Sentinels that are not SDOWN, including this one.", false, true, gauge(func(o *status.Overview) float64 { return float64(o.OKSentinels) })},
	{"redis_sentinel_master_setting_ckquorum", "Configured quorum.", false, true, gauge(func(o *status.Overview) float64 { return float64(o.Quorum) })},
	{"redis_sentinel_master_setting_failover_timeout", "Configured failover-timeout in milliseconds.", false, true, gauge(func(o *status.Overview) float64 { return float64(o.TimeoutMS) })},
	{"redis_sentinel_master_setting_parallel_syncs", "Configured parallel-syncs.", false, true, gauge(func(o *status.Overview) float64 { return float64(o.ParallelSyncs) })},
	{"redis_sentinel_master_setting_down_after_milliseconds", "Configured down-after-milliseconds.", false, true, gauge(func(o *status.Overview) float64 { return float64(o.DownAfterMS) })},
	{"redis_sentinel_master_config_epoch", "Configuration epoch of the master.", false, true, gauge(func(o *status.Overview) float64 { return float64(o.Epoch) })},
	{"redis_sentinel_master_last_ok_ping_reply_seconds", "Seconds since the master's last valid PING reply.", false, true, gauge(func(o *status.Overview) float64 { return float64(o.LastPongMS) / 1000 })},

	{"gosentinel_master_sdown", "1 if the master is subjectively down (SDOWN).", false, false, gauge(func(o *status.Overview) float64 { return is(o.SDown) })},
	{"gosentinel_master_odown", "1 if the master is objectively down (ODOWN).", false, false, gauge(func(o *status.Overview) float64 { return is(o.ODown) })},
	{"gosentinel_master_failover_in_progress", "1 while this Sentinel is attempting a failover.", false, false, gauge(func(o *status.Overview) float64 { return is(o.Failing) })},
	{"gosentinel_master_failover_ready", "1 if a failover could succeed now.", false, false, gauge(func(o *status.Overview) float64 { return is(o.Ready) })},
	{"gosentinel_master_writes_stopped", "1 if clients cannot write, as far as this Sentinel can tell.", false, false, gauge(func(o *status.Overview) float64 { return is(o.Diagnosis != nil && o.Diagnosis.Outage != "") })},
	{"gosentinel_master_spare_hosts", "How many more hosts can fail while the group still recovers automatically.", false, false, gauge(func(o *status.Overview) float64 { return float64(o.SpareHosts) })},
	{"gosentinel_master_maintenance", "1 while the master is in maintenance mode.", false, false, gauge(func(o *status.Overview) float64 { return is(o.Maintenance) })},
	{"gosentinel_master_out_of_memory", "1 if the master rejects writes at maxmemory.", false, false, hasProblem(status.ProblemOutOfMemory)},
	{"gosentinel_master_persistence_error", "1 if the master or a replica cannot write a data file.", false, false, hasProblem(status.ProblemPersistence)},
	{"gosentinel_master_full_sync_loop", "1 if a replica keeps taking full syncs.", false, false, hasProblem(status.ProblemSyncLoop)},
	{"gosentinel_master_sentinels_usable", "Number of usable Sentinels, as SENTINEL CKQUORUM counts them.", false, false, gauge(func(o *status.Overview) float64 { return float64(o.Usable) })},
	{"gosentinel_master_sentinels_needed", "Votes needed for a failover: the larger of majority and quorum.", false, false, gauge(func(o *status.Overview) float64 { return float64(o.Needed) })},
	{"gosentinel_master_replicas_promotable", "Number of replicas eligible for promotion.", false, false, gauge(func(o *status.Overview) float64 { return float64(o.Promotable) })},
	{"gosentinel_master_replication_lag_bytes", "Largest replication lag among the promotable replicas.", false, false, func(o *status.Overview) (float64, bool) {
		if o.LagBytes == nil {
			return 0, false
		}
		return float64(*o.LagBytes), true
	}},
	{"gosentinel_master_ping_rtt_seconds", "Smoothed round-trip time of PING to the master.", false, false, gauge(func(o *status.Overview) float64 { return float64(o.RTTMicros) / 1e6 })},
	{"gosentinel_master_leader_epoch", "Epoch of this Sentinel's last vote.", false, false, gauge(func(o *status.Overview) float64 { return float64(o.LeaderEpoch) })},
	{"gosentinel_master_last_switch_timestamp_seconds", "Unix time of the last +switch-master event.", false, false, func(o *status.Overview) (float64, bool) {
		return float64(o.SwitchedAt) / 1000, o.SwitchedAt != 0
	}},
	{"gosentinel_master_last_failover_duration_seconds", "Time from SDOWN to the confirmed promotion in the last failover led by this Sentinel.", false, false, func(o *status.Overview) (float64, bool) {
		return o.Failovers.Duration.Seconds(), o.Failovers.Measured
	}},
	{"gosentinel_master_last_failover_led", "1 if this Sentinel led the master's last failover, 0 if it did not.", false, false, func(o *status.Overview) (float64, bool) {
		return is(o.Failovers.LedLast), o.Failovers.Switched > 0
	}},
	{"gosentinel_master_journal_oldest_timestamp_seconds", "Unix time of the oldest second that a live server's journal can restore exactly.", false, false, func(o *status.Overview) (float64, bool) {
		return float64(o.Journal.Oldest), o.Journal.Oldest != 0
	}},
	{"gosentinel_master_journal_newest_timestamp_seconds", "Unix time of the newest second that a live server's journal can restore exactly.", false, false, func(o *status.Overview) (float64, bool) {
		return float64(o.Journal.Newest), o.Journal.Newest != 0
	}},
}

// masters are the families of all masters.
type masters struct {
	columns          []*family
	status, ckquorum *family
	failovers        *family
	unplanned        *family
	backups          *family
	sync             syncFamilies
	memory           resourceFamilies
}

func newMasters() *masters {
	m := &masters{
		sync:      newSyncFamilies(),
		backups:   newBackupFamily(),
		memory:    newResourceFamilies("gosentinel_master_", "master_name")[:memoryMetrics],
		status:    newFamily("redis_sentinel_master_status", "1 if master_status is ok, 0 if it is sdown or odown.", dto.MetricType_GAUGE, "master_name", "master_address", "master_status"),
		ckquorum:  newFamily("redis_sentinel_master_ckquorum_status", "1 if SENTINEL CKQUORUM succeeds; the message label holds its reply.", dto.MetricType_GAUGE, "master_name", "message"),
		failovers: newFamily("gosentinel_master_failovers_total", "Finished failover attempts for the master.", dto.MetricType_COUNTER, "master_name", "result"),
		unplanned: newFamily("gosentinel_master_unplanned_failovers_total", "Changes of the master that followed its SDOWN on this Sentinel.", dto.MetricType_COUNTER, "master_name"),
	}
	for _, c := range columns {
		labels := []string{"master_name"}
		if c.address {
			labels = append(labels, "master_address")
		}
		m.columns = append(m.columns, newFamily(c.name, c.help, dto.MetricType_GAUGE, labels...))
	}
	return m
}

// fill gives all families their series.
func (m *masters) fill(all []status.Overview) (out []*dto.MetricFamily) {
	for i := range all {
		o := &all[i]
		address := exporterAddress(o.Address)
		for k := range columns {
			if v, ok := columns[k].value(o); ok {
				m.columns[k].add(v, o.Name, address)
			}
		}
		status := "ok"
		switch {
		case o.ODown:
			status = "odown"
		case o.SDown:
			status = "sdown"
		}
		m.status.add(is(status == "ok"), o.Name, address, status)
		m.ckquorum.add(is(o.QuorateOK), o.Name, o.Quorate)
		m.failovers.add(float64(o.Failovers.Failed), o.Name, "failed")
		m.failovers.add(float64(o.Failovers.Switched), o.Name, "switched")
		m.unplanned.add(float64(o.Failovers.Unplanned), o.Name)
		m.sync.add(o.Name, o.Sync)
		m.memory.add(o.Resources, o.Name)
	}
	addBackups(m.backups, all)
	for _, f := range slices.Concat([]*family{m.status, m.ckquorum, m.failovers, m.unplanned, m.backups}, m.columns, m.sync.all(), m.memory) {
		if x := f.take(); x != nil {
			out = append(out, x)
		}
	}
	return out
}

// exporterAddress is an address as INFO has it: an IPv6 without brackets.
func exporterAddress(address string) string {
	host, port, v6 := strings.Cut(address, "]:")
	if !v6 {
		return address
	}
	return host[1:] + ":" + port
}
