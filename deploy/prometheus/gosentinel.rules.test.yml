# promtool test rules gosentinel.rules.test.yml
#
# The first test keeps every value just inside its threshold and expects no alert but the notice of its failovers.
# Each other test checks when one alert starts firing.
rule_files: [gosentinel.rules.yml]
evaluation_interval: 30s

tests:
  - name: healthy deployment
    interval: 30s
    input_series:
      - {series: 'up{job="gosentinel",instance="a"}', values: '1x240'}
      - {series: 'up{job="another",instance="a"}', values: '0x240'}
      - {series: 'gosentinel_master_odown{job="gosentinel",instance="a",master_name="m"}', values: '0x100 1 0x139'}
      - {series: 'gosentinel_master_failover_ready{job="gosentinel",instance="a",master_name="m"}', values: '1x240'}
      - {series: 'gosentinel_master_failover_ready{job="gosentinel",instance="b",master_name="m"}', values: '0x240'}
      - {series: 'gosentinel_master_sentinels_usable{job="gosentinel",instance="a",master_name="m"}', values: '2x240'}
      - {series: 'gosentinel_master_sentinels_needed{job="gosentinel",instance="a",master_name="m"}', values: '2x240'}
      - {series: 'gosentinel_master_replicas_promotable{job="gosentinel",instance="a",master_name="m"}', values: '1x240'}
      - {series: 'redis_sentinel_master_status{job="gosentinel",instance="a",master_name="m",master_address="x:1",master_status="ok"}', values: '1x240'}
      - {series: 'redis_sentinel_master_status{job="gosentinel",instance="b",master_name="m",master_address="x:1",master_status="sdown"}', values: '0x240'}
      - {series: 'redis_sentinel_master_sentinels{job="gosentinel",instance="a",master_name="m",master_address="x:1"}', values: '2x240'}
      - {series: 'redis_sentinel_master_sentinels{job="gosentinel",instance="b",master_name="m",master_address="x:1"}', values: '2x240'}
      - {series: 'gosentinel_master_failovers_total{job="gosentinel",instance="a",master_name="m",result="failed"}', values: '1x240'}
      - {series: 'gosentinel_master_failovers_total{job="gosentinel",instance="a",master_name="m",result="switched"}', values: '0x10 3x229'}
      - {series: 'gosentinel_master_last_switch_timestamp_seconds{job="gosentinel",instance="a",master_name="m"}', values: '0x9 300x9 600x9 900x220'}
      - {series: 'gosentinel_master_last_failover_duration_seconds{job="gosentinel",instance="a",master_name="m"}', values: '1x240'}
      - {series: 'gosentinel_cluster_masters_up{job="gosentinel",instance="a",cluster_name="c"}', values: '3x100 1 2x139'}
      - {series: 'gosentinel_cluster_masters_needed{job="gosentinel",instance="a",cluster_name="c"}', values: '2x240'}
      - {series: 'gosentinel_cluster_slots_covered{job="gosentinel",instance="a",cluster_name="c"}', values: '16384x240'}
      - {series: 'gosentinel_cluster_slots_covered{job="gosentinel",instance="b",cluster_name="c"}', values: '0x240'}
      - {series: 'gosentinel_cluster_host_loss{job="gosentinel",instance="a",cluster_name="c",verdict="rescue"}', values: '1x240'}
      - {series: 'gosentinel_cluster_host_loss{job="gosentinel",instance="a",cluster_name="c",verdict="nobody"}', values: '0x240'}
      - {series: 'gosentinel_cluster_host_loss{job="gosentinel",instance="b",cluster_name="c",verdict="nobody"}', values: '1x240'}
      - {series: 'gosentinel_save_failing{job="gosentinel",instance="a"}', values: '0x9 1 0x229'}
      - {series: 'gosentinel_loop_lateness_seconds_bucket{job="gosentinel",instance="a",le="0.1"}', values: '0+99x240'}
      - {series: 'gosentinel_loop_lateness_seconds_bucket{job="gosentinel",instance="a",le="+Inf"}', values: '0+100x240'}
      - {series: 'gosentinel_tilts_total{job="gosentinel",instance="a"}', values: '1x240'}
      - {series: 'gosentinel_scripts_total{job="gosentinel",instance="a",result="ok"}', values: '0+1x240'}
      - {series: 'gosentinel_scripts_total{job="gosentinel",instance="a",result="retried"}', values: '0+1x240'}
      - {series: 'gosentinel_scripts_total{job="gosentinel",instance="a",result="failed"}', values: '3x240'}
      - {series: 'gosentinel_tls_certificate_expiry_timestamp_seconds{job="gosentinel",instance="a",use="server"}', values: '1217000x240'}
      - {series: 'gosentinel_history_failing{job="gosentinel",instance="a"}', values: '0x240'}
      - {series: 'gosentinel_master_sync_state{job="gosentinel",instance="a",master_name="m",state="active"}', values: '1x100 0 1x139'}
      - {series: 'gosentinel_master_sync_state{job="gosentinel",instance="b",master_name="m",state="active"}', values: '0x240'}
      - {series: 'gosentinel_master_sync_at_risk{job="gosentinel",instance="a",master_name="m"}', values: '0x240'}
      - {series: 'gosentinel_master_sync_at_risk{job="gosentinel",instance="b",master_name="m"}', values: '1x240'}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing",alertname!="FailedOver"}[2h])', eval_time: 2h, exp_samples: []}

  - name: MasterDown and its annotations
    interval: 30s
    input_series:
      - {series: 'gosentinel_master_odown{job="gosentinel",instance="a",master_name="m"}', values: '0 1x20'}
      - {series: 'gosentinel_master_odown{job="gosentinel",instance="b",master_name="m"}', values: '0 0x20'}
    alert_rule_test:
      - {alertname: MasterDown, eval_time: 30s, exp_alerts: []}
      - alertname: MasterDown
        eval_time: 60s
        exp_alerts:
          - exp_labels: {severity: critical, job: gosentinel, master_name: m}
            exp_annotations:
              summary: "Master m is down and has not been failed over"
              description: "A quorum of Sentinels has reported the master down for 30 seconds. Find out what blocks the failover, then fix that or restart the master."
              command: "gosentinel explain m"
              runbook: "docs/guides/troubleshooting.md#masterdown"

  - name: NotReady
    interval: 30s
    input_series:
      - {series: 'gosentinel_master_failover_ready{job="gosentinel",instance="a",master_name="m"}', values: '1 0x40'}
      - {series: 'gosentinel_master_failover_ready{job="gosentinel",instance="b",master_name="m"}', values: '1 0x40'}
    promql_expr_test:
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 5m, exp_samples: []}
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 5m30s, exp_samples: [{labels: '{alertname="NotReady",severity="warning"}', value: 1}]}

  - name: NoQuorum
    interval: 30s
    input_series:
      - {series: 'gosentinel_master_sentinels_usable{job="gosentinel",instance="a",master_name="m"}', values: '2 1x40'}
      - {series: 'gosentinel_master_sentinels_needed{job="gosentinel",instance="a",master_name="m"}', values: '2x41'}
    promql_expr_test:
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 1m, exp_samples: []}
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 1m30s, exp_samples: [{labels: '{alertname="NoQuorum",severity="critical"}', value: 1}]}

  - name: NoPromotableReplica
    interval: 30s
    input_series:
      - {series: 'gosentinel_master_replicas_promotable{job="gosentinel",instance="a",master_name="m"}', values: '1 0x40'}
    promql_expr_test:
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 5m, exp_samples: []}
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 5m30s, exp_samples: [{labels: '{alertname="NoPromotableReplica",severity="critical"}', value: 1}]}

  - name: SentinelsDisagree
    interval: 30s
    input_series:
      - {series: 'redis_sentinel_master_status{job="gosentinel",instance="a",master_name="m",master_address="x:1",master_status="ok"}', values: '1x40'}
      - {series: 'redis_sentinel_master_status{job="gosentinel",instance="b",master_name="m",master_address="x:1",master_status="ok"}', values: '1 stale'}
      - {series: 'redis_sentinel_master_status{job="gosentinel",instance="b",master_name="m",master_address="x:2",master_status="ok"}', values: '_ 1x40'}
    promql_expr_test:
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 1m, exp_samples: []}
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 1m30s, exp_samples: [{labels: '{alertname="SentinelsDisagree",severity="critical"}', value: 1}]}

  - name: SentinelMissing
    interval: 30s
    input_series:
      - {series: 'redis_sentinel_master_sentinels{job="gosentinel",instance="a",master_name="m",master_address="x:1"}', values: '1 3x40'}
      - {series: 'redis_sentinel_master_sentinels{job="gosentinel",instance="b",master_name="m",master_address="x:1"}', values: '2 3x40'}
    promql_expr_test:
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 10m, exp_samples: []}
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 10m30s, exp_samples: [{labels: '{alertname="SentinelMissing",severity="warning"}', value: 1}]}

  - name: FailoverFailed
    interval: 30s
    input_series:
      - {series: 'gosentinel_master_failovers_total{job="gosentinel",instance="a",master_name="m",result="failed"}', values: '0x10 1x30'}
    promql_expr_test:
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 5m, exp_samples: []}
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 5m30s, exp_samples: [{labels: '{alertname="FailoverFailed",severity="warning"}', value: 1}]}

  - name: Flapping
    interval: 30s
    input_series:
      - {series: 'gosentinel_master_unplanned_failovers_total{job="gosentinel",instance="a",master_name="m"}', values: '0 1 1 2 2 3 3 3 3 3 3 4x30'}
    promql_expr_test:
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 5m, exp_samples: []}
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 5m30s, exp_samples: [{labels: '{alertname="Flapping",severity="warning"}', value: 1}]}

  - name: Flapping counts no planned switchover
    interval: 30s
    input_series:
      - {series: 'gosentinel_master_failovers_total{job="gosentinel",instance="a",master_name="planned",result="switched"}', values: '0+1x30'}
      - {series: 'gosentinel_master_unplanned_failovers_total{job="gosentinel",instance="a",master_name="planned"}', values: '0x30'}
      - {series: 'gosentinel_master_unplanned_failovers_total{job="gosentinel",instance="a",master_name="m"}', values: '0+1x30'}
    promql_expr_test:
      - {expr: 'count by (master_name) (ALERTS{alertname="Flapping"})', eval_time: 10m, exp_samples: [{labels: '{master_name="m"}', value: 1}]}

  - name: FailoverSlow
    interval: 30s
    input_series:
      - {series: 'gosentinel_master_last_switch_timestamp_seconds{job="gosentinel",instance="a",master_name="m"}', values: '0x10 330x30'}
      - {series: 'gosentinel_master_last_failover_duration_seconds{job="gosentinel",instance="a",master_name="m"}', values: '1x10 1.1x30'}
    promql_expr_test:
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing",alertname!="FailedOver"})', eval_time: 5m, exp_samples: []}
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing",alertname!="FailedOver"})', eval_time: 5m30s, exp_samples: [{labels: '{alertname="FailoverSlow",severity="info"}', value: 1}]}

  - name: a fast failover after a slow one that another Sentinel led
    interval: 30s
    input_series:
      - {series: 'gosentinel_master_last_switch_timestamp_seconds{job="gosentinel",instance="a",master_name="m"}', values: '0x10 330x30'}
      - {series: 'gosentinel_master_last_failover_duration_seconds{job="gosentinel",instance="a",master_name="m"}', values: '5x41'}
      - {series: 'gosentinel_master_last_failover_led{job="gosentinel",instance="a",master_name="m"}', values: '1x10 0x30'}
      - {series: 'gosentinel_master_last_switch_timestamp_seconds{job="gosentinel",instance="b",master_name="m"}', values: '0x10 330x30'}
      - {series: 'gosentinel_master_last_failover_duration_seconds{job="gosentinel",instance="b",master_name="m"}', values: '_x11 0.01x30'}
      - {series: 'gosentinel_master_last_failover_led{job="gosentinel",instance="b",master_name="m"}', values: '0x10 1x30'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertname!="FailedOver"})', eval_time: 5m, exp_samples: [{labels: '{alertname="FailoverSlow"}', value: 1}]}
      - {expr: 'count by (alertname) (ALERTS{alertname!="FailedOver"})', eval_time: 5m30s, exp_samples: []}

  - name: SentinelDown
    interval: 30s
    input_series:
      - {series: 'up{job="gosentinel",instance="a"}', values: '1 0x40'}
    promql_expr_test:
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 5m, exp_samples: []}
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 5m30s, exp_samples: [{labels: '{alertname="SentinelDown",severity="warning"}', value: 1}]}

  - name: SaveFailing
    interval: 30s
    input_series:
      - {series: 'gosentinel_save_failing{job="gosentinel",instance="a"}', values: '0 1x40'}
    promql_expr_test:
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 1m, exp_samples: []}
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 1m30s, exp_samples: [{labels: '{alertname="SaveFailing",severity="critical"}', value: 1}]}

  - name: failing proxies and a Sentinel that cannot save raise one alert each
    interval: 30s
    input_series:
      - {series: 'gosentinel_save_failing{job="gosentinel",instance="a"}', values: '1x40'}
      - {series: 'gosentinel_problem{job="gosentinel",instance="a",code="not-saved"}', values: '1x40'}
      - {series: 'gosentinel_diagnosis{job="gosentinel",instance="a",code="not-saved"}', values: '1x40'}
      - {series: 'gosentinel_problem{job="gosentinel",instance="b",master_name="m",code="proxy-error",address="b:6380"}', values: '1x40'}
      - {series: 'gosentinel_diagnosis{job="gosentinel",instance="b",master_name="m",code="proxy-error",address="b:6380",host="b"}', values: '1x40'}
      - {series: 'gosentinel_diagnosis{job="gosentinel",instance="b",master_name="m",code="proxy-error",address="c:6380",host="c"}', values: '1x40'}
    promql_expr_test:
      - {expr: 'count by (alertname, code) (ALERTS{alertstate="firing"})', eval_time: 6m, exp_samples: [{labels: '{alertname="Degraded",code="proxy-error"}', value: 1}, {labels: '{alertname="SaveFailing"}', value: 1}]}

  - name: a forgotten pause raises only WritesStopped
    interval: 30s
    input_series:
      - {series: 'gosentinel_master_writes_stopped{job="gosentinel",instance="a",master_name="m"}', values: '1x40'}
      - {series: 'gosentinel_diagnosis{job="gosentinel",instance="a",master_name="m",code="writes-paused",address="b:6379",host="b"}', values: '1x40'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 10m, exp_samples: [{labels: '{alertname="WritesStopped"}', value: 1}]}

  - name: a full disk absorbs SaveFailing only on its own host
    interval: 30s
    input_series:
      - {series: 'gosentinel_save_failing{job="gosentinel",instance="[fd00::1]:16381"}', values: '1x40'}
      - {series: 'gosentinel_save_failing{job="gosentinel",instance="[fd00::2]:16381"}', values: '1x40'}
      - {series: 'gosentinel_diagnosis{job="gosentinel",instance="[fd00::3]:16381",master_name="m",code="disk-full",host="fd00::1"}', values: '1x40'}
    promql_expr_test:
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 10m
        exp_samples: [{labels: '{alertname="PersistenceFailing"}', value: 1}, {labels: '{alertname="SaveFailing",instance="[fd00::2]:16381"}', value: 1}]

  - name: LoopLate
    interval: 30s
    input_series:
      - {series: 'gosentinel_loop_lateness_seconds_bucket{job="gosentinel",instance="a",le="0.1"}', values: '0+98x40'}
      - {series: 'gosentinel_loop_lateness_seconds_bucket{job="gosentinel",instance="a",le="1"}', values: '0+100x40'}
      - {series: 'gosentinel_loop_lateness_seconds_bucket{job="gosentinel",instance="a",le="+Inf"}', values: '0+100x40'}
    promql_expr_test:
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 5m, exp_samples: []}
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 6m, exp_samples: [{labels: '{alertname="LoopLate",severity="warning"}', value: 1}]}

  - name: Tilt
    interval: 30s
    input_series:
      - {series: 'gosentinel_tilts_total{job="gosentinel",instance="a"}', values: '0x10 1x30'}
    promql_expr_test:
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 5m, exp_samples: []}
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 5m30s, exp_samples: [{labels: '{alertname="Tilt",severity="warning"}', value: 1}]}

  - name: ScriptsFailing
    interval: 30s
    input_series:
      - {series: 'gosentinel_scripts_total{job="gosentinel",instance="a",result="killed"}', values: '0x10 1x30'}
    promql_expr_test:
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 5m, exp_samples: []}
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 5m30s, exp_samples: [{labels: '{alertname="ScriptsFailing",severity="warning"}', value: 1}]}

  - name: events before the first scrape
    interval: 30s
    input_series:
      - {series: 'redis_uptime_in_seconds{job="gosentinel",instance="a"}', values: '10+30x40'}
      - {series: 'gosentinel_scripts_total{job="gosentinel",instance="a",result="failed"}', values: '1x40'}
      - {series: 'gosentinel_tilts_total{job="gosentinel",instance="a"}', values: '1x40'}
      - {series: 'gosentinel_master_failovers_total{job="gosentinel",instance="a",master_name="m",result="failed"}', values: '1x40'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertstate="firing",alertname=~"ScriptsFailing|Tilt|FailoverFailed"})', eval_time: 0s, exp_samples: [{labels: '{}', value: 3}]}
      - {expr: 'count(ALERTS)', eval_time: 15m, exp_samples: []}

  - name: CertificateExpires
    interval: 30s
    input_series:
      - {series: 'gosentinel_tls_certificate_expiry_timestamp_seconds{job="gosentinel",instance="a",use="server"}', values: '1209500x40'}
    promql_expr_test:
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 9m30s, exp_samples: []}
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 10m, exp_samples: [{labels: '{alertname="CertificateExpires",severity="warning"}', value: 1}]}

  - name: HistoryFailing
    interval: 30s
    input_series:
      - {series: 'gosentinel_history_failing{job="gosentinel",instance="a"}', values: '0 1x40'}
    promql_expr_test:
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 5m, exp_samples: []}
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 5m30s, exp_samples: [{labels: '{alertname="HistoryFailing",severity="info"}', value: 1}]}

  - name: CertificateExpires within three days
    interval: 30s
    input_series:
      - {series: 'gosentinel_tls_certificate_expiry_timestamp_seconds{job="gosentinel",instance="a",use="server"}', values: '259100x40'}
    promql_expr_test:
      - {expr: 'count by (severity) (ALERTS{alertname="CertificateExpires",alertstate="firing"})', eval_time: 10m, exp_samples: [{labels: '{severity="critical"}', value: 1}, {labels: '{severity="warning"}', value: 1}]}

  - name: ClusterMajorityLost
    interval: 30s
    input_series:
      - {series: 'gosentinel_cluster_masters_up{job="gosentinel",instance="a",cluster_name="c"}', values: '3x9 1x30'}
      - {series: 'gosentinel_cluster_masters_needed{job="gosentinel",instance="a",cluster_name="c"}', values: '2x40'}
    promql_expr_test:
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 5m, exp_samples: []}
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 5m30s, exp_samples: [{labels: '{alertname="ClusterMajorityLost",severity="critical"}', value: 1}]}

  - name: ClusterSlotsLost
    interval: 30s
    input_series:
      - {series: 'gosentinel_cluster_slots_covered{job="gosentinel",instance="a",cluster_name="c"}', values: '16384x9 16383x30'}
    promql_expr_test:
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 5m30s, exp_samples: []}
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 6m, exp_samples: [{labels: '{alertname="ClusterSlotsLost",severity="critical"}', value: 1}]}

  - name: ClusterHostLoss
    interval: 30s
    input_series:
      - {series: 'gosentinel_cluster_host_loss{job="gosentinel",instance="a",cluster_name="c",verdict="data"}', values: '0 1x40'}
      - {series: 'gosentinel_cluster_host_loss{job="gosentinel",instance="a",cluster_name="c",verdict="nobody"}', values: '0 1x40'}
      - {series: 'gosentinel_cluster_host_loss{job="gosentinel",instance="b",cluster_name="c",verdict="ask"}', values: '0 1x40'}
    promql_expr_test:
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 10m, exp_samples: []}
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 10m30s, exp_samples: [{labels: '{alertname="ClusterHostLoss",severity="warning"}', value: 1}]}

  - name: SyncBlocked
    interval: 30s
    input_series:
      - {series: 'gosentinel_master_sync_state{job="gosentinel",instance="a",master_name="m",state="active"}', values: '1 0x20'}
      - {series: 'gosentinel_master_sync_state{job="gosentinel",instance="b",master_name="m",state="active"}', values: '0 0x20'}
    promql_expr_test:
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 30s, exp_samples: []}
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 1m, exp_samples: [{labels: '{alertname="SyncBlocked",severity="critical"}', value: 1}]}

  - name: SyncAtRisk
    interval: 30s
    input_series:
      - {series: 'gosentinel_master_sync_state{job="gosentinel",instance="a",master_name="m",state="active"}', values: '1x40'}
      - {series: 'gosentinel_master_sync_state{job="gosentinel",instance="b",master_name="m",state="active"}', values: '0x40'}
      - {series: 'gosentinel_master_sync_at_risk{job="gosentinel",instance="a",master_name="m"}', values: '0 1x39'}
      - {series: 'gosentinel_master_sync_at_risk{job="gosentinel",instance="b",master_name="m"}', values: '0x40'}
    promql_expr_test:
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 5m, exp_samples: []}
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 5m30s, exp_samples: [{labels: '{alertname="SyncAtRisk",severity="warning"}', value: 1}]}

  - name: OutOfMemory
    interval: 30s
    input_series:
      - {series: 'gosentinel_master_out_of_memory{job="gosentinel",instance="a",master_name="m"}', values: '0x9 1x60'}
    alert_rule_test:
      - {alertname: OutOfMemory, eval_time: 5m, exp_alerts: []}
      - alertname: OutOfMemory
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: gosentinel, master_name: m, severity: critical}
            exp_annotations:
              summary: "Master m has reached maxmemory and rejects writes"
              description: "Delete keys, or raise maxmemory on every server."
              command: gosentinel explain m
              runbook: "docs/guides/troubleshooting.md#outofmemory"

  - name: MemoryNearlyFull
    interval: 30s
    input_series:
      - {series: 'gosentinel_master_memory_nearly_full{job="gosentinel",instance="a",master_name="m"}', values: '0x9 1x60'}
    alert_rule_test:
      - {alertname: MemoryNearlyFull, eval_time: 5m, exp_alerts: []}
      - alertname: MemoryNearlyFull
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: gosentinel, master_name: m, severity: warning}
            exp_annotations:
              summary: "Master m uses over 90% of maxmemory"
              description: "It cannot evict keys, so writes fail at the limit. Delete keys, or raise maxmemory on every server."
              command: gosentinel explain m
              runbook: "docs/guides/troubleshooting.md#memorynearlyfull"

  - name: BackupOverdue
    interval: 30s
    input_series:
      # The test's clock starts at 0, so this backup is 30 hours old after two minutes.
      - {series: 'gosentinel_last_backup_timestamp_seconds{job="gosentinel",instance="a",name="stopped"}', values: '-107880x30'}
      - {series: 'gosentinel_diagnosis{job="gosentinel",instance="a",master_name="stopped",code="backup-overdue",address="x:1"}', values: '1x30'}
    alert_rule_test:
      - {alertname: BackupOverdue, eval_time: 7m, exp_alerts: []}
      - {alertname: Degraded, eval_time: 8m, exp_alerts: []}
      - alertname: BackupOverdue
        eval_time: 8m
        exp_alerts:
          - exp_labels: {job: gosentinel, name: stopped, severity: warning}
            exp_annotations:
              summary: "stopped has had no good backup for 30 hours"
              description: "No host has saved a daily backup, or none has uploaded one to UPLOAD_TO. The command names the hosts and their logs."
              command: gosentinel status
              runbook: "docs/guides/troubleshooting.md#backupoverdue"

  - name: PersistenceFailing
    interval: 30s
    input_series:
      - {series: 'gosentinel_diagnosis{job="gosentinel",instance="a",master_name="m",code="persistence"}', values: '_x10 1x60'}
    alert_rule_test:
      - {alertname: PersistenceFailing, eval_time: 5m, exp_alerts: []}
      - alertname: PersistenceFailing
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: gosentinel, master_name: m, code: persistence, severity: critical}
            exp_annotations:
              summary: "A server of m cannot write its data files"
              description: "Check the disk space and the log of that server."
              command: gosentinel explain m
              runbook: "docs/guides/troubleshooting.md#persistencefailing"

  - name: FullSyncLoop
    interval: 30s
    input_series:
      - {series: 'gosentinel_master_full_sync_loop{job="gosentinel",instance="a",master_name="m"}', values: '0x9 1x60'}
    alert_rule_test:
      - {alertname: FullSyncLoop, eval_time: 5m, exp_alerts: []}
      - alertname: FullSyncLoop
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: gosentinel, master_name: m, severity: warning}
            exp_annotations:
              summary: "A replica of m keeps taking full syncs"
              description: "Run the command, which names the replica and any evidence of the cause. Without evidence, read the logs of both servers."
              command: gosentinel explain m
              runbook: "docs/guides/troubleshooting.md#fullsyncloop"

  - name: FailedOver
    interval: 30s
    input_series:
      - {series: 'gosentinel_master_last_switch_timestamp_seconds{job="gosentinel",instance="a",master_name="m"}', values: '300x60'}
    alert_rule_test:
      - {alertname: FailedOver, eval_time: 21m, exp_alerts: []}
      - alertname: FailedOver
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: gosentinel, master_name: m, severity: info}
            exp_annotations:
              summary: "Master m has moved to another server"
              description: "If this was not planned, check the failover history and the previous master."
              command: gosentinel explain m
              runbook: "docs/guides/troubleshooting.md#failedover"

  - name: ConfigOutdated
    interval: 30s
    input_series:
      - {series: 'gosentinel_problem{job="gosentinel",instance="a",master_name="rollout",code="config-outdated"}', values: '_ 1x40 stale'}
      # The skipped host becomes the master, which has no address label.
      - {series: 'gosentinel_problem{job="gosentinel",instance="a",master_name="m",code="config-outdated",address="c:6379"}', values: '_ 1x29 stale'}
      - {series: 'gosentinel_problem{job="gosentinel",instance="a",master_name="m",code="config-outdated"}', values: '_x31 1x40'}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[1h])', eval_time: 30m, exp_samples: []}
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 30m30s, exp_samples: [{labels: '{alertname="ConfigOutdated",severity="warning"}', value: 1}]}

  - name: Degraded, for a code that the rules do not name
    interval: 30s
    input_series:
      - {series: 'gosentinel_problem{job="gosentinel",instance="a",master_name="m",code="new"}', values: '_ 1x40'}
      - {series: 'gosentinel_diagnosis{job="gosentinel",instance="a",master_name="m",code="new"}', values: '_ 1x40'}
      - {series: 'gosentinel_problem{job="gosentinel",instance="b",master_name="m",code="new"}', values: '_ 1x40'}
      - {series: 'gosentinel_diagnosis{job="gosentinel",instance="b",master_name="m",code="new"}', values: '_ 1x40'}
      - {series: 'gosentinel_problem{job="gosentinel",instance="a",master_name="m",code="out-of-memory"}', values: '_ 1x40'}
      - {series: 'gosentinel_diagnosis{job="gosentinel",instance="a",master_name="m",code="out-of-memory"}', values: '_ 1x40'}
    promql_expr_test:
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 5m, exp_samples: []}
      - {expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})', eval_time: 5m30s, exp_samples: [{labels: '{alertname="Degraded",severity="warning"}', value: 1}]}

  - name: a rolling restart that takes four minutes per server
    interval: 30s
    input_series:
      - {series: 'gosentinel_problem{job="gosentinel",instance="a",master_name="m",code="replica-down",address="x:1"}', values: '1x8 stale'}
      - {series: 'gosentinel_diagnosis{job="gosentinel",instance="a",master_name="m",code="replica-down",address="x:1"}', values: '1x8 stale'}
      - {series: 'gosentinel_problem{job="gosentinel",instance="a",master_name="m",code="replica-down",address="x:2"}', values: '_x8 1x8 stale'}
      - {series: 'gosentinel_diagnosis{job="gosentinel",instance="a",master_name="m",code="replica-down",address="x:2"}', values: '_x8 1x8 stale'}
      - {series: 'gosentinel_problem{job="gosentinel",instance="a",master_name="m",code="sync-no-spare",address="x:1"}', values: '1x8 stale'}
      - {series: 'gosentinel_diagnosis{job="gosentinel",instance="a",master_name="m",code="sync-no-spare",address="x:1"}', values: '1x8 stale'}
      - {series: 'gosentinel_problem{job="gosentinel",instance="a",master_name="m",code="sync-no-spare",address="x:2"}', values: '_x8 1x8 stale'}
      - {series: 'gosentinel_diagnosis{job="gosentinel",instance="a",master_name="m",code="sync-no-spare",address="x:2"}', values: '_x8 1x8 stale'}
      - {series: 'gosentinel_master_sync_state{job="gosentinel",instance="a",master_name="m",state="active"}', values: '1x40'}
      - {series: 'gosentinel_master_sync_at_risk{job="gosentinel",instance="a",master_name="m"}', values: '1x16 0x20'}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[20m])', eval_time: 20m, exp_samples: []}

  - name: ClusterDown
    interval: 30s
    input_series:
      - {series: 'gosentinel_problem{job="gosentinel",instance="a",master_name="c/0",code="cluster-down"}', values: '_ 1x40'}
      - {series: 'gosentinel_problem{job="gosentinel",instance="a",master_name="c/1",code="cluster-down"}', values: '_ 1x40'}
    promql_expr_test:
      - {expr: 'count by (alertname, cluster_name) (ALERTS{alertstate="firing"})', eval_time: 1m, exp_samples: []}
      - {expr: 'count by (alertname, cluster_name) (ALERTS{alertstate="firing"})', eval_time: 10m, exp_samples: [{labels: '{alertname="ClusterDown",cluster_name="c"}', value: 1}]}

  - name: WritesStopped
    interval: 30s
    input_series:
      - {series: 'gosentinel_master_writes_stopped{job="gosentinel",instance="a",master_name="m"}', values: '1x40'}
      - {series: 'gosentinel_master_failover_ready{job="gosentinel",instance="a",master_name="m"}', values: '0x40'}
      - {series: 'gosentinel_master_writes_stopped{job="gosentinel",instance="a",master_name="isolated"}', values: '1x40'}
      - {series: 'gosentinel_master_writes_stopped{job="gosentinel",instance="b",master_name="isolated"}', values: '0x40'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 30s, exp_samples: []}
      - {expr: 'count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[20m]))', eval_time: 20m, exp_samples: [{labels: '{alertname="WritesStopped"}', value: 1}]}

  - name: a dead host of a synchronous group raises two alerts
    interval: 30s
    input_series:
      - {series: 'up{job="gosentinel",instance="c"}', values: '0x40'}
      - {series: 'gosentinel_diagnosis{job="gosentinel",instance="a",master_name="m",code="peer-down",address="c:26379",host="c"}', values: '1x40'}
      - {series: 'gosentinel_problem{job="gosentinel",instance="a",master_name="m",code="peer-down",address="c:26379"}', values: '1x40'}
      - {series: 'gosentinel_problem{job="gosentinel",instance="a",master_name="m",code="replica-down",address="c:6379"}', values: '1x40'}
      - {series: 'gosentinel_problem{job="gosentinel",instance="a",master_name="m",code="sync-no-spare",address="c:6379"}', values: '1x40'}
      - {series: 'gosentinel_master_failover_ready{job="gosentinel",instance="a",master_name="m"}', values: '0x40'}
      - {series: 'redis_sentinel_master_sentinels{job="gosentinel",instance="a",master_name="m"}', values: '3x40'}
    promql_expr_test:
      - {expr: 'count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[20m]))', eval_time: 20m, exp_samples: [{labels: '{alertname="SentinelDown"}', value: 1}, {labels: '{alertname="SyncAtRisk"}', value: 1}]}

  - name: a dead Sentinel raises an alert in a job of any name
    interval: 30s
    input_series:
      - {series: 'up{job="renamed",instance="c"}', values: '0x40'}
      - {series: 'gosentinel_problem{job="renamed",instance="a",master_name="m",code="peer-down",address="c:26379"}', values: '1x40'}
      - {series: 'gosentinel_diagnosis{job="renamed",instance="a",master_name="m",code="peer-down",address="c:26379"}', values: '1x40'}
      - {series: 'redis_sentinel_master_sentinels{job="renamed",instance="a",master_name="m"}', values: '3x40'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 20m, exp_samples: [{labels: '{alertname="Degraded"}', value: 1}]}

  - name: a finding of one group hides no cause in another
    interval: 30s
    input_series:
      - {series: 'gosentinel_problem{job="gosentinel-a",instance="a",master_name="a",code="held"}', values: '1x40'}
      - {series: 'gosentinel_problem{job="gosentinel-a",instance="a",master_name="a",code="persistence"}', values: '1x40'}
      - {series: 'gosentinel_problem{job="gosentinel-a",instance="a",master_name="a",code="no-replica"}', values: '1x40'}
      - {series: 'gosentinel_diagnosis{job="gosentinel-b",instance="b",master_name="b",code="held"}', values: '1x40'}
      - {series: 'gosentinel_diagnosis{job="gosentinel-b",instance="b",master_name="b",code="persistence"}', values: '1x40'}
      - {series: 'gosentinel_diagnosis{job="gosentinel-b",instance="b",master_name="b",code="no-replica"}', values: '1x40'}
    promql_expr_test:
      - {expr: 'count by (job) (ALERTS{alertstate="firing", alertname="Degraded"})', eval_time: 20m, exp_samples: [{labels: '{job="gosentinel-b"}', value: 3}]}
