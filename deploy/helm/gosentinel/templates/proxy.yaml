{{- /* The pods of a proxy workload. Takes (list $ replicas requests); proxy.resources overrides the requests. */}}
{{- define "gosentinel.proxies" -}}
{{- $replicas := index . 1 }}
{{- $resources := deepCopy (first .).Values.proxy.resources }}
{{- $_ := set $resources "requests" (mergeOverwrite (last .) ($resources.requests | default dict)) }}
{{- with first . }}
  {{- include "gosentinel.workload" (list . "proxy" $replicas) | nindent 2 }}
      terminationGracePeriodSeconds: 45
      containers:
        - name: proxy
          {{- include "gosentinel.image" . | nindent 10 }}
          args: [proxy, /etc/gosentinel/proxy.conf]
          ports:
            - {name: redis, containerPort: 6379}
            - {name: read-only, containerPort: 6380}
            - {name: http, containerPort: 8080}
          resources: {{ toJson $resources }}
          # The proxy accepts connections until the Service has stopped sending them. A node's shutdown or drain
          # stops applications concurrently, so the proxy also outlasts their default grace period of 30 s.
          lifecycle: {preStop: {sleep: {seconds: 35}}}
          {{- include "gosentinel.env" . | nindent 10 }}
            - {name: GOSENTINEL_PROXY_MANAGED_BY, value: helm}
            {{- include "gosentinel.more" (list .Values.proxy.extraEnvVars 12) }}
          # A new proxy must work before it replaces one. In a later outage it stays in the Service, so that clients get the reason,
          # unless a network partition isolates it.
          {{- include "gosentinel.probes" (quote "/readyz?once") | nindent 10 }}
          {{- include "gosentinel.container" . | nindent 10 }}
            {{- include "gosentinel.more" (list .Values.proxy.extraVolumeMounts 12) }}
        {{- include "gosentinel.more" (list .Values.proxy.sidecars 8) }}
{{- end }}
{{- end }}

{{- /* The Deployment stays beside the DaemonSet, so that proxy.perNode can change without a gap in service. */}}
{{- with include "gosentinel.proxyReplicas" . | int }}
---
apiVersion: apps/v1
kind: Deployment
{{ include "gosentinel.metadata" (list $ "proxy") }}
spec:
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  {{- include "gosentinel.proxies" (list $ . (dict "cpu" "100m" "memory" "64Mi")) }}
{{- end }}
{{- if include "gosentinel.perNode" . }}
---
apiVersion: apps/v1
kind: DaemonSet
{{ include "gosentinel.metadata" (list . "proxy") }}
spec:
  # A node keeps its old proxy until the new one is ready, or its clients would move to another node's proxy and stay there.
  # No node waits for another, and without requests the new proxy fits on a full node.
  updateStrategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 100%}
  {{- /* An omitted request would default to the limit. */}}
  {{- include "gosentinel.proxies" (list . 0 (dict "cpu" "0" "memory" "0")) }}
{{- end }}
