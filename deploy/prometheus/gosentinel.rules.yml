# Prometheus alerts for gosentinel. They expect one scrape job per set of Sentinels,
# named gosentinel or gosentinel-NAME:
#
#   scrape_configs:
#     - job_name: gosentinel-mymaster
#       static_configs: [{targets: ["s1:36379", "s2:36379", "s3:36379"]}]
#   rule_files: [gosentinel.rules.yml]
#
# An alert about a master fires once, not once per Sentinel. One fault raises at most two:
# one for its cause, and one for its worst effect. An alert therefore yields to those that
# it names in ALERTS, which come before it and never wait longer. The runbook annotation
# names the alert's entry in the gosentinel manual. The command annotation quotes
# the name for a shell, and turns a label's \xNN escapes back into bytes.
groups:
  - name: gosentinel masters
    rules:
      - alert: MasterDown
        expr: max by (job, master_name) (gosentinel_master_odown) == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Master {{ $labels.master_name }} is down and has not been failed over"
          description: "A quorum of Sentinels has reported the master down for 30 seconds. Find out what blocks the failover, then fix that or restart the master."
          command: &explainMaster >-
            gosentinel explain {{ with $labels.master_name }}{{ if match "^-" . }}-- {{ end }}{{ if match `^[\w./:@-]+$` . }}{{ . }}{{ else
            }}'{{ . | reReplaceAll `'` `'\''` | reReplaceAll `\\x([89a-f][0-9a-f]|5c)` `'$$'$0''` }}'{{ end }}{{ end }}
          runbook: "docs/guides/troubleshooting.md#masterdown"
      - alert: SyncBlocked
        expr: >-
          max by (job, master_name) (gosentinel_master_sync_state{state="active"}) == 0
          unless on (job, master_name) ALERTS{alertstate="firing", alertname=~"MasterDown"}
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Master {{ $labels.master_name }} accepts no writes in synchronous mode"
          description: "No Sentinel has reported the mode as active for 30 seconds. Find out what the group is waiting for, and bring back the missing members or Sentinels."
          command: *explainMaster
          runbook: "docs/guides/troubleshooting.md#syncblocked"
      - alert: OutOfMemory
        expr: max by (job, master_name) (gosentinel_master_out_of_memory) == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Master {{ $labels.master_name }} has reached maxmemory and rejects writes"
          description: "Delete keys, or raise maxmemory on every server."
          command: *explainMaster
          runbook: "docs/guides/troubleshooting.md#outofmemory"
      - alert: NoQuorum
        expr: >-
          max by (job, master_name) (gosentinel_master_sentinels_usable - gosentinel_master_sentinels_needed) < 0
          unless on (job, master_name) ALERTS{alertstate="firing", alertname=~"MasterDown|SyncBlocked"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Too few usable Sentinels to fail over master {{ $labels.master_name }}"
          description: "Proxies cannot write without a majority. Start or reconnect the missing Sentinels."
          command: *explainMaster
          runbook: "docs/guides/troubleshooting.md#noquorum"
      - alert: WritesStopped
        # An isolated Sentinel also reports 1. A cluster that is down has an alert of its own.
        expr: >-
          min by (job, master_name) (gosentinel_master_writes_stopped) == 1
          unless on (job, master_name) gosentinel_problem{code="cluster-down"}
          unless on (job, master_name) ALERTS{alertstate="firing", alertname=~"MasterDown|SyncBlocked|OutOfMemory|NoQuorum"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Master {{ $labels.master_name }} accepts no writes"
          description: "Every Sentinel has reported this for a minute. The command shows the cause and the next step."
          command: *explainMaster
          runbook: "docs/guides/troubleshooting.md#writesstopped"
      - alert: NoPromotableReplica
        expr: >-
          max by (job, master_name) (gosentinel_master_replicas_promotable) == 0
          unless max by (job, master_name) (redis_sentinel_master_slaves + redis_sentinel_master_sentinels) == 1
          unless on (job, master_name) ALERTS{alertstate="firing", alertname=~"MasterDown|SyncBlocked|NoQuorum|WritesStopped"}
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Master {{ $labels.master_name }} has no replica that can be promoted"
          description: "Check why each replica is rejected, for example because it is disconnected, lags too much or has priority 0."
          command: *explainMaster
          runbook: "docs/guides/troubleshooting.md#nopromotablereplica"
      - alert: SyncAtRisk
        # A rolling restart lacks a spare from its first server to its last, so that risk is timed per server.
        expr: >-
          (min by (job, master_name) (gosentinel_master_sync_at_risk
          and ignoring (state) gosentinel_master_sync_state{state="active"} == 1) == 1
          unless on (job, master_name) gosentinel_problem{code="sync-no-spare"}
          or max by (job, master_name, address) (gosentinel_problem{code="sync-no-spare"}))
          unless on (job, master_name) ALERTS{alertstate="firing", alertname=~"MasterDown|SyncBlocked|NoQuorum|WritesStopped|NoPromotableReplica"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A failure of master {{ $labels.master_name }} would stop the group or could lose writes in synchronous mode"
          description: "Too few members have their data, or a member is misconfigured. Repair or replace the member that the command names before the master fails."
          command: *explainMaster
          runbook: "docs/guides/troubleshooting.md#syncatrisk"
      - alert: NotReady
        # A single server with a single Sentinel is not meant to fail over.
        expr: >-
          max by (job, master_name) (gosentinel_master_failover_ready) == 0
          unless max by (job, master_name) (redis_sentinel_master_slaves + redis_sentinel_master_sentinels) == 1
          unless on (job, master_name) ALERTS{alertstate="firing", alertname=~"MasterDown|SyncBlocked|NoQuorum|WritesStopped|NoPromotableReplica|SyncAtRisk"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Master {{ $labels.master_name }} is not ready to fail over"
          description: "A failover would not succeed now. Fix the reported cause before the master fails."
          command: *explainMaster
          runbook: "docs/guides/troubleshooting.md#notready"
      - alert: BackupOverdue
        # The range remembers a backup whose host is gone. Without any backup, the 30 hours count from the first sample.
        expr: >-
          time() - max by (job, name) (max_over_time(gosentinel_last_backup_timestamp_seconds[30h])) > 30 * 3600
          and on (job, name) gosentinel_last_backup_timestamp_seconds
          and on (job, name) (gosentinel_last_backup_timestamp_seconds != 0
          or last_over_time(gosentinel_last_backup_timestamp_seconds[30h] offset 30h))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.name }} has had no good backup for 30 hours"
          description: "No host has saved a daily backup, or none has uploaded one to UPLOAD_TO. The command names the hosts and their logs."
          command: "gosentinel status"
          runbook: "docs/guides/troubleshooting.md#backupoverdue"
      - alert: Degraded
        # Every cause that no other alert reports. The address label gives each replica of a rolling restart
        # its own five minutes. A Sentinel without a majority sees everything else as down, and one that cannot
        # be scraped raises SentinelDown. Proxies share one alert, because a fault of the master affects them all.
        expr: >-
          max by (job, master_name, code, address) (
          gosentinel_diagnosis
          unless on (job, instance, master_name) (gosentinel_master_sentinels_usable < gosentinel_master_sentinels_needed)
          unless (gosentinel_diagnosis{code="peer-down"} and on (job) up{job=~"gosentinel(-[^/]+)?"} == 0 and on (job, master_name)
          count by (job, master_name) (redis_sentinel_master_sentinels) < max by (job, master_name) (redis_sentinel_master_sentinels))
          unless on (job, code) gosentinel_problem{code=~"no-majority|quorum-too-large|no-candidate|held|stale-replica|stale-peer|not-saved|tls-expiry"}
          unless on (job, code) gosentinel_problem{code=~"out-of-memory|memory-nearly-full|persistence|config-outdated"}
          unless gosentinel_diagnosis{code=~"disk-full|rewrite-needed|proxy-error|writes-paused"}
          unless (gosentinel_diagnosis{code="master-down"} and on (job, master_name) ALERTS{alertstate="firing", alertname="MasterDown"})
          unless (gosentinel_diagnosis{code="backup-overdue"} and on (job) ALERTS{alertstate="firing", alertname="BackupOverdue"})
          unless on (job, code) gosentinel_problem{code=~"sync-(loop|blocked|activating|at-risk|no-spare)|cluster-down|cluster-stuck|host-loss|no-replica"})
          or max by (job, master_name, code) (gosentinel_diagnosis{code=~"proxy-error|writes-paused"}
          unless on (job, instance, master_name) (gosentinel_master_sentinels_usable < gosentinel_master_sentinels_needed)
          unless on (job, master_name) ALERTS{alertstate="firing", alertname="WritesStopped"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ or $labels.master_name "A Sentinel" }} has the problem {{ $labels.code }}{{ with $labels.address }} on {{ . }}{{ end }}'
          description: "A Sentinel has reported this finding for five minutes. The command shows its cause and its fix."
          command: "gosentinel status"
          runbook: "docs/guides/troubleshooting.md#degraded"
      - alert: ConfigOutdated
        # The last host of a rollout is outdated until all others have restarted and loaded their data.
        expr: max by (job, master_name) (gosentinel_problem{code="config-outdated"})
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "A server of {{ $labels.master_name }} has an outdated configuration"
          description: "A host has missed a change, and a failover to it would bring back old users and settings. Run gosentinel apply without --skip."
          command: "gosentinel doctor"
          runbook: "docs/guides/troubleshooting.md#configoutdated"
      - alert: MemoryNearlyFull
        expr: >-
          max by (job, master_name) (gosentinel_master_memory_nearly_full) == 1
          unless on (job, master_name) ALERTS{alertstate="firing", alertname=~"OutOfMemory"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Master {{ $labels.master_name }} uses over 90% of maxmemory"
          description: "It cannot evict keys, so writes fail at the limit. Delete keys, or raise maxmemory on every server."
          command: *explainMaster
          runbook: "docs/guides/troubleshooting.md#memorynearlyfull"
      - alert: PersistenceFailing
        expr: >-
          max by (job, master_name, code, host) (gosentinel_diagnosis{code=~"disk-full|rewrite-needed|persistence"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A server of {{ $labels.master_name }} cannot write its data files{{ with $labels.host }} on host {{ . }}{{ end }}"
          description: "Check the disk space and the log of that server."
          command: *explainMaster
          runbook: "docs/guides/troubleshooting.md#persistencefailing"
      - alert: FullSyncLoop
        expr: >-
          max by (job, master_name) (gosentinel_master_full_sync_loop) == 1
          unless on (job, master_name) gosentinel_diagnosis{code="disk-full"}
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A replica of {{ $labels.master_name }} keeps taking full syncs"
          description: "Run the command, which names the replica and any evidence of the cause. Without evidence, read the logs of both servers."
          command: *explainMaster
          runbook: "docs/guides/troubleshooting.md#fullsyncloop"
      - alert: SentinelsDisagree
        expr: count by (job, master_name) (count by (job, master_name, master_address) (redis_sentinel_master_status)) > 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Sentinels report different addresses for master {{ $labels.master_name }}"
          description: "Clients may be writing to two masters (split-brain). Check the Sentinel that differs for a network partition or an authentication error."
          command: *explainMaster
          runbook: "docs/guides/troubleshooting.md#sentinelsdisagree"
      - alert: SentinelMissing
        expr: >-
          count by (job, master_name) (redis_sentinel_master_sentinels)
          < max by (job, master_name) (redis_sentinel_master_sentinels)
          unless on (job) up{job=~"gosentinel(-[^/]+)?"} == 0
          unless on (job, master_name) gosentinel_problem{code="peer-down"}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Master {{ $labels.master_name }} has more known Sentinels than Prometheus scrapes"
          description: "A Sentinel is missing from the scrape configuration, or was decommissioned but still counts toward the majority."
          command: *explainMaster
          runbook: "docs/guides/troubleshooting.md#sentinelmissing"
      - alert: FailoverFailed
        # increase misses events before a Sentinel's first scrape. In its first 15 minutes, all its events are recent.
        expr: >-
          sum by (job, master_name) (gosentinel_master_failovers_total{result="failed"} and on (job, instance) redis_uptime_in_seconds < 900
          or increase(gosentinel_master_failovers_total{result="failed"}[15m])) > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "A failover of master {{ $labels.master_name }} failed"
          description: "Sentinels retry automatically while the master is down. Check the failover history for the cause."
          command: *explainMaster
          runbook: "docs/guides/troubleshooting.md#failoverfailed"
      - alert: Flapping
        # floor removes the fraction that increase adds by extrapolating.
        expr: >-
          max by (job, master_name) (floor(increase(gosentinel_master_unplanned_failovers_total[1h]))) > 3
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "Master {{ $labels.master_name }} failed over {{ $value }} times in an hour"
          description: "If forks, snapshots or slow commands stall the master, set down-after-milliseconds well above the longest stall."
          command: *explainMaster
          runbook: "docs/guides/troubleshooting.md#flapping"
      - alert: FailoverSlow
        expr: >-
          max by (job, master_name) (gosentinel_master_last_failover_duration_seconds
          and time() - gosentinel_master_last_switch_timestamp_seconds < 3600
          unless gosentinel_master_last_failover_led == 0) > 1
        for: 0m
        labels: {severity: info}
        annotations:
          summary: "The last failover of master {{ $labels.master_name }} took {{ $value | humanizeDuration }} from SDOWN to writable"
          description: "Check which phase was slow. Common causes are a slow disk on a voting Sentinel and a slow replica."
          command: *explainMaster
          runbook: "docs/guides/troubleshooting.md#failoverslow"
      - alert: FailedOver
        expr: >-
          time() - max by (job, master_name) (gosentinel_master_last_switch_timestamp_seconds) < 900
          unless on (job, master_name) ALERTS{alertstate="firing", severity!="info"}
        for: 0m
        labels: {severity: info}
        annotations:
          summary: "Master {{ $labels.master_name }} has moved to another server"
          description: "If this was not planned, check the failover history and the previous master."
          command: *explainMaster
          runbook: "docs/guides/troubleshooting.md#failedover"

  - name: gosentinel clusters
    rules:
      - alert: ClusterDown
        expr: max by (job, cluster_name) (label_replace(gosentinel_problem{code="cluster-down"}, "cluster_name", "$1", "master_name", "([^/]*)/.*"))
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Redis Cluster {{ $labels.cluster_name }} rejects queries with CLUSTERDOWN"
          description: "Restore the missing masters or slots, and check that the nodes reach each other on the cluster bus."
          command: "gosentinel status"
          runbook: "docs/guides/troubleshooting.md#clusterdown"
      - alert: ClusterMajorityLost
        expr: max by (job, cluster_name) (gosentinel_cluster_masters_up - gosentinel_cluster_masters_needed) < 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Redis Cluster {{ $labels.cluster_name }} has lost the majority of its masters"
          description: "The cluster rejects queries and cannot hold an election. Check whether the Sentinels can promote replicas or what they are waiting for."
          command: &explainCluster >-
            gosentinel explain {{ with $labels.cluster_name }}{{ if match "^-" . }}-- {{ end }}{{ if match `^[\w./:@-]+$` . }}{{ . }}{{ else
            }}'{{ . | reReplaceAll `'` `'\''` | reReplaceAll `\\x([89a-f][0-9a-f]|5c)` `'$$'$0''` }}'{{ end }}{{ end }}
          runbook: "docs/guides/troubleshooting.md#clustermajoritylost"
      - alert: ClusterSlotsLost
        expr: max by (job, cluster_name) (gosentinel_cluster_slots_covered) < 16384
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Redis Cluster {{ $labels.cluster_name }} has unassigned slots"
          description: "The cluster rejects all queries unless cluster-require-full-coverage is no. Start a node of the missing shard, or follow the advice of gosentinel status."
          command: *explainCluster
          runbook: "docs/guides/troubleshooting.md#clusterslotslost"
      - alert: ClusterHostLoss
        expr: min by (job, cluster_name) (sum without (verdict) (gosentinel_cluster_host_loss{verdict=~"ask|nobody|data"})) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Redis Cluster {{ $labels.cluster_name }} has a single point of failure on {{ $value }} of its hosts"
          description: "The cluster would not recover automatically from the loss of any one of these hosts. Move a master, a replica or a Sentinel to another host."
          command: *explainCluster
          runbook: "docs/guides/troubleshooting.md#clusterhostloss"

  - name: gosentinel processes
    rules:
      - alert: SentinelDown
        # A reboot can take minutes. The chart replaces this job matcher, here and in the alerts that yield to this one.
        expr: up{job=~"gosentinel(-[^/]+)?"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Sentinel {{ $labels.instance }} cannot be scraped"
          description: "If it or its host is down, the command shows the next step. If it is running, check its HTTP listener and the scrape job's credentials."
          command: "gosentinel status"
          runbook: "docs/guides/troubleshooting.md#sentineldown"
      - alert: SaveFailing
        # PersistenceFailing reports a full disk on the same host.
        expr: >-
          gosentinel_save_failing == 1 unless on (job, instance)
          (label_replace(gosentinel_save_failing, "host", "$1", "instance", `\[?(.*?)\]?:\d+`) and on (job, host) gosentinel_diagnosis{code="disk-full"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Sentinel {{ $labels.instance }} cannot write its configuration file"
          description: "A restart would lose its votes and the current master addresses. Check the free disk space and the permissions of the file and its directory."
          command: "gosentinel status"
          runbook: "docs/guides/troubleshooting.md#savefailing"
      - alert: LoopLate
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(gosentinel_loop_lateness_seconds_bucket[5m]))) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The event loop of Sentinel {{ $labels.instance }} runs {{ $value | humanizeDuration }} late (p99)"
          description: "The Sentinel is short of CPU, which delays failovers. Check the host's load and the container's CPU limit."
          command: "gosentinel status"
          runbook: "docs/guides/troubleshooting.md#looplate"
      - alert: Tilt
        expr: >-
          (gosentinel_tilts_total and on (job, instance) redis_uptime_in_seconds < 900
          or increase(gosentinel_tilts_total[15m])) > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "Sentinel {{ $labels.instance }} entered TILT mode"
          description: "The process stalled or its host was suspended for more than 2 seconds, so the Sentinel suspended failovers for 30 seconds. The log line after +tilt gives the cause."
          command: "gosentinel status"
          runbook: "docs/guides/troubleshooting.md#tilt"
      - alert: ScriptsFailing
        expr: >-
          sum by (job, instance) (gosentinel_scripts_total{result=~"failed|killed"} and on (job, instance) redis_uptime_in_seconds < 900
          or increase(gosentinel_scripts_total{result=~"failed|killed"}[15m])) > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "Scripts are failing on Sentinel {{ $labels.instance }}"
          description: "A notification or client reconfiguration may have been missed. Run the script manually as the Sentinel's user. Under systemd, add it to ExecPaths."
          command: "gosentinel status"
          runbook: "docs/guides/troubleshooting.md#scriptsfailing"
      - alert: CertificateExpires
        expr: min by (job, instance, use) (gosentinel_tls_certificate_expiry_timestamp_seconds) - time() < 14 * 86400
        for: 10m
        labels: {severity: warning}
        annotations: &expires
          summary: "The {{ $labels.use }} certificate of Sentinel {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "In a group from init, run gosentinel init NAME --renew and gosentinel apply NAME. Otherwise, replace the certificate and key files, which the Sentinel reloads automatically."
          command: "gosentinel status"
          runbook: "docs/guides/troubleshooting.md#certificateexpires"
      - alert: CertificateExpires
        expr: min by (job, instance, use) (gosentinel_tls_certificate_expiry_timestamp_seconds) - time() < 3 * 86400
        for: 10m
        labels: {severity: critical}
        annotations: *expires
      - alert: HistoryFailing
        expr: gosentinel_history_failing == 1 unless on (job) gosentinel_diagnosis{code="disk-full"}
        for: 5m
        labels: {severity: info}
        annotations:
          summary: "Sentinel {{ $labels.instance }} cannot write its failover history"
          description: "Failover still works, but a restart would lose the new reports. Check the free disk space and the history file's permissions."
          command: "gosentinel status"
          runbook: "docs/guides/troubleshooting.md#historyfailing"
