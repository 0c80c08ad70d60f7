{{- /* The checks that values.schema.json cannot express, or not with a useful message. See also upgrade.yaml. */}}
{{- $name := include "gosentinel.name" . }}
{{- if not (regexMatch "^[a-z]([a-z0-9-]{0,38}[a-z0-9])?$" $name) }}
{{- fail (printf "%q cannot name the Services: set fullnameOverride to at most 40 lower-case letters, digits and dashes, starting with a letter" $name) }}
{{- end }}

{{- with .Values }}
{{- if and ((.backup).serviceAccount).annotations (not .backup.serviceAccount.create) }}
{{- fail "backup.serviceAccount.annotations needs backup.serviceAccount.create=true; annotate an existing service account with kubectl" }}
{{- end }}
{{- if and (eq (int .sentinel.replicaCount) 1) (gt (int .server.replicaCount) 1) }}
{{- fail "sentinel.replicaCount=1 is only for development with server.replicaCount=1" }}
{{- end }}
{{- if .proxy.perNode }}
{{- if semverCompare "<1.34.0-0" $.Capabilities.KubeVersion.Version }}
{{- fail (printf "proxy.perNode needs Kubernetes 1.34 for trafficDistribution: PreferSameNode, but the version is %s; with helm template, pass --kube-version" $.Capabilities.KubeVersion.Version) }}
{{- end }}
{{- else if eq (include "gosentinel.proxyReplicas" $) "0" }}
{{- fail "proxy.replicaCount=0 needs proxy.perNode=true, or there would be no proxy" }}
{{- end }}
{{- if not .image.repository }}
{{- fail "image.repository is required: build deploy/docker/Dockerfile, push it, and pass --set image.repository=<your image>" }}
{{- end }}
{{- $needed := mul .syncReplicas 2 | add1 }}
{{- if lt (int64 .server.replicaCount) $needed }}
{{- fail (printf "syncReplicas=%v needs server.replicaCount of at least %d, so that writes continue while that many servers are down" .syncReplicas $needed) }}
{{- end }}
{{- if and .auth.existingSecret (or .auth.password .auth.additionalPassword) }}
{{- fail "auth.existingSecret cannot be combined with auth.password or auth.additionalPassword" }}
{{- end }}
{{- if regexMatch "[\r\n]" (print .auth.password .auth.additionalPassword) }}
{{- fail "auth.password and auth.additionalPassword must not contain a line break; remove the trailing newline" }}
{{- end }}
{{- $sources := list .tls.existingSecret .tls.certManager.issuerRef | compact | len }}
{{- if ne $sources (ternary 1 0 .tls.enabled) }}
{{- fail "TLS needs tls.enabled=true and exactly one of tls.existingSecret and tls.certManager.issuerRef" }}
{{- end }}
{{- if and .metrics.prometheusRule.enabled (not .metrics.serviceMonitor.enabled) }}
{{- fail "metrics.prometheusRule.enabled needs metrics.serviceMonitor.enabled, whose job the rules select" }}
{{- end }}
{{- $managed := "replicaof|slaveof|requirepass|(master|primary)(auth|user)|aclfile|port|tls-port|bind|dir|appendonly|maxmemory|cluster-enabled|(replica|slave)-(announce-ip|announce-port|priority|read-only)" }}
{{- with regexFind (printf "(?im)^\\s*(%s)\\s" $managed) .server.extraConfig }}
{{- fail (printf "server.extraConfig must not set %s, which the chart manages" (trim .)) }}
{{- end }}
{{- if regexMatch "(?im)^\\s*repl-diskless-load\\s+\"?flush" .server.extraConfig }}
{{- fail "server.extraConfig: this repl-diskless-load discards a replica's data before it has the new copy; use swapdb" }}
{{- end }}
{{- end }}

{{- /* An older exporter can ignore the variable that turns off /scrape. --reuse-values keeps an earlier chart's default tag. */}}
{{- if .Values.metrics.enabled }}
{{- with regexFind "^v?[0-9]+\\.[0-9]+\\.[0-9]+" (toString (.Values.metrics.image).tag) }}
{{- if semverCompare "<1.102.0" . }}
{{- fail (printf "redis_exporter %s can send the release's password to any client of its port. Set metrics.image.tag=v1.102.0 or later, and update metrics.image.digest if you have set it" .) }}
{{- end }}
{{- end }}
{{- end }}

{{- /* The remaining checks accept what an installed release already has, so that it can still be upgraded. */}}
{{- $maxmemory := include "gosentinel.maxmemory" . | int64 }}
{{- $installedMaxmemory := include "gosentinel.directive" (list (include "gosentinel.installedConfig" (list . "server")) "maxmemory") | int64 }}
{{- with .Values.persistence }}
{{- if and .enabled (not .allowUndersized) (gt $maxmemory $installedMaxmemory) (lt (include "gosentinel.bytes" .size | int64) (mul $maxmemory 4)) }}
{{- fail (printf "persistence.size=%s may not hold the append-only file, its rewrite and a snapshot: it needs %dMi, four times maxmemory. Raise it (for an installed release, see \"Grow the volumes\" in the Kubernetes guide), or lower the servers' memory limit. If the volumes cannot grow, set persistence.allowUndersized=true" .size (divf $maxmemory 262144 | ceil | int64)) }}
{{- end }}
{{- end }}

{{- /* YAML reads 8.0 as a number, which prints as 8. Larger numbers are dates or builds, not major versions. */}}
{{- $servers := lookup "apps/v1" "StatefulSet" .Release.Namespace (print $name "-server") | toJson }}
{{- range $key, $image := dict "image" .Values.image "server.image" .Values.server.image "metrics.image" (and .Values.metrics.enabled .Values.metrics.image | default dict) }}
{{- if and (kindIs "float64" $image.tag) (lt (int64 $image.tag) 100) (not $image.digest) }}
{{- if not (contains (include "gosentinel.imageOf" (list $ $image) | fromYaml | dig "image" "" | quote) $servers) }}
{{- fail (printf "%s.tag was read as the number %d, a floating tag that can give pods different versions. Put the version in quotes; for an installed release, use the version that its pods run" $key (int64 $image.tag)) }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Other charts have global values for these purposes. A subchart receives those too, and some tools add their own. */}}
{{- if not (or .Release.IsUpgrade (contains "/charts/" .Template.BasePath)) }}
{{- range $key, $value := omit (.Values.global | default dict) "imageRegistry" "imagePullSecrets" "storageClass" }}
{{- if and $value (regexMatch "(?i)storage|registry|pull|redis|valkey" $key) }}
{{- fail (printf "global.%s has no effect in this chart, which reads global.imageRegistry, global.imagePullSecrets and global.storageClass; remove it" $key) }}
{{- end }}
{{- end }}
{{- end }}
