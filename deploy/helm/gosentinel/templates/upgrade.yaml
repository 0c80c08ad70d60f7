{{- /* The checks of a change to an installed release. They pass where Helm cannot read the cluster. */}}
{{- $name := include "gosentinel.name" . }}

{{- /* Helm deletes a group whose name no chart renders, and a group with a new name starts on empty volumes. */}}
{{- $isNew := true }}
{{- $abandoned := dict }}
{{- range (include "gosentinel.statefulSets" . | fromJson).items }}
{{- $group := trimSuffix "-sentinel" .metadata.name }}
{{- $isGroup := and (ne $group .metadata.name) (dig "spec" "template" "metadata" "annotations" "gosentinel/config" "" .) }}
{{- if and $isGroup (eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" .) $.Release.Name) }}
{{- $appName := dig "spec" "selector" "matchLabels" "app.kubernetes.io/name" "" . }}
{{- if eq $group $name }}
{{- $isNew = false }}
{{- if ne $appName (include "gosentinel.appName" $) }}
{{- fail (printf "nameOverride cannot change in an upgrade: the StatefulSet %s has app.kubernetes.io/name=%s. Restore the value; to add another group to the release, give it a fullnameOverride" .metadata.name $appName) }}
{{- end }}
{{- else if not (hasKey $.Release (print "gosentinel/" $group)) }}
{{- $_ := set $abandoned $group $appName }}
{{- end }}
{{- end }}
{{- end }}
{{- if $isNew }}
{{- range $group, $appName := $abandoned }}
{{- $fix := print "set fullnameOverride=" $group }}
{{- if ne $appName (include "gosentinel.appName" $) }}
{{- $fix = printf "%s and nameOverride=%s" $fix $appName }}
{{- end }}
{{- fail (printf "this upgrade would replace the group %s with an empty group %s. To keep the data, %s. To replace a subchart's group deliberately, remove it in one upgrade and add the new one in the next" $group $name $fix) }}
{{- end }}
{{- end }}

{{- /* The servers must find their data where they left it. */}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (print $name "-server") }}
{{- if eq (empty .spec.volumeClaimTemplates) $.Values.persistence.enabled }}
{{- fail "persistence.enabled cannot change in an upgrade; install a new release and import the data" }}
{{- end }}
{{- end }}
{{- $serverConfig := include "gosentinel.installedConfig" (list . "server") }}
{{- if and $serverConfig .Values.persistence.enabled }}
{{- range $directive, $default := dict "appenddirname" "appendonlydir" "appendfilename" "appendonly.aof" }}
{{- $before := include "gosentinel.directive" (list $serverConfig $directive) | default $default }}
{{- if ne $before (include "gosentinel.directive" (list $.Values.server.extraConfig $directive) | default $default) }}
{{- fail (printf "server.extraConfig must keep \"%s %s\", or the servers would restart without their data" $directive $before) }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Old and new pods must work together during a rolling update. */}}
{{- with include "gosentinel.installedConfig" (list . "sentinel") }}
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
{{- $installed := include "gosentinel.installedConfigMap" . | fromJson }}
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
