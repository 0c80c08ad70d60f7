{{- /* "helm upgrade --reuse-values" from 0.3.0 has no backup values. */}}
{{- if (.Values.backup).enabled }}
{{- $name := printf "%s-backup" (include "gosentinel.name" .) }}
{{- if (.Values.backup.serviceAccount).create }}
apiVersion: v1
kind: ServiceAccount
{{ include "gosentinel.metadata" (list . "backup" nil .Values.backup.serviceAccount.name .Values.backup.serviceAccount.annotations) }}
automountServiceAccountToken: false
---
{{- end }}
apiVersion: v1
kind: PersistentVolumeClaim
{{ include "gosentinel.metadata" (list . "backup" nil nil (dict "helm.sh/resource-policy" "keep")) }}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: {{ .Values.backup.size }}}}
  {{- with .Values.backup.storageClass | default (include "gosentinel.storageClass" .) }}
  storageClassName: {{ quote . }}
  {{- end }}
---
apiVersion: batch/v1
kind: CronJob
{{ include "gosentinel.metadata" (list . "backup") }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    {{- with include "gosentinel.annotations" (list . nil) }}
    metadata:
      {{ . }}
    {{- end }}
    spec:
      backoffLimit: 6
      {{- /* "helm upgrade --reuse-values" from 0.4.0 lacks this value. */}}
      activeDeadlineSeconds: {{ .Values.backup.activeDeadlineSeconds | default 21600 | int }}
      template:
        {{- include "gosentinel.backupPod" . | nindent 8 }}
          # A failed upload must not repeat the backup, which would prune older ones.
          restartPolicy: OnFailure
          {{- include "gosentinel.pod" (list . "backup") | nindent 10 }}
            - {name: backups, persistentVolumeClaim: {claimName: {{ quote $name }}}}
          {{ ternary "containers" "initContainers" (empty .Values.backup.upload) }}:
            - name: backup
              {{- include "gosentinel.image" . | nindent 14 }}
              args: [backup, {{ quote .Values.sentinel.masterSet }}, /backups, "--keep={{ int .Values.backup.keep }}"]
              resources: {{ toJson .Values.sentinel.resources }}
              {{- include "gosentinel.env" . | nindent 14 }}
              {{- include "gosentinel.container" . | nindent 14 }}
                - {name: backups, mountPath: /backups}
          {{- with .Values.backup.upload }}
          {{- $defaults := dict "name" "upload" "securityContext" (include "gosentinel.container" $ | fromYaml).securityContext }}
          {{- $mounts := append (.volumeMounts | default list) (dict "name" "backups" "mountPath" "/backups" "readOnly" true) }}
          containers:
            - {{ mergeOverwrite $defaults . (dict "volumeMounts" $mounts) | toJson }}
          {{- end }}
---
# Most storage classes bind a claim only when a pod uses it, and "helm --wait" would wait for that.
# The finished Job must stay: Helm waits for a missing Job, and Argo CD recreates it.
# A Job's pod template is immutable, so each template gets its own name.
{{- $pod := include "gosentinel.bindPod" . | fromYaml }}
apiVersion: batch/v1
kind: Job
{{ include "gosentinel.metadata" (list . (printf "backup-bind-%.8s" (toJson $pod | sha256sum))) }}
spec:
  template:
    {{- toYaml $pod | nindent 4 }}
{{- end }}

{{/* The start of the backup pods' template. It ends in the spec, so that the caller can add to it. */}}
{{- define "gosentinel.backupPod" -}}
{{- $account := .Values.backup.serviceAccount | default dict -}}
metadata:
  labels: {{ include "gosentinel.podLabels" (list . "backup") }}
  {{- with include "gosentinel.annotations" (list . .Values.backup.podAnnotations) }}
  {{ . }}
  {{- end }}
spec:
  {{- if or $account.create $account.name }}
  serviceAccountName: {{ $account.name | default (printf "%s-backup" (include "gosentinel.name" .)) | quote }}
  {{- end }}
{{- end }}

{{- define "gosentinel.bindPod" -}}
{{ include "gosentinel.backupPod" . }}
  restartPolicy: Never
  {{- include "gosentinel.pod" (list . "backup") | nindent 2 }}
    - {name: backups, persistentVolumeClaim: {claimName: {{ include "gosentinel.name" . }}-backup}}
  containers:
    - name: bind-volume
      {{- include "gosentinel.image" . | nindent 6 }}
      args: [version]
      resources: {{ toJson .Values.sentinel.resources }}
      {{- include "gosentinel.container" . | nindent 6 }}
{{- end }}
