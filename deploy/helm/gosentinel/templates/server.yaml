{{- $isValkey := contains "valkey" .Values.server.image.repository -}}
{{- /* The journal needs an append-only file with timestamps, which Redis 6 lacks and CONFIG turns on. */ -}}
{{- $isRedis6 := regexMatch "^6([.-]|$)" (toString .Values.server.image.tag) -}}
{{- $lacksConfig := regexMatch "(?im)^\\s*rename-command\\s+[\"']?config\\b" .Values.server.extraConfig -}}
{{- $canRecord := and .Values.persistence.enabled (not $isRedis6) (not $lacksConfig) -}}
apiVersion: apps/v1
kind: StatefulSet
{{ include "gosentinel.metadata" (list . "server") }}
spec:
  serviceName: {{ include "gosentinel.name" . }}-headless
  # No server is ready until the others are up. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  {{- include "gosentinel.workload" (list . "server" .Values.server.replicaCount) | nindent 2 }}
        - {name: run, emptyDir: {}}
        {{- if not .Values.persistence.enabled }}
        - {name: data, emptyDir: {}}
        {{- end }}
      # A server that the group needs waits up to --stop-timeout for another one, and then saves its data.
      terminationGracePeriodSeconds: 900
      initContainers:
        - name: copy-binary
          {{- include "gosentinel.image" . | nindent 10 }}
          args: [copy-binary, /opt/gosentinel]
          resources: {{ toJson .Values.server.resources }}
          {{- include "gosentinel.container" . | nindent 10 }}
            - {name: run, mountPath: /opt/gosentinel}
      containers:
        - name: server
          {{- include "gosentinel.imageOf" (list . .Values.server.image) | nindent 10 }}
          command:
            - /opt/gosentinel/gosentinel
            - server
            - --master={{ .Values.sentinel.masterSet }}
            - --http=:8080
            - --stop-timeout=10m
            {{- if and $canRecord .Values.server.journal }}
            - --journal={{ .Values.server.journal }}
            {{- /* A volume can be a directory of a much larger file system. */}}
            - --journal-size={{ .Values.server.journalSize | default (div (include "gosentinel.bytes" .Values.persistence.size) 4 | max 1000000) }}
            {{- end }}
            - --requirepass-file=/etc/gosentinel/password
            - --masterauth-file=/etc/gosentinel/password
            - --user-pass-file={{ include "gosentinel.user" . }}=/etc/gosentinel/password
            - --
            - {{ ternary "valkey" "redis" $isValkey }}-server
            - /etc/gosentinel/server.conf
            - --replica-announce-ip
            - $(POD_NAME).{{ include "gosentinel.domain" . }}
          ports:
            - {name: redis, containerPort: 6379}
            - {name: http, containerPort: 8080}
          resources: {{ toJson .Values.server.resources }}
          {{- include "gosentinel.env" . | nindent 10 }}
            # The entry points of redis and valkey/valkey-bundle load the modules there. valkey/valkey has none.
            - {name: GOSENTINEL_MODULE_DIR, value: {{ ternary "/usr/lib/valkey" "/usr/local/lib/redis/modules" $isValkey }}}
            {{- include "gosentinel.more" (list .Values.server.extraEnvVars 12) }}
          {{- include "gosentinel.probes" "/readyz" | nindent 10 }}
          {{- include "gosentinel.container" . | nindent 10 }}
            - {name: run, mountPath: /opt/gosentinel}
            - {name: data, mountPath: /data}
            {{- include "gosentinel.more" (list .Values.server.extraVolumeMounts 12) }}
        {{- if .Values.metrics.enabled }}
        - name: metrics
          {{- include "gosentinel.imageOf" (list . (required "metrics.image is missing; upgrade with --reset-then-reuse-values" .Values.metrics.image)) | nindent 10 }}
          env:
            - {name: REDIS_ADDR, value: "unix:///opt/gosentinel/server.sock"}
            - {name: REDIS_USER, value: {{ include "gosentinel.user" . | quote }}}
            # The port needs no password, and /scrape would read any key with the exporter's login.
            - {name: REDIS_EXPORTER_DISABLE_SCRAPE_ENDPOINT, value: "true"}
            - {name: REDIS_EXPORTER_DISABLE_EXPORTING_KEY_VALUES, value: "true"}
            - name: REDIS_PASSWORD
              valueFrom: {secretKeyRef: {name: {{ include "gosentinel.secret" . | quote }}, key: {{ include "gosentinel.passwordKey" . | quote }}}}
          ports: [{name: metrics, containerPort: 9121}]
          resources: {{ .Values.metrics.resources | default dict | toJson }}
          securityContext: {{ (include "gosentinel.container" . | fromYaml).securityContext | toJson }}
          volumeMounts: [{name: run, mountPath: /opt/gosentinel, readOnly: true}]
        {{- end }}
        {{- include "gosentinel.more" (list .Values.server.sidecars 8) }}
  {{- if .Values.persistence.enabled }}
  {{- include "gosentinel.claim" (list . .Values.persistence.size) | nindent 2 }}
  {{- end }}
