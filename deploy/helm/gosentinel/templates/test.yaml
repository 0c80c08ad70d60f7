{{- $hook := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation" }}
apiVersion: v1
kind: Pod
{{ include "gosentinel.metadata" (list . "test" .Values.podLabels nil $hook) }}
spec:
  restartPolicy: Never
  {{- include "gosentinel.pod" (list . "test") | nindent 2 }}
  containers:
    - name: test
      {{- include "gosentinel.image" . | nindent 6 }}
      args:
        - check-write
        - --uri={{ include "gosentinel.url" . }}
        - --user={{ include "gosentinel.user" . }}
        - --pass-file=/etc/gosentinel/password
        {{- if .Values.tls.enabled }}
        - --cacert=/etc/gosentinel/ca.crt
        {{- end }}
      {{- include "gosentinel.env" . | nindent 6 }}
      resources: {{ toJson .Values.sentinel.resources }}
      {{- include "gosentinel.container" . | nindent 6 }}
