{{- /* The passwords in a Secret, one per line. Takes (list $ name key). */}}
{{- define "gosentinel.passwordsIn" -}}
{{ dig "data" (last .) "" (lookup "v1" "Secret" (first .).Release.Namespace (index . 1)) | b64dec | replace "\r" "" }}
{{- end }}

{{- $auth := .Values.auth }}
{{- $name := include "gosentinel.secret" . }}
{{- $installed := include "gosentinel.installedSecret" . | fromYaml | default (dict "name" $name "key" "accepted") }}
{{- $previous := include "gosentinel.passwordsIn" (list . $installed.name $installed.key) | splitList "\n" | compact }}
{{- $accepted := list ($auth.password | default (first $previous) | default (randAlphaNum 32)) $auth.additionalPassword | compact | uniq }}
{{- if $auth.existingSecret }}
{{- $accepted = include "gosentinel.passwordsIn" (list . $name $auth.existingSecretPasswordKey) | splitList "\n" | compact }}
{{- $owner := dig "metadata" "labels" "app.kubernetes.io/instance" "" (lookup "v1" "Secret" .Release.Namespace $name) }}
{{- if and .Release.IsUpgrade (eq $installed.name $name) (eq $installed.key "accepted") (eq $owner (include "gosentinel.name" .)) }}
{{- fail "auth.existingSecret names the generated Secret, which this upgrade would delete; copy it to another name" }}
{{- end }}
{{- end }}

{{- /* Pods see a changed Secret at different times, so both versions must accept each other's password. */}}
{{- if and $previous $accepted (not (and (has (first $accepted) $previous) (has (first $previous) $accepted))) }}
{{- if or $auth.existingSecret (ne $installed.name $name) }}
{{- fail (printf "the Secret %s must start with the password that the pods have from the Secret %s; rotate it afterwards" $name $installed.name) }}
{{- end }}
{{- fail "rotate the password in three upgrades: set auth.additionalPassword to the new one, then swap it with auth.password, then clear it" }}
{{- end }}

{{- /* The upgrade may delete the only copy of the present password, so the new one must be known. */}}
{{- if and $previous (not $accepted) }}
{{- fail (printf "create the Secret %s with the present password under the key %s first" $name $auth.existingSecretPasswordKey) }}
{{- end }}

{{- /* A cluster replies with a list even for an empty or missing namespace. Without a cluster, lookup returns nothing. */}}
{{- if not (or $auth.existingSecret $auth.password $previous (lookup "apps/v1" "StatefulSet" .Release.Namespace "")) }}
{{- fail "set auth.existingSecret or auth.password: without access to the cluster, as in helm template and Argo CD, each rendering would generate another password. For a release that already runs, use its present password. For a dry run, pass --dry-run=server" }}
{{- end }}

{{- if not $auth.existingSecret }}
apiVersion: v1
kind: Secret
{{ include "gosentinel.metadata" (list . "" nil $name) }}
data:
  password: {{ first $accepted | b64enc | quote }}
  accepted: {{ join "\n" $accepted | b64enc | quote }}
{{- end }}
