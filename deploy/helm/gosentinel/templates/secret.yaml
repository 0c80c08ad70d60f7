{{- if not .Values.auth.existingSecret }}
{{- $installed := lookup "v1" "Secret" .Release.Namespace (include "gosentinel.name" .) }}
{{- $previous := dig "data" "password" "" $installed | b64dec }}
{{- $password := .Values.auth.password | default $previous | default (randAlphaNum 32) }}
{{- $accepted := list $password .Values.auth.additionalPassword | compact | uniq }}
{{- $wasAccepted := dig "data" "accepted" "" $installed | b64dec | splitList "\n" | has $password }}
{{- /* Pods see a changed Secret at different times, so both versions must accept each other's password. */}}
{{- if and $previous (not (and $wasAccepted (has $previous $accepted))) }}
{{- fail "rotate the password in three upgrades: set auth.additionalPassword to the new one, then swap it with auth.password, then clear it" }}
{{- end }}
apiVersion: v1
kind: Secret
{{ include "gosentinel.metadata" (list . "") }}
data:
  password: {{ b64enc $password | quote }}
  accepted: {{ join "\n" $accepted | b64enc | quote }}
{{- end }}
