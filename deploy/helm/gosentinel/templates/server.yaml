apiVersion: apps/v1
kind: StatefulSet
{{ include "gosentinel.metadata" (list . "server") }}
spec:
  serviceName: {{ include "gosentinel.name" . }}-headless
  # No server is ready until the others are up. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  {{- include "gosentinel.workload" (list . "server") | nindent 2 }}
        - {name: run, emptyDir: {}}
        {{- if not .Values.persistence.enabled }}
        - {name: data, emptyDir: {}}
        {{- end }}
      terminationGracePeriodSeconds: 120
      initContainers:
        - name: copy-binary
          {{- include "gosentinel.image" . | nindent 10 }}
          args: [copy-binary, /opt/gosentinel]
          resources: {{ toJson .Values.server.resources }}
          {{- include "gosentinel.container" . | nindent 10 }}
            - {name: run, mountPath: /opt/gosentinel}
      containers:
        - name: server
          image: {{ printf "%s:%v" .Values.server.image.repository .Values.server.image.tag | quote }}
          imagePullPolicy: {{ .Values.server.image.pullPolicy }}
          command:
            - /opt/gosentinel/gosentinel
            - server
            - --master={{ .Values.sentinel.masterSet }}
            - --http=:8080
            - --stop-timeout=60s
            - --requirepass-file=/etc/gosentinel/password
            - --masterauth-file=/etc/gosentinel/password
            - --user-pass-file={{ include "gosentinel.user" . }}=/etc/gosentinel/password
            - --
            - {{ ternary "valkey" "redis" (contains "valkey" .Values.server.image.repository) }}-server
            - /etc/gosentinel/server.conf
            - --replica-announce-ip
            - $(POD_NAME).{{ include "gosentinel.domain" . }}
          ports:
            - {name: redis, containerPort: 6379}
            - {name: http, containerPort: 8080}
          resources: {{ toJson .Values.server.resources }}
          {{- include "gosentinel.env" . | nindent 10 }}
          {{- include "gosentinel.probes" "/readyz" | nindent 10 }}
          {{- include "gosentinel.container" . | nindent 10 }}
            - {name: run, mountPath: /opt/gosentinel}
            - {name: data, mountPath: /data}
  {{- if .Values.persistence.enabled }}
  {{- include "gosentinel.claim" (list . .Values.persistence.size) | nindent 2 }}
  {{- end }}
