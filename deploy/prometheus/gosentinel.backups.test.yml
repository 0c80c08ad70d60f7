# promtool test rules gosentinel.backups.test.yml
#
# This test spans more than a day, so it evaluates the rules less often than the others.
rule_files: [gosentinel.rules.yml]
evaluation_interval: 25m

tests:
  - name: BackupOverdue
    interval: 5m
    input_series:
      - {series: 'gosentinel_last_backup_timestamp_seconds{job="gosentinel",instance="a",name="never"}', values: '0x400'}
      - {series: 'gosentinel_last_backup_timestamp_seconds{job="gosentinel",instance="a",name="stopped"}', values: '3600x400'}
      - {series: 'gosentinel_last_backup_timestamp_seconds{job="gosentinel",instance="a",name="daily"}', values: '1x280 84000x119'}
      - {series: 'gosentinel_last_backup_timestamp_seconds{job="gosentinel",instance="b",name="daily"}', values: '0x400'}
      - {series: 'gosentinel_last_backup_timestamp_seconds{job="gosentinel",instance="a",name="lost-host"}', values: '1x280 84000x10 0x108'}
      - {series: 'gosentinel_last_backup_timestamp_seconds{job="gosentinel",instance="a",name="turned-off"}', values: '1x100'}
      - {series: 'gosentinel_last_backup_timestamp_seconds{job="gosentinel",instance="a",name="new"}', values: '_x300 0x100'}
    alert_rule_test:
      - {alertname: BackupOverdue, eval_time: 30h, exp_alerts: []}
      - alertname: BackupOverdue
        eval_time: 31h45m
        exp_alerts:
          - exp_labels: {job: gosentinel, name: never, severity: warning}
            exp_annotations:
              summary: "never has had no good backup for 30 hours"
              description: "No host has saved a daily backup, or none has uploaded one to UPLOAD_TO. The command names the hosts and their logs."
              command: gosentinel status
              runbook: "docs/guides/troubleshooting.md#backupoverdue"
          - exp_labels: {job: gosentinel, name: stopped, severity: warning}
            exp_annotations:
              summary: "stopped has had no good backup for 30 hours"
              description: "No host has saved a daily backup, or none has uploaded one to UPLOAD_TO. The command names the hosts and their logs."
              command: gosentinel status
              runbook: "docs/guides/troubleshooting.md#backupoverdue"
