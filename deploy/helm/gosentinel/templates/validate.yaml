{{- /* The checks that values.schema.json cannot express, or not with a useful message. */}}
{{- $name := include "gosentinel.name" . }}
{{- if not (regexMatch "^[a-z]([a-z0-9-]{0,38}[a-z0-9])?$" $name) }}
{{- fail (printf "%q cannot name the Services: set fullnameOverride to at most 40 lower-case letters, digits and dashes, starting with a letter" $name) }}
{{- end }}
{{- /* All subcharts share .Release. */}}
{{- $claim := print "gosentinel/" $name }}
{{- if ne (get .Release $claim | default .Template.BasePath) .Template.BasePath }}
{{- fail "this release has several gosentinel subcharts: give each its own fullnameOverride" }}
{{- end }}
{{- $_ := set .Release $claim .Template.BasePath }}

{{- /* Another nameOverride changes the immutable selectors, or replaces the group with an empty one under another name. */}}
{{- $isRenamed := not (or .Values.fullnameOverride (include "gosentinel.installed" . | fromJson)) }}
{{- range (include "gosentinel.statefulSets" . | fromJson).items }}
{{- $isGroup := and (hasSuffix "-sentinel" .metadata.name) (dig "spec" "template" "metadata" "annotations" "gosentinel/config" "" .) }}
{{- $isInRelease := eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" .) $.Release.Name }}
{{- $appName := dig "spec" "selector" "matchLabels" "app.kubernetes.io/name" "" . }}
{{- if and $isGroup $isInRelease (ne $appName (include "gosentinel.appName" $)) (or $isRenamed (eq .metadata.name (print $name "-sentinel"))) }}
{{- fail (printf "nameOverride cannot change in an upgrade: the StatefulSet %s has app.kubernetes.io/name=%s. Restore the value; to add another group to the release, give it a fullnameOverride" .metadata.name $appName) }}
{{- end }}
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
{{- if or (ne (int .proxy.replicaCount) 2) .proxy.topologySpreadConstraints }}
{{- fail "proxy.perNode runs one proxy on each node: leave proxy.replicaCount at its default of 2, and proxy.topologySpreadConstraints empty" }}
{{- end }}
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

{{- /* Old and new pods must work together during a rolling update. */}}
{{- $installed := lookup "v1" "ConfigMap" .Release.Namespace (include "gosentinel.mainName" .) | default (lookup "v1" "ConfigMap" .Release.Namespace $name) }}
{{- with dig "data" "sentinel.conf" "" $installed }}
{{- if ne (contains "tls-port" .) $.Values.tls.enabled }}
{{- fail "tls.enabled cannot change in an upgrade; install a new release and restore a backup" }}
{{- end }}
{{- if not (contains (printf "sentinel monitor %s " $.Values.sentinel.masterSet) .) }}
{{- fail "sentinel.masterSet cannot change in an upgrade; install a new release and restore a backup" }}
{{- end }}
{{- $sentinels := regexFind "#gosentinel sentinels .*" . | splitList "," | len }}
{{- $servers := regexFind "#gosentinel servers .*" . | splitList "," | len }}
{{- if or (ne (eq $sentinels 1) (eq (int $.Values.sentinel.replicaCount) 1)) (and (gt $servers 1) (eq (int $.Values.server.replicaCount) 1)) }}
{{- fail "a release cannot change to or from the development size; install a new release and import the data" }}
{{- end }}
{{- if has (sub $sentinels $.Values.sentinel.replicaCount | int) (list 4 -4) }}
{{- fail "change sentinel.replicaCount by at most 2 at a time, so that the remaining Sentinels are a majority" }}
{{- end }}
{{- end }}

{{- /* A rollout begins with the highest pod, whether or not the others are ready. */}}
{{- range list "server" "sentinel" }}
{{- $workload := printf "%s-%s" $name . }}
{{- $set := lookup "apps/v1" "StatefulSet" $.Release.Namespace $workload }}
{{- $restarts := ne (dig "metadata" "annotations" (printf "gosentinel/%s-revision" .) "" $installed) (include "gosentinel.revision" (list $ .)) }}
{{- $isAccepted := dig "metadata" "annotations" "gosentinel/allow-degraded-upgrade" "" $set }}
{{- /* With no ready pod, there is nothing to protect, and the upgrade may be the repair. */}}
{{- if and $restarts (dig "status" "readyReplicas" 0 $set) (not $isAccepted) }}
{{- range $ordinal := until (sub $set.spec.replicas 1 | int) }}
{{- $isReady := false }}
{{- range dig "status" "conditions" list (lookup "v1" "Pod" $.Release.Namespace (printf "%s-%d" $workload $ordinal)) }}
{{- if and (eq .type "Ready") (eq .status "True") }}{{ $isReady = true }}{{ end }}
{{- end }}
{{- if not $isReady }}
{{- fail (printf "%s-%d is not ready, and this upgrade would stop a second pod. Repair it first, or accept an outage with: kubectl -n %s annotate statefulset %s gosentinel/allow-degraded-upgrade=yes" $workload $ordinal $.Release.Namespace $workload) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
