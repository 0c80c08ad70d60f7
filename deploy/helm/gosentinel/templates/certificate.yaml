{{- if .Values.tls.certManager.issuerRef }}
apiVersion: cert-manager.io/v1
kind: Certificate
{{ include "gosentinel.metadata" (list . "") }}
spec:
  secretName: {{ include "gosentinel.tlsSecret" . }}
  issuerRef: {{ toJson .Values.tls.certManager.issuerRef }}
  commonName: {{ include "gosentinel.name" . | quote }}
  usages: [digital signature, key encipherment, server auth, client auth]
  dnsNames:
    {{- range list "" "-read-only" "-sentinel" }}
    {{- $service := print (include (ternary "gosentinel.mainName" "gosentinel.name" (empty .)) $) . }}
    - {{ quote $service }}
    - {{ $service }}.{{ $.Release.Namespace }}
    - {{ $service }}.{{ $.Release.Namespace }}.svc
    - {{ $service }}.{{ include "gosentinel.domain" $ }}
    {{- end }}
    {{- range list "server" "sentinel" }}
    {{- include "gosentinel.hosts" (list $ . (get $.Values .).replicaCount) | splitList "," | toYaml | nindent 4 }}
    {{- end }}
{{- end }}
