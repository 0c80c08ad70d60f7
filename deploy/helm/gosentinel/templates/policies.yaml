{{- if dig "create" true (.Values.pdb | default dict) }}
{{- range list "server" "sentinel" (ternary "proxy" "" (ne (include "gosentinel.proxyReplicas" .) "0")) | compact }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "gosentinel.metadata" (list $ .) }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "gosentinel.selector" (list $ .) | nindent 6 }}
    {{- if eq . "proxy" }}
    # Only the Deployment's pods: maxUnavailable cannot be computed for a DaemonSet's, which would block every drain.
    matchExpressions: [{key: pod-template-hash, operator: Exists}]
    {{- end }}
{{- end }}
{{- end }}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "gosentinel.metadata" (list . "") }}
spec:
  podSelector:
    matchLabels:
      {{- include "gosentinel.releaseSelector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              {{- include "gosentinel.releaseSelector" . | nindent 14 }}
    - from: {{ toJson .Values.networkPolicy.from }}
      ports: [{port: 6379}, {port: 6380}, {port: 26379}, {port: 26380}, {port: 8080}{{ if .Values.metrics.enabled }}, {port: 9121}{{ end }}]
{{- end }}
