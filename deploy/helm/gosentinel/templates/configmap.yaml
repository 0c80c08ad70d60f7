apiVersion: v1
kind: ConfigMap
{{ include "gosentinel.metadata" (list . "") }}
data:
  {{- range list "server.conf" "sentinel.conf" "proxy.conf" "profile" }}
  {{ . }}: |
    {{- include (print "gosentinel." .) $ | nindent 4 }}
  {{- end }}
