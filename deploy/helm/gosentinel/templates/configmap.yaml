# Pods read only the profile. The rest is for the checks of an upgrade.
{{- $revisions := dict }}
{{- range list "server" "sentinel" }}
{{- $_ := set $revisions (printf "gosentinel/%s-revision" .) (include "gosentinel.revision" (list $ .)) }}
{{- end }}
apiVersion: v1
kind: ConfigMap
{{ include "gosentinel.metadata" (list . "" nil nil $revisions) }}
data:
  {{- range list "server.conf" "sentinel.conf" "profile" }}
  {{ . }}: |
    {{- include (print "gosentinel." .) $ | nindent 4 }}
  {{- end }}
