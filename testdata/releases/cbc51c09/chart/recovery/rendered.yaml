---
# Source: gosentinel/templates/policies.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "cache-server"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: cache
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: gosentinel
      app.kubernetes.io/instance: "cache"
      app.kubernetes.io/component: server
---
# Source: gosentinel/templates/policies.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "cache-sentinel"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: cache
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: gosentinel
      app.kubernetes.io/instance: "cache"
      app.kubernetes.io/component: sentinel
---
# Source: gosentinel/templates/policies.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "cache-proxy"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: cache
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: gosentinel
      app.kubernetes.io/instance: "cache"
      app.kubernetes.io/component: proxy

---
# Source: gosentinel/templates/secret.yaml
apiVersion: v1
kind: Secret
metadata:
  name: "cache"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: cache
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
data:
  password: "Zml4dHVyZS1wYXNzd29yZA=="
  accepted: "Zml4dHVyZS1wYXNzd29yZA=="

---
# Source: gosentinel/templates/configmap.yaml
# Pods read only the profile. The rest is for the next upgrade's checks, and for pods of 0.3.0.
apiVersion: v1
kind: ConfigMap
metadata:
  name: "cache"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: cache
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
  annotations:
    gosentinel/server-revision: "fe6163f15cb1b9178a8b6804320ffdd0a6b3aed3c7e1328060f2c892be73b652"
    gosentinel/sentinel-revision: "ab4f31a8e9943d06ee87aec0432029fa659e08d8e40f71966cdf8db64a6318b0"
data:
  server.conf: |
    port 6379
    dir /data
    unixsocket /opt/gosentinel/server.sock
    appendonly yes
    save ""
    maxmemory 536870912
    repl-diskless-sync-delay 1
    masteruser cache.shop
    user cache.shop on ~* &* +@all
    
  sentinel.conf: |
    port 26379
    dir /data
    sentinel state-config-file /data/state.conf
    sentinel resolve-hostnames yes
    sentinel announce-hostnames yes
    client-query-buffer-limit 1mb
    #gosentinel http :8080
    #gosentinel http-tls no
    
    sentinel monitor mymaster cache-server-0.shop.svc.cluster.local 6379 2
    sentinel down-after-milliseconds mymaster 5000
    sentinel failover-timeout mymaster 60000
    sentinel parallel-syncs mymaster 3
    #gosentinel refused-after mymaster 200ms
    #gosentinel sync-replicas mymaster 1
    #gosentinel unreachable-after mymaster 1s
    #gosentinel servers mymaster cache-server-0.shop.svc.cluster.local,cache-server-1.shop.svc.cluster.local,cache-server-2.shop.svc.cluster.local
    #gosentinel sentinels mymaster cache-sentinel-0.shop.svc.cluster.local,cache-sentinel-1.shop.svc.cluster.local,cache-sentinel-2.shop.svc.cluster.local
    
    user cache.shop on &* +@all
    sentinel sentinel-user cache.shop
    sentinel auth-user mymaster cache.shop
    #gosentinel requirepass-file /etc/gosentinel/password
    #gosentinel user-pass-file cache.shop /etc/gosentinel/password
    #gosentinel sentinel-pass-file /etc/gosentinel/password
    #gosentinel auth-pass-file mymaster /etc/gosentinel/password
  proxy.conf: |
    listen :6379
    read-only-listen :6380
    http :8080
    refuse-when-isolated yes
    master mymaster
    sentinel cache-sentinel-0.shop.svc.cluster.local,cache-sentinel-1.shop.svc.cluster.local,cache-sentinel-2.shop.svc.cluster.local
    sentinel-user cache.shop
    sentinel-pass-file /etc/gosentinel/password
    master-user cache.shop
    master-pass-file /etc/gosentinel/password
  profile: |
    version 1
    sentinel cache-sentinel-0.shop.svc.cluster.local,cache-sentinel-1.shop.svc.cluster.local,cache-sentinel-2.shop.svc.cluster.local
    user cache.shop
    pass-file password
    instance-pass-file password
    probe 127.0.0.1:8080

---
# Source: gosentinel/templates/backup.yaml
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: "cache-backup"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: cache
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
  annotations:
    helm.sh/resource-policy: keep
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 8Gi}}
---
# Source: gosentinel/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "cache"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: cache
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  selector:
    app.kubernetes.io/name: gosentinel
    app.kubernetes.io/instance: "cache"
    app.kubernetes.io/component: proxy
  ports: [{name: tcp-redis, port: 6379, targetPort: redis}]
---
# Source: gosentinel/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "cache-read-only"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: cache
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  selector:
    app.kubernetes.io/name: gosentinel
    app.kubernetes.io/instance: "cache"
    app.kubernetes.io/component: proxy
  ports: [{name: tcp-read-only, port: 6379, targetPort: read-only}]
---
# Source: gosentinel/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "cache-sentinel"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: cache
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  selector:
    app.kubernetes.io/name: gosentinel
    app.kubernetes.io/instance: "cache"
    app.kubernetes.io/component: sentinel
  ports: [{name: tcp-sentinel, port: 26379, targetPort: sentinel}]
---
# Source: gosentinel/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "cache-sentinel-0"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: cache
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: cache-sentinel-0
  ports: [{name: tcp-sentinel, port: 26379}]
---
# Source: gosentinel/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "cache-sentinel-1"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: cache
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: cache-sentinel-1
  ports: [{name: tcp-sentinel, port: 26379}]
---
# Source: gosentinel/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "cache-sentinel-2"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: cache
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: cache-sentinel-2
  ports: [{name: tcp-sentinel, port: 26379}]
---
# Source: gosentinel/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "cache-server-0"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: cache
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: cache-server-0
  ports: [{name: tcp-server, port: 6379}]
---
# Source: gosentinel/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "cache-server-1"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: cache
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: cache-server-1
  ports: [{name: tcp-server, port: 6379}]
---
# Source: gosentinel/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "cache-server-2"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: cache
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: cache-server-2
  ports: [{name: tcp-server, port: 6379}]
---
# Source: gosentinel/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "cache-headless"
  namespace: "shop"
  labels:
    app.kubernetes.io/component: metrics
    app.kubernetes.io/instance: cache
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: gosentinel
    app.kubernetes.io/instance: "cache"
  ports:
    - {name: http, port: 8080, targetPort: http}

---
# Source: gosentinel/templates/proxy.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: "cache-proxy"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: cache
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  replicas: 2
  selector:
    matchLabels: {"app.kubernetes.io/component":"proxy","app.kubernetes.io/instance":"cache","app.kubernetes.io/name":"gosentinel"}
  template:
    metadata:
      labels: {"app.kubernetes.io/component":"proxy","app.kubernetes.io/instance":"cache","app.kubernetes.io/name":"gosentinel"}
      annotations: {"gosentinel/config":"listen :6379\nread-only-listen :6380\nhttp :8080\nrefuse-when-isolated yes\nmaster mymaster\nsentinel cache-sentinel-0.shop.svc.cluster.local,cache-sentinel-1.shop.svc.cluster.local,cache-sentinel-2.shop.svc.cluster.local\nsentinel-user cache.shop\nsentinel-pass-file /etc/gosentinel/password\nmaster-user cache.shop\nmaster-pass-file /etc/gosentinel/password\n"}
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {"app.kubernetes.io/component":"proxy","app.kubernetes.io/instance":"cache","app.kubernetes.io/name":"gosentinel"}}}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {"app.kubernetes.io/component":"proxy","app.kubernetes.io/instance":"cache","app.kubernetes.io/name":"gosentinel"}}
        # During a rollout, anti-affinity also avoids the old pods, which can put all new ones on one node.
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector: {matchLabels: {"app.kubernetes.io/component":"proxy","app.kubernetes.io/instance":"cache","app.kubernetes.io/name":"gosentinel"}}
          matchLabelKeys: [pod-template-hash]
      automountServiceAccountToken: false
      enableServiceLinks: false
      dnsConfig:
        options: [{name: ndots, value: "2"}]
      securityContext: {"fsGroup":65532,"fsGroupChangePolicy":"OnRootMismatch","runAsGroup":65532,"runAsNonRoot":true,"runAsUser":65532,"seccompProfile":{"type":"RuntimeDefault"}}
      imagePullSecrets: []
      nodeSelector: {}
      tolerations: []
      volumes:
        - name: config
          projected:
            defaultMode: 288 # 0440
            sources:
              - configMap: {name: "cache", items: [{key: profile, path: profile}]}
              - secret:
                  name: "cache"
                  items:
                    - key: "accepted"
                      path: password
              # The configuration is part of the pod, so a bad one cannot reach a pod that the rollout has not replaced.
              - downwardAPI:
                  items: [{path: proxy.conf, fieldRef: {fieldPath: "metadata.annotations['gosentinel/config']"}}]
      containers:
        - name: proxy
          image: "gosentinel:0.7.0"
          imagePullPolicy: IfNotPresent
          args: [proxy, /etc/gosentinel/proxy.conf]
          ports:
            - {name: redis, containerPort: 6379}
            - {name: read-only, containerPort: 6380}
            - {name: http, containerPort: 8080}
          resources: {"limits":{"memory":"512Mi"},"requests":{"cpu":"100m","memory":"64Mi"}}
          # The proxy accepts connections until the Service has stopped sending them.
          lifecycle: {preStop: {sleep: {seconds: 5}}}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: GOSENTINEL_PROFILE, value: /etc/gosentinel/profile}
          # A new proxy must work before it replaces one. In a later outage it stays in the Service, so that clients get the reason,
          # unless a network partition isolates it.
          livenessProbe:
            httpGet: {path: /livez, port: http}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: "/readyz?once", port: http}
            periodSeconds: 2
            timeoutSeconds: 2
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: config, mountPath: /etc/gosentinel, readOnly: true}

---
# Source: gosentinel/templates/sentinel.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "cache-sentinel"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: cache
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  serviceName: cache-headless
  podManagementPolicy: Parallel
  replicas: 3
  selector:
    matchLabels: {"app.kubernetes.io/component":"sentinel","app.kubernetes.io/instance":"cache","app.kubernetes.io/name":"gosentinel"}
  template:
    metadata:
      labels: {"app.kubernetes.io/component":"sentinel","app.kubernetes.io/instance":"cache","app.kubernetes.io/name":"gosentinel"}
      annotations: {"gosentinel/config":"port 26379\ndir /data\nsentinel state-config-file /data/state.conf\nsentinel resolve-hostnames yes\nsentinel announce-hostnames yes\nclient-query-buffer-limit 1mb\n#gosentinel http :8080\n#gosentinel http-tls no\n\nsentinel monitor mymaster cache-server-0.shop.svc.cluster.local 6379 2\nsentinel down-after-milliseconds mymaster 5000\nsentinel failover-timeout mymaster 60000\nsentinel parallel-syncs mymaster 3\n#gosentinel refused-after mymaster 200ms\n#gosentinel sync-replicas mymaster 1\n#gosentinel unreachable-after mymaster 1s\n#gosentinel servers mymaster cache-server-0.shop.svc.cluster.local,cache-server-1.shop.svc.cluster.local,cache-server-2.shop.svc.cluster.local\n#gosentinel sentinels mymaster cache-sentinel-0.shop.svc.cluster.local,cache-sentinel-1.shop.svc.cluster.local,cache-sentinel-2.shop.svc.cluster.local\n\nuser cache.shop on \u0026* +@all\nsentinel sentinel-user cache.shop\nsentinel auth-user mymaster cache.shop\n#gosentinel requirepass-file /etc/gosentinel/password\n#gosentinel user-pass-file cache.shop /etc/gosentinel/password\n#gosentinel sentinel-pass-file /etc/gosentinel/password\n#gosentinel auth-pass-file mymaster /etc/gosentinel/password\n"}
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {"app.kubernetes.io/component":"sentinel","app.kubernetes.io/instance":"cache","app.kubernetes.io/name":"gosentinel"}}}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {"app.kubernetes.io/component":"sentinel","app.kubernetes.io/instance":"cache","app.kubernetes.io/name":"gosentinel"}}
      automountServiceAccountToken: false
      enableServiceLinks: false
      dnsConfig:
        options: [{name: ndots, value: "2"}]
      securityContext: {"fsGroup":65532,"fsGroupChangePolicy":"OnRootMismatch","runAsGroup":65532,"runAsNonRoot":true,"runAsUser":65532,"seccompProfile":{"type":"RuntimeDefault"}}
      imagePullSecrets: []
      nodeSelector: {}
      tolerations: []
      volumes:
        - name: config
          projected:
            defaultMode: 288 # 0440
            sources:
              - configMap: {name: "cache", items: [{key: profile, path: profile}]}
              - secret:
                  name: "cache"
                  items:
                    - key: "accepted"
                      path: password
              # The configuration is part of the pod, so a bad one cannot reach a pod that the rollout has not replaced.
              - downwardAPI:
                  items: [{path: sentinel.conf, fieldRef: {fieldPath: "metadata.annotations['gosentinel/config']"}}]
      containers:
        - name: sentinel
          image: "gosentinel:0.7.0"
          imagePullPolicy: IfNotPresent
          args: [/etc/gosentinel/sentinel.conf, --sentinel, announce-ip, "$(POD_NAME).shop.svc.cluster.local"]
          ports:
            - {name: sentinel, containerPort: 26379}
            - {name: http, containerPort: 8080}
          resources: {"limits":{"memory":"256Mi"},"requests":{"cpu":"50m","memory":"64Mi"}}
          # In a drain, this lets it finish the switchover of a master on the same node.
          lifecycle: {preStop: {sleep: {seconds: 5}}}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: GOSENTINEL_PROFILE, value: /etc/gosentinel/profile}
          livenessProbe:
            httpGet: {path: /livez, port: http}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: config, mountPath: /etc/gosentinel, readOnly: true}
            - {name: data, mountPath: /data}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 1Gi}}

---
# Source: gosentinel/templates/server.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "cache-server"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: cache
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  serviceName: cache-headless
  # No server is ready until the others are up. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  replicas: 3
  selector:
    matchLabels: {"app.kubernetes.io/component":"server","app.kubernetes.io/instance":"cache","app.kubernetes.io/name":"gosentinel"}
  template:
    metadata:
      labels: {"app.kubernetes.io/component":"server","app.kubernetes.io/instance":"cache","app.kubernetes.io/name":"gosentinel"}
      annotations: {"gosentinel/config":"port 6379\ndir /data\nunixsocket /opt/gosentinel/server.sock\nappendonly yes\nsave \"\"\nmaxmemory 536870912\nrepl-diskless-sync-delay 1\nmasteruser cache.shop\nuser cache.shop on ~* \u0026* +@all\n\n"}
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {"app.kubernetes.io/component":"server","app.kubernetes.io/instance":"cache","app.kubernetes.io/name":"gosentinel"}}}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {"app.kubernetes.io/component":"server","app.kubernetes.io/instance":"cache","app.kubernetes.io/name":"gosentinel"}}
      automountServiceAccountToken: false
      enableServiceLinks: false
      dnsConfig:
        options: [{name: ndots, value: "2"}]
      securityContext: {"fsGroup":65532,"fsGroupChangePolicy":"OnRootMismatch","runAsGroup":65532,"runAsNonRoot":true,"runAsUser":65532,"seccompProfile":{"type":"RuntimeDefault"}}
      imagePullSecrets: []
      nodeSelector: {}
      tolerations: []
      volumes:
        - name: config
          projected:
            defaultMode: 288 # 0440
            sources:
              - configMap: {name: "cache", items: [{key: profile, path: profile}]}
              - secret:
                  name: "cache"
                  items:
                    - key: "accepted"
                      path: password
              # The configuration is part of the pod, so a bad one cannot reach a pod that the rollout has not replaced.
              - downwardAPI:
                  items: [{path: server.conf, fieldRef: {fieldPath: "metadata.annotations['gosentinel/config']"}}]
        - {name: run, emptyDir: {}}
      # A server that the group needs waits up to --stop-timeout for another one, and then saves its data.
      terminationGracePeriodSeconds: 900
      initContainers:
        - name: copy-binary
          image: "gosentinel:0.7.0"
          imagePullPolicy: IfNotPresent
          args: [copy-binary, /opt/gosentinel]
          resources: {"limits":{"memory":"1Gi"},"requests":{"cpu":"100m","memory":"1Gi"}}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: config, mountPath: /etc/gosentinel, readOnly: true}
            - {name: run, mountPath: /opt/gosentinel}
      containers:
        - name: server
          image: "redis:8.8"
          imagePullPolicy: IfNotPresent
          command:
            - /opt/gosentinel/gosentinel
            - server
            - --master=mymaster
            - --http=:8080
            - --stop-timeout=10m
            - --journal=24h
            - --journal-size=4gb
            - --requirepass-file=/etc/gosentinel/password
            - --masterauth-file=/etc/gosentinel/password
            - --user-pass-file=cache.shop=/etc/gosentinel/password
            - --
            - redis-server
            - /etc/gosentinel/server.conf
            - --replica-announce-ip
            - $(POD_NAME).shop.svc.cluster.local
          ports:
            - {name: redis, containerPort: 6379}
            - {name: http, containerPort: 8080}
          resources: {"limits":{"memory":"1Gi"},"requests":{"cpu":"100m","memory":"1Gi"}}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: GOSENTINEL_PROFILE, value: /etc/gosentinel/profile}
            - {name: GOSENTINEL_MODULE_DIR, value: /usr/local/lib/redis/modules}
          livenessProbe:
            httpGet: {path: /livez, port: http}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: config, mountPath: /etc/gosentinel, readOnly: true}
            - {name: run, mountPath: /opt/gosentinel}
            - {name: data, mountPath: /data}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 8Gi}}

---
# Source: gosentinel/templates/backup.yaml
# Most storage classes bind a claim only when a pod uses it, and "helm --wait" would wait for that.
# The finished Job must stay: Helm waits for a missing Job, and Argo CD recreates it.
# A Job's pod template is immutable, so each template gets its own name.
apiVersion: batch/v1
kind: Job
metadata:
  name: "cache-backup-bind-a5a5236c"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: cache
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  template:
    metadata:
      labels:
        app.kubernetes.io/component: backup
        app.kubernetes.io/instance: cache
        app.kubernetes.io/name: gosentinel
    spec:
      automountServiceAccountToken: false
      containers:
      - args:
        - version
        image: gosentinel:0.7.0
        imagePullPolicy: IfNotPresent
        name: bind-volume
        resources:
          limits:
            memory: 256Mi
          requests:
            cpu: 50m
            memory: 64Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        volumeMounts:
        - mountPath: /etc/gosentinel
          name: config
          readOnly: true
      dnsConfig:
        options:
        - name: ndots
          value: "2"
      enableServiceLinks: false
      imagePullSecrets: []
      nodeSelector: {}
      restartPolicy: Never
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      tolerations: []
      volumes:
      - name: config
        projected:
          defaultMode: 288
          sources:
          - configMap:
              items:
              - key: profile
                path: profile
              name: cache
          - secret:
              items:
              - key: accepted
                path: password
              name: cache
      - name: backups
        persistentVolumeClaim:
          claimName: cache-backup

---
# Source: gosentinel/templates/backup.yaml
apiVersion: batch/v1
kind: CronJob
metadata:
  name: "cache-backup"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: cache
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  schedule: "17 3 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 6
      activeDeadlineSeconds: 3600
      template:
        metadata:
          labels: {"app.kubernetes.io/component":"backup","app.kubernetes.io/instance":"cache","app.kubernetes.io/name":"gosentinel"}
        spec:
          # A failed upload must not repeat the backup, which would prune older ones.
          restartPolicy: OnFailure
          automountServiceAccountToken: false
          enableServiceLinks: false
          dnsConfig:
            options: [{name: ndots, value: "2"}]
          securityContext: {"fsGroup":65532,"fsGroupChangePolicy":"OnRootMismatch","runAsGroup":65532,"runAsNonRoot":true,"runAsUser":65532,"seccompProfile":{"type":"RuntimeDefault"}}
          imagePullSecrets: []
          nodeSelector: {}
          tolerations: []
          volumes:
            - name: config
              projected:
                defaultMode: 288 # 0440
                sources:
                  - configMap: {name: "cache", items: [{key: profile, path: profile}]}
                  - secret:
                      name: "cache"
                      items:
                        - key: "accepted"
                          path: password
            - {name: backups, persistentVolumeClaim: {claimName: "cache-backup"}}
          containers:
            - name: backup
              image: "gosentinel:0.7.0"
              imagePullPolicy: IfNotPresent
              args: [backup, "mymaster", /backups, "--keep=7"]
              resources: {"limits":{"memory":"256Mi"},"requests":{"cpu":"50m","memory":"64Mi"}}
              env:
                - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
                - {name: GOSENTINEL_PROFILE, value: /etc/gosentinel/profile}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
              volumeMounts:
                - {name: config, mountPath: /etc/gosentinel, readOnly: true}
                - {name: backups, mountPath: /backups}
---
# Source: gosentinel/templates/test.yaml
apiVersion: v1
kind: Pod
metadata:
  name: "cache-test"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: cache
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  enableServiceLinks: false
  dnsConfig:
    options: [{name: ndots, value: "2"}]
  securityContext: {"fsGroup":65532,"fsGroupChangePolicy":"OnRootMismatch","runAsGroup":65532,"runAsNonRoot":true,"runAsUser":65532,"seccompProfile":{"type":"RuntimeDefault"}}
  imagePullSecrets: []
  nodeSelector: {}
  tolerations: []
  volumes:
    - name: config
      projected:
        defaultMode: 288 # 0440
        sources:
          - configMap: {name: "cache", items: [{key: profile, path: profile}]}
          - secret:
              name: "cache"
              items:
                - key: "accepted"
                  path: password
  containers:
    - name: test
      image: "gosentinel:0.7.0"
      imagePullPolicy: IfNotPresent
      args:
        - check-write
        - --uri=redis://cache.shop.svc.cluster.local:6379
        - --pass-file=/etc/gosentinel/password
      resources: {"limits":{"memory":"256Mi"},"requests":{"cpu":"50m","memory":"64Mi"}}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
      volumeMounts:
        - {name: config, mountPath: /etc/gosentinel, readOnly: true}

