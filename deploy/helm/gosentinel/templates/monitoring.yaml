{{- $job := printf "%s/%s" .Release.Namespace (include "gosentinel.name" .) }}
{{- if .Values.metrics.serviceMonitor.enabled }}
apiVersion: v1
kind: Secret
{{ include "gosentinel.metadata" (list . "metrics") }}
data:
  username: {{ b64enc "default" }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
{{ include "gosentinel.metadata" (list . "" .Values.metrics.serviceMonitor.labels) }}
spec:
  selector:
    matchLabels:
      {{- include "gosentinel.selector" (list . "metrics") | nindent 6 }}
  endpoints:
    {{- range list "sentinel" "proxy" }}
    - port: http
      interval: 15s
      relabelings:
        - {action: keep, sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_component], regex: {{ . }}}
        - {action: replace, targetLabel: job, replacement: {{ $job }}-{{ . }}}
      {{- if eq . "sentinel" }}
      basicAuth:
        username: {name: {{ include "gosentinel.name" $ }}-metrics, key: username}
        password: {name: {{ include "gosentinel.secret" $ | quote }}, key: {{ include "gosentinel.passwordKey" $ | quote }}}
      {{- end }}
    {{- end }}
    {{- if .Values.metrics.enabled }}
    - port: metrics
      interval: 15s
      relabelings: [{action: replace, targetLabel: job, replacement: {{ $job }}-server}]
    {{- end }}
{{- end }}
{{- if .Values.metrics.prometheusRule.enabled }}
{{- /* Each selector gets this release's job, so that two releases do not raise each other's alerts. */}}
{{- $rules := .Files.Get "files/gosentinel.rules.yml" | fromYaml }}
{{- $matcher := printf "job=\"%s-sentinel\"" $job }}
{{- range $rules.groups }}
{{- range .rules }}
{{- $expr := regexReplaceAll "\\b((?:gosentinel|redis|process)_\\w+)" .expr (printf "${1}{%s}" $matcher) }}
{{- $_ := set . "expr" ($expr | replace "}{" "," | replace `job=~"gosentinel(-[^/]+)?"` $matcher) }}
{{- end }}
{{- end }}
{{- if (.Values.backup).enabled }}
{{- $cron := printf "{namespace=%q,cronjob=\"%s-backup\"}" .Release.Namespace (include "gosentinel.name" .) }}
{{- $expr := printf "time() - (kube_cronjob_status_last_successful_time%s or kube_cronjob_created%s) > %d * 3600" $cron $cron (int .Values.backup.overdueHours) }}
{{- $alert := dict "alert" "SentinelBackupOverdue" "expr" $expr "labels" (dict "severity" "warning") "annotations" (dict "summary" (printf "The scheduled backup of %s is overdue" $job)) }}
{{- $_ := set $rules "groups" (append $rules.groups (dict "name" "gosentinel-backup" "rules" (list $alert))) }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
{{ include "gosentinel.metadata" (list . "" .Values.metrics.prometheusRule.labels) }}
spec:
  {{- toYaml $rules | nindent 2 }}
{{- end }}
