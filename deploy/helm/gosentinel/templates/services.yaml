{{- /* The Services for clients: suffix, component, port and target. */}}
{{- range list (list "" "proxy" 6379 "redis") (list "read-only" "proxy" 6379 "read-only") (list "sentinel" "sentinel" 26379 "sentinel") }}
{{- /* Only the main Service, because an annotation can name one IP or host name. */}}
{{- $service := ternary ($.Values.service | default dict) dict (empty (first .)) }}
---
apiVersion: v1
kind: Service
{{ include "gosentinel.metadata" (list $ (first .) nil nil $service.annotations) }}
spec:
  {{- if ne ($service.type | default "ClusterIP") "ClusterIP" }}
  type: {{ $service.type }}
  {{- end }}
  {{- if and (include "gosentinel.perNode" $) (eq (index . 1) "proxy") }}
  trafficDistribution: PreferSameNode
  {{- end }}
  selector:
    {{- include "gosentinel.selector" (list $ (index . 1)) | nindent 4 }}
  ports: [{name: tcp-{{ last . }}, port: {{ index . 2 }}, targetPort: {{ last . }}}]
{{- end }}

{{- /*
Each server and Sentinel announces a Service of its own. Its IP outlives the pod, so a DNS cache
cannot delay the pod's return, and a reused pod IP cannot lead to another process.
*/}}
{{- range $component, $port := dict "server" 6379 "sentinel" 26379 }}
{{- range until (int (get $.Values $component).replicaCount) }}
---
apiVersion: v1
kind: Service
{{ include "gosentinel.metadata" (list $ (printf "%s-%d" $component .)) }}
spec:
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: {{ include "gosentinel.name" $ }}-{{ $component }}-{{ . }}
  ports:
    - {name: tcp-{{ $component }}, port: {{ $port }}}
    {{- if and (eq $component "sentinel") $.Values.syncReplicas }}
    - {name: tcp-clients, port: 26380}
    {{- end }}
{{- end }}
{{- end }}
---
apiVersion: v1
kind: Service
{{ include "gosentinel.metadata" (list . "headless" (dict "app.kubernetes.io/component" "metrics")) }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "gosentinel.releaseSelector" . | nindent 4 }}
  ports:
    - {name: http, port: 8080, targetPort: http}
    {{- if .Values.metrics.enabled }}
    - {name: metrics, port: 9121, targetPort: metrics}
    {{- end }}
