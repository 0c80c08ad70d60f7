{{/* A change to one of these files restarts its component, so only sentinel.conf depends on the replica counts. */}}

{{- define "gosentinel.certificates" -}}
tls-cert-file /etc/gosentinel/tls.crt
tls-key-file /etc/gosentinel/tls.key
tls-ca-cert-file /etc/gosentinel/ca.crt
tls-auth-clients no
{{- end }}

{{/* Only the certificate that the chart requests is known to have this name. An older image ignores the line. */}}
{{- define "gosentinel.verifyNames" -}}
{{- if .Values.tls.certManager.issuerRef }}
#gosentinel verify-names {{ include "gosentinel.mainName" . }}.{{ include "gosentinel.domain" . }}
{{- end }}
{{- end }}

{{/* Takes (list $ port). */}}
{{- define "gosentinel.port" -}}
{{- if (first .).Values.tls.enabled -}}
port 0
tls-port {{ last . }}
tls-replication yes
{{ include "gosentinel.certificates" . }}
{{- else -}}
port {{ last . }}
{{- end }}
{{- end }}

{{- define "gosentinel.bytes" -}}
{{- $units := dict "M" 1e6 "G" 1e9 "T" 1e12 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 }}
{{- mulf (regexFind "^[0-9.]+" .) (get $units (regexFind "[MGT]i?" .)) | int64 }}
{{- end }}

{{- define "gosentinel.maxmemory" -}}
{{- $limit := dig "limits" "memory" "" .Values.server.resources | toString }}
{{- if not (regexMatch "^[0-9]+(\\.[0-9]+)?[MGT]i?$" $limit) }}
{{- fail "server.resources.limits.memory must be a size such as 512Mi or 4Gi, because maxmemory is derived from it" }}
{{- end }}
{{- $bytes := include "gosentinel.bytes" $limit | int64 }}
{{- if lt $bytes 128000000 }}
{{- fail "server.resources.limits.memory must be at least 128M, to leave room for the supervisor and for forks" }}
{{- end }}
{{- div (mul $bytes .Values.server.maxmemoryPercent) 100 }}
{{- end }}

{{- define "gosentinel.server.conf" -}}
{{ include "gosentinel.port" (list . 6379) }}
dir /data
unixsocket /opt/gosentinel/server.sock
appendonly {{ ternary "yes" "no" .Values.persistence.enabled }}
save ""
maxmemory {{ include "gosentinel.maxmemory" . }}
repl-diskless-sync-delay 1
masteruser {{ include "gosentinel.user" . }}
user {{ include "gosentinel.user" . }} on ~* &* +@all
{{- if (.Values.auth.acl).existingSecret }}
include /etc/gosentinel/users.acl
{{- end }}
{{ .Values.server.extraConfig }}
{{- end }}

{{- define "gosentinel.sentinel.conf" -}}
{{- $group := .Values.sentinel.masterSet }}
{{- $user := include "gosentinel.user" . -}}
{{ include "gosentinel.port" (list . 26379) }}
{{- include "gosentinel.verifyNames" . }}
dir /data
sentinel state-config-file /data/state.conf
sentinel resolve-hostnames yes
sentinel announce-hostnames yes
client-query-buffer-limit 1mb
#gosentinel http :8080
#gosentinel http-tls no
{{- if .Values.syncReplicas }}

# Sentinel-aware clients get the proxies' addresses, because only the proxies protect acknowledged writes.
#gosentinel external-port 26380
#gosentinel translate-for-user default
#gosentinel external-replica-address {{ include "gosentinel.name" . }}-read-only.{{ include "gosentinel.domain" . }}:6379
{{- range splitList "," (include "gosentinel.hosts" (list . "server" .Values.server.replicaCount)) }}
#gosentinel external-address {{ . }}:6379 {{ include "gosentinel.mainName" $ }}.{{ include "gosentinel.domain" $ }}:6379
{{- end }}
{{- range splitList "," (include "gosentinel.hosts" (list . "sentinel" .Values.sentinel.replicaCount)) }}
#gosentinel external-address {{ . }}:26379 {{ . }}:26380
{{- end }}
{{- end }}

sentinel monitor {{ $group }} {{ include "gosentinel.hosts" (list . "server" 1) }} 6379 {{ div .Values.sentinel.replicaCount 2 | add1 }}
sentinel down-after-milliseconds {{ $group }} {{ int .Values.sentinel.downAfterMilliseconds }}
sentinel failover-timeout {{ $group }} 60000
sentinel parallel-syncs {{ $group }} {{ .Values.server.replicaCount }}
#gosentinel refused-after {{ $group }} 200ms
#gosentinel sync-replicas {{ $group }} {{ .Values.syncReplicas }}
{{- if not (kindIs "invalid" .Values.sentinel.unreachableAfterMilliseconds) }}
#gosentinel unreachable-after {{ $group }} {{ int .Values.sentinel.unreachableAfterMilliseconds }}ms
{{- else if and (gt (int .Values.syncReplicas) 0) (gt (int .Values.sentinel.downAfterMilliseconds) 1000) }}
#gosentinel unreachable-after {{ $group }} 1s
{{- end }}
{{- if and (eq (int .Values.server.replicaCount) 2) (eq (int .Values.syncReplicas) 0) .Values.persistence.enabled }}
#gosentinel wait-for-master {{ $group }} yes
{{- end }}
#gosentinel servers {{ $group }} {{ include "gosentinel.hosts" (list . "server" .Values.server.replicaCount) }}
#gosentinel sentinels {{ $group }} {{ include "gosentinel.hosts" (list . "sentinel" .Values.sentinel.replicaCount) }}

user {{ $user }} on &* +@all
sentinel sentinel-user {{ $user }}
sentinel auth-user {{ $group }} {{ $user }}
#gosentinel requirepass-file /etc/gosentinel/password
#gosentinel user-pass-file {{ $user }} /etc/gosentinel/password
#gosentinel sentinel-pass-file /etc/gosentinel/password
#gosentinel sign-hellos-with /etc/gosentinel/password
#gosentinel auth-pass-file {{ $group }} /etc/gosentinel/password
{{- end }}

{{- define "gosentinel.proxy.conf" -}}
{{- $tls := ternary "tls-" "" .Values.tls.enabled -}}
{{ $tls }}listen :6379
{{ $tls }}read-only-listen :6380
http :8080
refuse-when-isolated yes
master {{ .Values.sentinel.masterSet }}
sentinel {{ include "gosentinel.seeds" . }}
sentinel-user {{ include "gosentinel.user" . }}
sentinel-pass-file /etc/gosentinel/password
master-user {{ include "gosentinel.user" . }}
master-pass-file /etc/gosentinel/password
{{- if .Values.tls.enabled }}
tls-master yes
tls-sentinel yes
{{- include "gosentinel.verifyNames" . }}
{{ include "gosentinel.certificates" . }}
{{- end }}
{{- end }}

{{- define "gosentinel.profile" -}}
version 1
sentinel {{ include "gosentinel.seeds" . }}
user {{ include "gosentinel.user" . }}
pass-file password
instance-user {{ include "gosentinel.user" . }}
instance-pass-file password
probe 127.0.0.1:8080
{{- if .Values.tls.enabled }}
tls yes
cacert ca.crt
{{- include "gosentinel.verifyNames" . }}
{{- end }}
{{- end }}
