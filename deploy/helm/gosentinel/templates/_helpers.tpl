{{/* Templates that concern one component take (list $ "server"). */}}

{{- define "gosentinel.name" -}}
{{- $override := .Values.nameOverride | default "" }}
{{- $name := ternary .Release.Name (printf "%s-%s" .Release.Name $override) (contains $override .Release.Name) }}
{{- .Values.fullnameOverride | default $name }}
{{- end }}

{{- define "gosentinel.appName" -}}
{{ .Values.nameOverride | default "gosentinel" }}
{{- end }}

{{/*
The name of the main Service and of the other objects without a suffix. A parent chart usually gives its
own the release's name. The workloads keep that name as their prefix, because their volumes depend on it.
*/}}
{{- define "gosentinel.mainName" -}}
{{- $name := include "gosentinel.name" . }}
{{- $name }}
{{- if and (contains "/charts/" .Template.BasePath) (not .Values.fullnameOverride) (eq $name .Release.Name) -}}
-{{ .Values.nameOverride | default (kebabcase .Chart.Name) }}
{{- end }}
{{- end }}

{{/* The installed Sentinels' StatefulSet as JSON, or {}. No procedure deletes it, and it always has volumes. */}}
{{- define "gosentinel.installed" -}}
{{ lookup "apps/v1" "StatefulSet" .Release.Namespace (printf "%s-sentinel" (include "gosentinel.name" .)) | toJson }}
{{- end }}

{{/* The namespace's StatefulSets as JSON, under "items". Only an upgrade needs them. */}}
{{- define "gosentinel.statefulSets" -}}
{{ if .Release.IsUpgrade }}{{ lookup "apps/v1" "StatefulSet" .Release.Namespace "" | toJson }}{{ else }}{}{{ end }}
{{- end }}

{{/* The installed ConfigMap as JSON, or {}. */}}
{{- define "gosentinel.installedConfigMap" -}}
{{- $former := lookup "v1" "ConfigMap" .Release.Namespace (include "gosentinel.name" .) }}
{{- lookup "v1" "ConfigMap" .Release.Namespace (include "gosentinel.mainName" .) | default $former | toJson }}
{{- end }}

{{/*
A component's installed configuration file, or nothing. Takes (list $ component). The ConfigMap's name changes
with a subchart's alias, and the servers' StatefulSet is absent while their volumes grow, so either can have it.
*/}}
{{- define "gosentinel.installedConfig" -}}
{{- $root := first . }}
{{- $set := lookup "apps/v1" "StatefulSet" $root.Release.Namespace (printf "%s-%s" (include "gosentinel.name" $root) (last .)) }}
{{- $copy := dig "data" (print (last .) ".conf") "" (include "gosentinel.installedConfigMap" $root | fromJson) }}
{{- dig "spec" "template" "metadata" "annotations" "gosentinel/config" $copy $set }}
{{- end }}

{{/* The value of a directive's last line in a configuration file, or nothing. Takes (list text directive). */}}
{{- define "gosentinel.directive" -}}
{{- with regexFindAll (printf "(?im)^[ \\t]*%s[ \\t]+\\S.*" (last .)) (first .) -1 }}
{{- last . | trim | substr (len (last $)) -1 | trim | trimAll "\"'" }}
{{- end }}
{{- end }}

{{/* The name and key of the Secret from which the installed pods read their passwords, as YAML. */}}
{{- define "gosentinel.installedSecret" -}}
{{- range dig "spec" "template" "spec" "volumes" list (include "gosentinel.installed" . | fromJson) }}
{{- if eq .name "config" }}
{{- $secret := (index .projected.sources 1).secret }}
name: {{ quote $secret.name }}
key: {{ quote (first $secret.items).key }}
{{- end }}
{{- end }}
{{- end }}

{{- define "gosentinel.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The release's own ACL user. No process can log in to another release, even with a shared password. */}}
{{- define "gosentinel.user" -}}
{{ include "gosentinel.name" . }}.{{ .Release.Namespace }}
{{- end }}

{{- define "gosentinel.secret" -}}
{{- $installed := include "gosentinel.installedSecret" . | fromYaml }}
{{- /* A generated Secret keeps its name, because applications refer to it. */}}
{{- $generated := ternary $installed.name (include "gosentinel.mainName" .) (eq (toString $installed.key) "accepted") }}
{{- .Values.auth.existingSecret | default $generated }}
{{- end }}

{{- define "gosentinel.passwordKey" -}}
{{ ternary "password" .Values.auth.existingSecretPasswordKey (empty .Values.auth.existingSecret) }}
{{- end }}

{{- define "gosentinel.tlsSecret" -}}
{{ .Values.tls.existingSecret | default (printf "%s-tls" (include "gosentinel.name" .)) }}
{{- end }}

{{- define "gosentinel.url" -}}
redis{{ if .Values.tls.enabled }}s{{ end }}://{{ include "gosentinel.mainName" . }}.{{ include "gosentinel.domain" . }}:6379
{{- end }}

{{/* The names of a component's pods, separated by commas. Takes (list $ component count). */}}
{{- define "gosentinel.hosts" -}}
{{- $root := first . }}
{{- range $i := until (int (last .)) }}
{{- if $i }},{{ end }}{{ include "gosentinel.name" $root }}-{{ index $ 1 }}-{{ $i }}.{{ include "gosentinel.domain" $root }}
{{- end }}
{{- end }}

{{- define "gosentinel.releaseSelector" -}}
app.kubernetes.io/name: {{ include "gosentinel.appName" . | quote }}
app.kubernetes.io/instance: {{ include "gosentinel.name" . | quote }}
{{- end }}

{{- define "gosentinel.selector" -}}
{{ include "gosentinel.releaseSelector" (first .) }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{- define "gosentinel.seeds" -}}
{{ include "gosentinel.hosts" (list . "sentinel" (min 3 .Values.sentinel.replicaCount)) }}
{{- end }}

{{/* Takes (list $ suffix), and optionally further labels, a whole name and annotations. */}}
{{- define "gosentinel.metadata" -}}
{{- $root := first . }}
{{- $given := concat . (list nil nil nil) }}
{{- $name := ternary (include "gosentinel.mainName" $root) (printf "%s-%s" (include "gosentinel.name" $root) (index . 1)) (empty (index . 1)) }}
{{- $labels := set (include "gosentinel.releaseSelector" $root | fromYaml) "app.kubernetes.io/managed-by" $root.Release.Service -}}
metadata:
  name: {{ index $given 3 | default $name | quote }}
  namespace: {{ $root.Release.Namespace | quote }}
  labels:
    {{- merge (dict) (index $given 2 | default dict) $labels ($root.Values.commonLabels | default dict) | toYaml | nindent 4 }}
  {{- with include "gosentinel.annotations" (list $root (index $given 4)) }}
  {{ . }}
  {{- end }}
{{- end }}

{{/* The field "annotations", or nothing if there are none. Takes (list $ annotations), which override commonAnnotations. */}}
{{- define "gosentinel.annotations" -}}
{{- with mergeOverwrite (dict) ((first .).Values.commonAnnotations | default dict) (last . | default dict) -}}
annotations: {{ toJson . }}
{{- end }}
{{- end }}

{{/* The global and the chart's own pull secrets as JSON. Each entry of the values is a name or {name: ...}. */}}
{{- define "gosentinel.pullSecrets" -}}
{{- $secrets := list }}
{{- /* A parent chart owns the global value, and may give a single name. */}}
{{- $global := (.Values.global).imagePullSecrets | default list }}
{{- range concat (ternary $global (list $global) (kindIs "slice" $global)) .Values.imagePullSecrets }}
{{- $secrets = append $secrets (ternary (dict "name" .) . (kindIs "string" .)) }}
{{- end }}
{{- uniq $secrets | toJson }}
{{- end }}

{{/* Takes (list $ image). global.imageRegistry, or else the image's registry, replaces a registry in the repository. */}}
{{- define "gosentinel.imageOf" -}}
{{- $root := first . }}
{{- $image := last . }}
{{- $repository := $image.repository }}
{{- with ($root.Values.global).imageRegistry | default $image.registry }}
{{- $prefix := printf "%s/" (trimSuffix "/" .) }}
{{- $repository = print $prefix (regexReplaceAll "^([^/]*[.:][^/]*|localhost)/" (trimPrefix $prefix $repository) "") }}
{{- end }}
{{- $tag := $image.tag | default $root.Chart.AppVersion }}
{{- /* Helm reads an unquoted 20260101 as a float, which would print as 2.0260101e+07. */}}
{{- if kindIs "float64" $tag }}
{{- $tag = int64 $tag }}
{{- end }}
{{- $version := ternary (printf ":%v" $tag) (print "@" $image.digest) (empty $image.digest) -}}
image: {{ print $repository $version | quote }}
imagePullPolicy: {{ $image.pullPolicy }}
{{- end }}

{{- define "gosentinel.image" -}}
{{ include "gosentinel.imageOf" (list . .Values.image) }}
{{- end }}

{{/* Further entries of a list. Takes (list entries indentation). */}}
{{- define "gosentinel.more" -}}
{{- with first . }}{{ toYaml . | nindent (last $) }}{{ end }}
{{- end }}

{{- define "gosentinel.podLabels" -}}
{{- $values := (first .).Values }}
{{- $own := get $values (last .) | default dict }}
{{- merge (include "gosentinel.selector" . | fromYaml) ($own.podLabels | default dict) ($values.podLabels | default dict) ($values.commonLabels | default dict) | toJson }}
{{- end }}

{{/* It ends with the mounts, so that the caller can add some. */}}
{{- define "gosentinel.container" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
volumeMounts:
  - {name: config, mountPath: /etc/gosentinel, readOnly: true}
{{- end }}

{{- define "gosentinel.env" -}}
env:
  - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
  - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
  # A copy of these objects in another namespace refuses to start, because it would use this release's servers.
  - {name: GOSENTINEL_NAMESPACES, value: "{{ .Release.Namespace }} $(POD_NAMESPACE)"}
  - {name: GOSENTINEL_PROFILE, value: /etc/gosentinel/profile}
{{- end }}

{{/* Takes the path of the readiness probe. */}}
{{- define "gosentinel.probes" -}}
livenessProbe:
  httpGet: {path: /livez, port: http}
  timeoutSeconds: 5
  failureThreshold: 6
readinessProbe:
  httpGet: {path: {{ . }}, port: http}
  periodSeconds: 2
  timeoutSeconds: 2
{{- end }}

{{/* Takes (list $ component). It ends with the volumes, so that the caller can add some. */}}
{{- define "gosentinel.pod" -}}
{{- $component := last . }}
{{- $own := get (first .).Values $component | default dict }}
{{- with first . -}}
automountServiceAccountToken: false
enableServiceLinks: false
dnsConfig:
  options:
    - {name: ndots, value: "2"}
    {{- if eq $component "server" }}
    {{- /* A former master blocks while it resolves the new one, and retries every second. 1 s is the shortest
    timeout. glibc would send a second attempt from the same port, and thus to the same lost DNS pod. */}}
    - {name: timeout, value: "1"}
    - {name: attempts, value: "1"}
    {{- end }}
securityContext: {{ toJson .Values.podSecurityContext }}
imagePullSecrets: {{ include "gosentinel.pullSecrets" . }}
nodeSelector: {{ ternary $own.nodeSelector .Values.nodeSelector (kindIs "map" $own.nodeSelector) | toJson }}
tolerations: {{ $own.tolerations | default .Values.tolerations | toJson }}
{{- with $own.priorityClassName | default .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
volumes:
  - name: config
    projected:
      defaultMode: 288 # 0440
      sources:
        - configMap: {name: {{ include "gosentinel.mainName" . | quote }}, items: [{key: profile, path: profile}]}
        - secret:
            name: {{ include "gosentinel.secret" . | quote }}
            items:
              - key: {{ ternary "accepted" .Values.auth.existingSecretPasswordKey (empty .Values.auth.existingSecret) | quote }}
                path: password
        {{- if .Values.tls.enabled }}
        - secret:
            name: {{ include "gosentinel.tlsSecret" . | quote }}
            items: [{key: tls.crt, path: tls.crt}, {key: tls.key, path: tls.key}, {key: ca.crt, path: ca.crt}]
        {{- end }}
        {{- if and (eq $component "server") (.Values.auth.acl).existingSecret }}
        - secret: {name: {{ quote .Values.auth.acl.existingSecret }}, items: [{key: users.acl, path: users.acl}]}
        {{- end }}
        {{- if has $component (list "server" "sentinel" "proxy") }}
        # The configuration is part of the pod, so a bad one cannot reach a pod that the rollout has not replaced.
        - downwardAPI:
            items: [{path: {{ $component }}.conf, fieldRef: {fieldPath: "metadata.annotations['gosentinel/config']"}}]
        {{- end }}
  {{- include "gosentinel.more" (list $own.extraVolumes 2) }}
{{- end }}
{{- end }}

{{/* A component's topology spread constraints. Takes (list $ component). */}}
{{- define "gosentinel.spread" -}}
{{- $values := (first .).Values }}
{{- $zones := dict "topologyKey" "topology.kubernetes.io/zone" "maxSkew" 1 "whenUnsatisfiable" "ScheduleAnyway" }}
{{- $constraints := (get $values (last .)).topologySpreadConstraints | default $values.topologySpreadConstraints | default (list $zones) | deepCopy }}
{{- /* During a rollout, anti-affinity also avoids the old proxies, which can put all new ones on one node. */}}
{{- $nodes := dict "topologyKey" "kubernetes.io/hostname" "maxSkew" 1 "whenUnsatisfiable" "DoNotSchedule" "nodeTaintsPolicy" "Honor" "matchLabelKeys" (list "pod-template-hash") }}
{{- $addNodes := eq (last .) "proxy" }}
{{- range $constraints }}
{{- if eq .topologyKey $nodes.topologyKey }}{{ $addNodes = false }}{{ end }}
{{- end }}
{{- if $addNodes }}{{ $constraints = append $constraints $nodes }}{{ end }}
{{- range $constraints }}
{{- /* Without a selector, a constraint counts no pods and has no effect. */}}
{{- if not (kindIs "map" .labelSelector) }}
{{- $_ := set . "labelSelector" (dict "matchLabels" (include "gosentinel.selector" $ | fromYaml)) }}
{{- end }}
{{- end }}
{{- toYaml $constraints }}
{{- end }}

{{/*
"true" if each node runs a proxy, or else nothing. It is not the default with a podAntiAffinity, which
could keep the Deployment's proxies and the DaemonSet's off each other's nodes.
*/}}
{{- define "gosentinel.perNode" -}}
{{- $proxy := .Values.proxy }}
{{- $isSupported := semverCompare ">=1.34.0-0" .Capabilities.KubeVersion.Version }}
{{- $default := and $isSupported (kindIs "invalid" $proxy.replicaCount) (not ($proxy.affinity).podAntiAffinity) }}
{{- if kindIs "bool" $proxy.perNode }}
{{- if $proxy.perNode }}true{{ end }}
{{- else if $default }}
{{- /* The DaemonSet could use up a quota, so that a server's pod could not be recreated. */}}
{{- $isUnsuitable := or (include "gosentinel.isOpenShift" .) (include "gosentinel.hasQuota" .) }}
{{- /* A release keeps its DaemonSet, because its clients may depend on those proxies' capacity or placement. */}}
{{- if or (not $isUnsuitable) (lookup "apps/v1" "DaemonSet" .Release.Namespace (print (include "gosentinel.name" .) "-proxy")) }}true{{ end }}
{{- end }}
{{- end }}

{{/* "true" on OpenShift. Its default network ignores trafficDistribution, so a DaemonSet would spread each client over all nodes. */}}
{{- define "gosentinel.isOpenShift" -}}
{{ if .Capabilities.APIVersions.Has "config.openshift.io/v1" }}true{{ end }}
{{- end }}

{{/* Not empty if the per-node proxies could use up a ResourceQuota. */}}
{{- define "gosentinel.hasQuota" -}}
{{- range (lookup "v1" "ResourceQuota" .Release.Namespace "").items }}
{{- /* Requests count although the proxies' are 0 by default, because an injected sidecar has its own. */}}
{{- $applies := regexMatch `"(pods|count/pods|(limits\.|requests\.)?(cpu|memory))"` (.spec.hard | toJson) }}
{{- /* GKE's own quota only protects its control plane, and grows with the nodes. */}}
{{- $applies = and $applies (ne (toString (.metadata).name) "gke-resource-quotas") }}
{{- /* A quota counts the pods that are in all of its scopes. */}}
{{- $scopes := (.spec.scopeSelector).matchExpressions | default list }}
{{- range .spec.scopes }}{{ $scopes = append $scopes (dict "scopeName" . "operator" "Exists") }}{{ end }}
{{- range $scopes }}{{ $applies = and $applies (eq (include "gosentinel.proxiesInScope" (list $ .)) "true") }}{{ end }}
{{- if $applies }}true{{ end }}
{{- end }}
{{- end }}

{{/* "true" if a quota's scope can select the proxies, or else "false". Takes (list $ expression). */}}
{{- define "gosentinel.proxiesInScope" -}}
{{- $proxy := (first .).Values.proxy }}
{{- $scope := last . }}
{{- if eq $scope.scopeName "PriorityClass" }}
{{- $class := $proxy.priorityClassName | default (first .).Values.priorityClassName }}
{{- $exists := not (empty $class) }}
{{- $isListed := has $class (get $scope "values" | default list) }}
{{- get (dict "Exists" $exists "DoesNotExist" (not $exists) "In" $isListed "NotIn" (not $isListed)) $scope.operator }}
{{- else if eq $scope.scopeName "BestEffort" }}
{{- empty (($proxy.resources).limits).memory }}
{{- else if eq $scope.scopeName "CrossNamespacePodAffinity" }}
{{- regexMatch `"namespace(s|Selector)"` (toJson $proxy.affinity) }}
{{- else }}
{{- /* Terminating selects the pods with a deadline. An unknown scope may select any pod. */}}
{{- ne $scope.scopeName "Terminating" }}
{{- end }}
{{- end }}

{{/* The number of proxies in the Deployment. */}}
{{- define "gosentinel.proxyReplicas" -}}
{{ ternary 2 .Values.proxy.replicaCount (kindIs "invalid" .Values.proxy.replicaCount) }}
{{- end }}

{{/* The start of a workload's spec, up to the pod's volumes. Takes (list $ component replicas), with 0 replicas for a DaemonSet. */}}
{{- define "gosentinel.workload" -}}
{{- $root := first . }}
{{- $component := index . 1 }}
{{- $replicas := last . }}
{{- $subject := list $root $component }}
{{- $selector := include "gosentinel.selector" $subject | fromYaml | toJson }}
{{- $affinity := (get $root.Values $component).affinity | default dict }}
{{- $config := print (include (printf "gosentinel.%s.conf" $component) $root) "\n" }}
{{- if $replicas -}}
replicas: {{ $replicas }}
{{ end -}}
selector:
  matchLabels: {{ $selector }}
template:
  metadata:
    labels: {{ include "gosentinel.podLabels" $subject }}
    {{ include "gosentinel.annotations" (list $root (merge (dict "gosentinel/config" $config) $root.Values.podAnnotations)) }}
  spec:
    {{- if not $replicas }}
    affinity: {{ toJson $affinity }}
    {{- else }}
    affinity:
      {{- include "gosentinel.more" (list $affinity 6) }}
      {{- if not (hasKey $affinity "podAntiAffinity") }}
      podAntiAffinity:
        {{- if and (eq $root.Values.podAntiAffinityPreset "hard") (ne $component "proxy") }}
        requiredDuringSchedulingIgnoredDuringExecution:
          - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {{ $selector }}}}
        {{- else }}
        preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 100
            podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {{ $selector }}}}
        {{- end }}
      {{- end }}
    topologySpreadConstraints:
      {{- include "gosentinel.spread" $subject | nindent 6 }}
    {{- end }}
    {{- include "gosentinel.pod" $subject | nindent 4 }}
{{- end }}

{{/* Takes (list $ size). */}}
{{- define "gosentinel.claim" -}}
volumeClaimTemplates:
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: {{ last . }}}}
      {{- with include "gosentinel.storageClass" (first .) }}
      storageClassName: {{ quote . }}
      {{- end }}
{{- end }}

{{/* A claim's class cannot change, and 0.3.0 ignored the global value, so that applies only at installation. */}}
{{- define "gosentinel.storageClass" -}}
{{- $class := (.Values.global).storageClass }}
{{- range dig "spec" "volumeClaimTemplates" list (include "gosentinel.installed" . | fromJson) }}
{{- $class = .spec.storageClassName }}
{{- end }}
{{- .Values.persistence.storageClass | default $class | default "" }}
{{- end }}

{{/* Changes when a rollout would replace the component's pods. Takes (list $ component). */}}
{{- define "gosentinel.revision" -}}
{{- $workload := include (printf "%s/%s.yaml" (first .).Template.BasePath (last .)) (first .) | fromYaml }}
{{- toJson $workload.spec.template | sha256sum }}
{{- end }}
