apiVersion: apps/v1
kind: {{ if .Values.proxy.perNode }}DaemonSet{{ else }}Deployment{{ end }}
{{ include "gosentinel.metadata" (list . "proxy") }}
spec:
  {{ if .Values.proxy.perNode }}updateStrategy{{ else }}strategy{{ end }}:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  {{- include "gosentinel.workload" (list . "proxy") | nindent 2 }}
      containers:
        - name: proxy
          {{- include "gosentinel.image" . | nindent 10 }}
          args: [proxy, /etc/gosentinel/proxy.conf]
          ports:
            - {name: redis, containerPort: 6379}
            - {name: read-only, containerPort: 6380}
            - {name: http, containerPort: 8080}
          resources: {{ toJson .Values.proxy.resources }}
          # The proxy accepts connections until the Service has stopped sending them.
          lifecycle: {preStop: {sleep: {seconds: 5}}}
          {{- include "gosentinel.env" . | nindent 10 }}
            - {name: GOSENTINEL_PROXY_MANAGED_BY, value: helm}
            {{- include "gosentinel.more" (list .Values.proxy.extraEnvVars 12) }}
          # A new proxy must work before it replaces one. In a later outage it stays in the Service, so that clients get the reason,
          # unless a network partition isolates it.
          {{- include "gosentinel.probes" (quote "/readyz?once") | nindent 10 }}
          {{- include "gosentinel.container" . | nindent 10 }}
            {{- include "gosentinel.more" (list .Values.proxy.extraVolumeMounts 12) }}
        {{- include "gosentinel.more" (list .Values.proxy.sidecars 8) }}
