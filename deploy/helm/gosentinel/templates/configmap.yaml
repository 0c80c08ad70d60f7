# Pods read only the profile. The rest is for the next upgrade's checks, and for pods of 0.3.0.
apiVersion: v1
kind: ConfigMap
{{ include "gosentinel.metadata" (list . "") }}
  annotations:
    {{- range list "server" "sentinel" }}
    gosentinel/{{ . }}-revision: {{ include "gosentinel.revision" (list $ .) | quote }}
    {{- end }}
data:
  {{- range list "server.conf" "sentinel.conf" "proxy.conf" "profile" }}
  {{ . }}: |
    {{- include (print "gosentinel." .) $ | nindent 4 }}
  {{- end }}
