apiVersion: apps/v1
kind: StatefulSet
{{ include "gosentinel.metadata" (list . "sentinel") }}
spec:
  serviceName: {{ include "gosentinel.name" . }}-headless
  podManagementPolicy: Parallel
  {{- include "gosentinel.workload" (list . "sentinel" .Values.sentinel.replicaCount) | nindent 2 }}
      containers:
        - name: sentinel
          {{- include "gosentinel.image" . | nindent 10 }}
          args: [/etc/gosentinel/sentinel.conf, --sentinel, announce-ip, "$(POD_NAME).{{ include "gosentinel.domain" . }}"]
          ports:
            {{- if .Values.syncReplicas }}
            - {name: sentinel, containerPort: 26380}
            - {name: peers, containerPort: 26379}
            {{- else }}
            - {name: sentinel, containerPort: 26379}
            {{- end }}
            - {name: http, containerPort: 8080}
          resources: {{ toJson .Values.sentinel.resources }}
          # In a drain, this lets it finish the switchover of a master on the same node.
          lifecycle: {preStop: {sleep: {seconds: 5}}}
          {{- include "gosentinel.env" . | nindent 10 }}
            {{- include "gosentinel.more" (list .Values.sentinel.extraEnvVars 12) }}
          {{- include "gosentinel.probes" "/readyz" | nindent 10 }}
          {{- include "gosentinel.container" . | nindent 10 }}
            - {name: data, mountPath: /data}
            {{- include "gosentinel.more" (list .Values.sentinel.extraVolumeMounts 12) }}
        {{- include "gosentinel.more" (list .Values.sentinel.sidecars 8) }}
  {{- include "gosentinel.claim" (list . "1Gi") | nindent 2 }}
