{{/* Templates that concern one component take (list $ "server"). */}}

{{- define "gosentinel.name" -}}
{{ .Values.fullnameOverride | default .Release.Name }}
{{- end }}

{{- define "gosentinel.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The release's own ACL user. No process can log in to another release, even with a shared password. */}}
{{- define "gosentinel.user" -}}
{{ include "gosentinel.name" . }}.{{ .Release.Namespace }}
{{- end }}

{{- define "gosentinel.secret" -}}
{{ .Values.auth.existingSecret | default (include "gosentinel.name" .) }}
{{- end }}

{{- define "gosentinel.passwordKey" -}}
{{ ternary "password" .Values.auth.existingSecretPasswordKey (empty .Values.auth.existingSecret) }}
{{- end }}

{{- define "gosentinel.tlsSecret" -}}
{{ .Values.tls.existingSecret | default (printf "%s-tls" (include "gosentinel.name" .)) }}
{{- end }}

{{- define "gosentinel.url" -}}
redis{{ if .Values.tls.enabled }}s{{ end }}://{{ include "gosentinel.name" . }}.{{ include "gosentinel.domain" . }}:6379
{{- end }}

{{/* The names of a component's pods, separated by commas. Takes (list $ component count). */}}
{{- define "gosentinel.hosts" -}}
{{- $root := first . }}
{{- range $i := until (int (last .)) }}
{{- if $i }},{{ end }}{{ include "gosentinel.name" $root }}-{{ index $ 1 }}-{{ $i }}.{{ include "gosentinel.domain" $root }}
{{- end }}
{{- end }}

{{- define "gosentinel.releaseSelector" -}}
app.kubernetes.io/name: gosentinel
app.kubernetes.io/instance: {{ include "gosentinel.name" . | quote }}
{{- end }}

{{- define "gosentinel.selector" -}}
{{ include "gosentinel.releaseSelector" (first .) }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* Takes (list $ suffix). It ends with the labels, so that the caller can add some. */}}
{{- define "gosentinel.metadata" -}}
{{- $root := first . -}}
metadata:
  name: {{ printf "%s-%s" (include "gosentinel.name" $root) (last .) | trimSuffix "-" | quote }}
  namespace: {{ $root.Release.Namespace | quote }}
  labels:
    {{- include "gosentinel.releaseSelector" $root | nindent 4 }}
    app.kubernetes.io/managed-by: {{ $root.Release.Service }}
{{- end }}

{{- define "gosentinel.image" -}}
image: {{ printf "%s:%v" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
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

{{/* It ends with the volumes, so that the caller can add some. */}}
{{- define "gosentinel.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
dnsConfig:
  options: [{name: ndots, value: "2"}]
securityContext: {{ toJson .Values.podSecurityContext }}
imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
volumes:
  - name: config
    projected:
      defaultMode: 288 # 0440
      sources:
        - configMap: {name: {{ include "gosentinel.name" . | quote }}}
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
{{- end }}

{{/* The start of a workload's spec, up to the pod's volumes. */}}
{{- define "gosentinel.workload" -}}
{{- $root := first . }}
{{- $component := last . }}
{{- $selector := include "gosentinel.selector" . | fromYaml | toJson }}
{{- $checksum := include (printf "gosentinel.%s.conf" $component) $root | sha256sum -}}
replicas: {{ (get $root.Values $component).replicaCount }}
selector:
  matchLabels: {{ $selector }}
template:
  metadata:
    labels: {{ $selector }}
    annotations: {{ merge (dict "checksum/config" $checksum) $root.Values.podAnnotations | toJson }}
  spec:
    affinity:
      podAntiAffinity:
        {{- if and (eq $root.Values.podAntiAffinityPreset "hard") (ne $component "proxy") }}
        requiredDuringSchedulingIgnoredDuringExecution:
          - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {{ $selector }}}}
        {{- else }}
        preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 100
            podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {{ $selector }}}}
        {{- end }}
    topologySpreadConstraints:
      - topologyKey: topology.kubernetes.io/zone
        maxSkew: 1
        whenUnsatisfiable: ScheduleAnyway
        labelSelector: {matchLabels: {{ $selector }}}
      {{- if eq $component "proxy" }}
      # During a rollout, anti-affinity also avoids the old pods, which can put all new ones on one node.
      - topologyKey: kubernetes.io/hostname
        maxSkew: 1
        whenUnsatisfiable: DoNotSchedule
        nodeTaintsPolicy: Honor
        labelSelector: {matchLabels: {{ $selector }}}
        matchLabelKeys: [pod-template-hash]
      {{- end }}
    {{- include "gosentinel.pod" $root | nindent 4 }}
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
      {{- with (first .).Values.persistence.storageClass }}
      storageClassName: {{ quote . }}
      {{- end }}
{{- end }}
