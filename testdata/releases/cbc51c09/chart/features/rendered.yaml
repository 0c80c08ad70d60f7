---
# Source: gosentinel/templates/policies.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: "orders"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: orders
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: gosentinel
      app.kubernetes.io/instance: "orders"
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: gosentinel
              app.kubernetes.io/instance: "orders"
    - from: [{"podSelector":{}}]
      ports: [{port: 6379}, {port: 6380}, {port: 26379}, {port: 8080}]

---
# Source: gosentinel/templates/policies.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "orders-server"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: orders
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: gosentinel
      app.kubernetes.io/instance: "orders"
      app.kubernetes.io/component: server
---
# Source: gosentinel/templates/policies.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "orders-sentinel"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: orders
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: gosentinel
      app.kubernetes.io/instance: "orders"
      app.kubernetes.io/component: sentinel
---
# Source: gosentinel/templates/policies.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "orders-proxy"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: orders
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: gosentinel
      app.kubernetes.io/instance: "orders"
      app.kubernetes.io/component: proxy
---
# Source: gosentinel/templates/monitoring.yaml
apiVersion: v1
kind: Secret
metadata:
  name: "orders-metrics"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: orders
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
data:
  username: ZGVmYXVsdA==
---
# Source: gosentinel/templates/configmap.yaml
# Pods read only the profile. The rest is for the next upgrade's checks, and for pods of 0.3.0.
apiVersion: v1
kind: ConfigMap
metadata:
  name: "orders"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: orders
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
  annotations:
    gosentinel/server-revision: "71625dfe8235a8d48b04eb9d3bc326175d4a01e7810877dd6cddd07c4810f7c7"
    gosentinel/sentinel-revision: "d61d947ae2f38add41c9e698788571c39a1899dfa0fea77531387db55e78d773"
data:
  server.conf: |
    port 0
    tls-port 6379
    tls-replication yes
    tls-cert-file /etc/gosentinel/tls.crt
    tls-key-file /etc/gosentinel/tls.key
    tls-ca-cert-file /etc/gosentinel/ca.crt
    tls-auth-clients no
    dir /data
    unixsocket /opt/gosentinel/server.sock
    appendonly yes
    save ""
    maxmemory 536870912
    repl-diskless-sync-delay 1
    masteruser orders.shop
    user orders.shop on ~* &* +@all
    appendfsync always
  sentinel.conf: |
    port 0
    tls-port 26379
    tls-replication yes
    tls-cert-file /etc/gosentinel/tls.crt
    tls-key-file /etc/gosentinel/tls.key
    tls-ca-cert-file /etc/gosentinel/ca.crt
    tls-auth-clients no
    dir /data
    sentinel state-config-file /data/state.conf
    sentinel resolve-hostnames yes
    sentinel announce-hostnames yes
    client-query-buffer-limit 1mb
    #gosentinel http :8080
    #gosentinel http-tls no
    
    sentinel monitor main orders-server-0.shop.svc.cluster.local 6379 2
    sentinel down-after-milliseconds main 5000
    sentinel failover-timeout main 60000
    sentinel parallel-syncs main 5
    #gosentinel refused-after main 200ms
    #gosentinel sync-replicas main 2
    #gosentinel unreachable-after main 1s
    #gosentinel servers main orders-server-0.shop.svc.cluster.local,orders-server-1.shop.svc.cluster.local,orders-server-2.shop.svc.cluster.local,orders-server-3.shop.svc.cluster.local,orders-server-4.shop.svc.cluster.local
    #gosentinel sentinels main orders-sentinel-0.shop.svc.cluster.local,orders-sentinel-1.shop.svc.cluster.local,orders-sentinel-2.shop.svc.cluster.local
    
    user orders.shop on &* +@all
    sentinel sentinel-user orders.shop
    sentinel auth-user main orders.shop
    #gosentinel requirepass-file /etc/gosentinel/password
    #gosentinel user-pass-file orders.shop /etc/gosentinel/password
    #gosentinel sentinel-pass-file /etc/gosentinel/password
    #gosentinel auth-pass-file main /etc/gosentinel/password
  proxy.conf: |
    tls-listen :6379
    tls-read-only-listen :6380
    http :8080
    refuse-when-isolated yes
    master main
    sentinel orders-sentinel-0.shop.svc.cluster.local,orders-sentinel-1.shop.svc.cluster.local,orders-sentinel-2.shop.svc.cluster.local
    sentinel-user orders.shop
    sentinel-pass-file /etc/gosentinel/password
    master-user orders.shop
    master-pass-file /etc/gosentinel/password
    tls-master yes
    tls-sentinel yes
    tls-cert-file /etc/gosentinel/tls.crt
    tls-key-file /etc/gosentinel/tls.key
    tls-ca-cert-file /etc/gosentinel/ca.crt
    tls-auth-clients no
  profile: |
    version 1
    sentinel orders-sentinel-0.shop.svc.cluster.local,orders-sentinel-1.shop.svc.cluster.local,orders-sentinel-2.shop.svc.cluster.local
    user orders.shop
    pass-file password
    instance-pass-file password
    probe 127.0.0.1:8080
    tls yes
    cacert ca.crt

---
# Source: gosentinel/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "orders"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: orders
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  selector:
    app.kubernetes.io/name: gosentinel
    app.kubernetes.io/instance: "orders"
    app.kubernetes.io/component: proxy
  ports: [{name: tcp-redis, port: 6379, targetPort: redis}]
---
# Source: gosentinel/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "orders-read-only"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: orders
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  selector:
    app.kubernetes.io/name: gosentinel
    app.kubernetes.io/instance: "orders"
    app.kubernetes.io/component: proxy
  ports: [{name: tcp-read-only, port: 6379, targetPort: read-only}]
---
# Source: gosentinel/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "orders-sentinel"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: orders
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  selector:
    app.kubernetes.io/name: gosentinel
    app.kubernetes.io/instance: "orders"
    app.kubernetes.io/component: sentinel
  ports: [{name: tcp-sentinel, port: 26379, targetPort: sentinel}]
---
# Source: gosentinel/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "orders-sentinel-0"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: orders
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: orders-sentinel-0
  ports: [{name: tcp-sentinel, port: 26379}]
---
# Source: gosentinel/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "orders-sentinel-1"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: orders
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: orders-sentinel-1
  ports: [{name: tcp-sentinel, port: 26379}]
---
# Source: gosentinel/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "orders-sentinel-2"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: orders
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: orders-sentinel-2
  ports: [{name: tcp-sentinel, port: 26379}]
---
# Source: gosentinel/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "orders-server-0"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: orders
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: orders-server-0
  ports: [{name: tcp-server, port: 6379}]
---
# Source: gosentinel/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "orders-server-1"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: orders
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: orders-server-1
  ports: [{name: tcp-server, port: 6379}]
---
# Source: gosentinel/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "orders-server-2"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: orders
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: orders-server-2
  ports: [{name: tcp-server, port: 6379}]
---
# Source: gosentinel/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "orders-server-3"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: orders
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: orders-server-3
  ports: [{name: tcp-server, port: 6379}]
---
# Source: gosentinel/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "orders-server-4"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: orders
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: orders-server-4
  ports: [{name: tcp-server, port: 6379}]
---
# Source: gosentinel/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "orders-headless"
  namespace: "shop"
  labels:
    app.kubernetes.io/component: metrics
    app.kubernetes.io/instance: orders
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: gosentinel
    app.kubernetes.io/instance: "orders"
  ports:
    - {name: http, port: 8080, targetPort: http}

---
# Source: gosentinel/templates/proxy.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: "orders-proxy"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: orders
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  replicas: 2
  selector:
    matchLabels: {"app.kubernetes.io/component":"proxy","app.kubernetes.io/instance":"orders","app.kubernetes.io/name":"gosentinel"}
  template:
    metadata:
      labels: {"app.kubernetes.io/component":"proxy","app.kubernetes.io/instance":"orders","app.kubernetes.io/name":"gosentinel"}
      annotations: {"gosentinel/config":"tls-listen :6379\ntls-read-only-listen :6380\nhttp :8080\nrefuse-when-isolated yes\nmaster main\nsentinel orders-sentinel-0.shop.svc.cluster.local,orders-sentinel-1.shop.svc.cluster.local,orders-sentinel-2.shop.svc.cluster.local\nsentinel-user orders.shop\nsentinel-pass-file /etc/gosentinel/password\nmaster-user orders.shop\nmaster-pass-file /etc/gosentinel/password\ntls-master yes\ntls-sentinel yes\ntls-cert-file /etc/gosentinel/tls.crt\ntls-key-file /etc/gosentinel/tls.key\ntls-ca-cert-file /etc/gosentinel/ca.crt\ntls-auth-clients no\n"}
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {"app.kubernetes.io/component":"proxy","app.kubernetes.io/instance":"orders","app.kubernetes.io/name":"gosentinel"}}}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {"app.kubernetes.io/component":"proxy","app.kubernetes.io/instance":"orders","app.kubernetes.io/name":"gosentinel"}}
        # During a rollout, anti-affinity also avoids the old pods, which can put all new ones on one node.
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector: {matchLabels: {"app.kubernetes.io/component":"proxy","app.kubernetes.io/instance":"orders","app.kubernetes.io/name":"gosentinel"}}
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
              - configMap: {name: "orders", items: [{key: profile, path: profile}]}
              - secret:
                  name: "mine"
                  items:
                    - key: "key"
                      path: password
              - secret:
                  name: "orders-tls"
                  items: [{key: tls.crt, path: tls.crt}, {key: tls.key, path: tls.key}, {key: ca.crt, path: ca.crt}]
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
  name: "orders-sentinel"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: orders
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  serviceName: orders-headless
  podManagementPolicy: Parallel
  replicas: 3
  selector:
    matchLabels: {"app.kubernetes.io/component":"sentinel","app.kubernetes.io/instance":"orders","app.kubernetes.io/name":"gosentinel"}
  template:
    metadata:
      labels: {"app.kubernetes.io/component":"sentinel","app.kubernetes.io/instance":"orders","app.kubernetes.io/name":"gosentinel"}
      annotations: {"gosentinel/config":"port 0\ntls-port 26379\ntls-replication yes\ntls-cert-file /etc/gosentinel/tls.crt\ntls-key-file /etc/gosentinel/tls.key\ntls-ca-cert-file /etc/gosentinel/ca.crt\ntls-auth-clients no\ndir /data\nsentinel state-config-file /data/state.conf\nsentinel resolve-hostnames yes\nsentinel announce-hostnames yes\nclient-query-buffer-limit 1mb\n#gosentinel http :8080\n#gosentinel http-tls no\n\nsentinel monitor main orders-server-0.shop.svc.cluster.local 6379 2\nsentinel down-after-milliseconds main 5000\nsentinel failover-timeout main 60000\nsentinel parallel-syncs main 5\n#gosentinel refused-after main 200ms\n#gosentinel sync-replicas main 2\n#gosentinel unreachable-after main 1s\n#gosentinel servers main orders-server-0.shop.svc.cluster.local,orders-server-1.shop.svc.cluster.local,orders-server-2.shop.svc.cluster.local,orders-server-3.shop.svc.cluster.local,orders-server-4.shop.svc.cluster.local\n#gosentinel sentinels main orders-sentinel-0.shop.svc.cluster.local,orders-sentinel-1.shop.svc.cluster.local,orders-sentinel-2.shop.svc.cluster.local\n\nuser orders.shop on \u0026* +@all\nsentinel sentinel-user orders.shop\nsentinel auth-user main orders.shop\n#gosentinel requirepass-file /etc/gosentinel/password\n#gosentinel user-pass-file orders.shop /etc/gosentinel/password\n#gosentinel sentinel-pass-file /etc/gosentinel/password\n#gosentinel auth-pass-file main /etc/gosentinel/password\n"}
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {"app.kubernetes.io/component":"sentinel","app.kubernetes.io/instance":"orders","app.kubernetes.io/name":"gosentinel"}}}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {"app.kubernetes.io/component":"sentinel","app.kubernetes.io/instance":"orders","app.kubernetes.io/name":"gosentinel"}}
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
              - configMap: {name: "orders", items: [{key: profile, path: profile}]}
              - secret:
                  name: "mine"
                  items:
                    - key: "key"
                      path: password
              - secret:
                  name: "orders-tls"
                  items: [{key: tls.crt, path: tls.crt}, {key: tls.key, path: tls.key}, {key: ca.crt, path: ca.crt}]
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
        storageClassName: "fast"

---
# Source: gosentinel/templates/server.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "orders-server"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: orders
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  serviceName: orders-headless
  # No server is ready until the others are up. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  replicas: 5
  selector:
    matchLabels: {"app.kubernetes.io/component":"server","app.kubernetes.io/instance":"orders","app.kubernetes.io/name":"gosentinel"}
  template:
    metadata:
      labels: {"app.kubernetes.io/component":"server","app.kubernetes.io/instance":"orders","app.kubernetes.io/name":"gosentinel"}
      annotations: {"gosentinel/config":"port 0\ntls-port 6379\ntls-replication yes\ntls-cert-file /etc/gosentinel/tls.crt\ntls-key-file /etc/gosentinel/tls.key\ntls-ca-cert-file /etc/gosentinel/ca.crt\ntls-auth-clients no\ndir /data\nunixsocket /opt/gosentinel/server.sock\nappendonly yes\nsave \"\"\nmaxmemory 536870912\nrepl-diskless-sync-delay 1\nmasteruser orders.shop\nuser orders.shop on ~* \u0026* +@all\nappendfsync always\n"}
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {"app.kubernetes.io/component":"server","app.kubernetes.io/instance":"orders","app.kubernetes.io/name":"gosentinel"}}}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {"app.kubernetes.io/component":"server","app.kubernetes.io/instance":"orders","app.kubernetes.io/name":"gosentinel"}}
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
              - configMap: {name: "orders", items: [{key: profile, path: profile}]}
              - secret:
                  name: "mine"
                  items:
                    - key: "key"
                      path: password
              - secret:
                  name: "orders-tls"
                  items: [{key: tls.crt, path: tls.crt}, {key: tls.key, path: tls.key}, {key: ca.crt, path: ca.crt}]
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
          image: "valkey:9.1"
          imagePullPolicy: IfNotPresent
          command:
            - /opt/gosentinel/gosentinel
            - server
            - --master=main
            - --http=:8080
            - --stop-timeout=10m
            - --requirepass-file=/etc/gosentinel/password
            - --masterauth-file=/etc/gosentinel/password
            - --user-pass-file=orders.shop=/etc/gosentinel/password
            - --
            - valkey-server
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
        resources: {requests: {storage: 20Gi}}
        storageClassName: "fast"

---
# Source: gosentinel/templates/certificate.yaml
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: "orders"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: orders
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  secretName: orders-tls
  issuerRef: {"name":"ca"}
  commonName: "orders"
  usages: [digital signature, key encipherment, server auth, client auth]
  dnsNames:
    - "orders"
    - orders.shop
    - orders.shop.svc
    - orders.shop.svc.cluster.local
    - "orders-read-only"
    - orders-read-only.shop
    - orders-read-only.shop.svc
    - orders-read-only.shop.svc.cluster.local
    - "orders-sentinel"
    - orders-sentinel.shop
    - orders-sentinel.shop.svc
    - orders-sentinel.shop.svc.cluster.local
    - orders-server-0.shop.svc.cluster.local
    - orders-server-1.shop.svc.cluster.local
    - orders-server-2.shop.svc.cluster.local
    - orders-server-3.shop.svc.cluster.local
    - orders-server-4.shop.svc.cluster.local
    - orders-sentinel-0.shop.svc.cluster.local
    - orders-sentinel-1.shop.svc.cluster.local
    - orders-sentinel-2.shop.svc.cluster.local

---
# Source: gosentinel/templates/monitoring.yaml
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: "orders"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: orders
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  groups:
  - name: gosentinel masters
    rules:
    - alert: MasterDown
      annotations:
        command: gosentinel explain {{ with $labels.master_name }}{{ if match "^-" .
          }}-- {{ end }}{{ if match `^[\w./:@-]+$` . }}{{ . }}{{ else }}'{{ . | reReplaceAll
          `'` `'\''` | reReplaceAll `\\x([89a-f][0-9a-f]|5c)` `'$$'$0''` }}'{{ end }}{{
          end }}
        description: A quorum of Sentinels has reported the master down for 30 seconds.
          Find out what blocks the failover, then fix that or restart the master.
        runbook: docs/guides/troubleshooting.md#masterdown
        summary: Master {{ $labels.master_name }} is down and has not been failed over
      expr: max by (job, master_name) (gosentinel_master_odown{job="shop/orders-sentinel"})
        == 1
      for: 30s
      labels:
        severity: critical
    - alert: SyncBlocked
      annotations:
        command: gosentinel explain {{ with $labels.master_name }}{{ if match "^-" .
          }}-- {{ end }}{{ if match `^[\w./:@-]+$` . }}{{ . }}{{ else }}'{{ . | reReplaceAll
          `'` `'\''` | reReplaceAll `\\x([89a-f][0-9a-f]|5c)` `'$$'$0''` }}'{{ end }}{{
          end }}
        description: No Sentinel has reported the mode as active for 30 seconds. Find
          out what the group is waiting for, and bring back the missing members or Sentinels.
        runbook: docs/guides/troubleshooting.md#syncblocked
        summary: Master {{ $labels.master_name }} accepts no writes in synchronous mode
      expr: max by (job, master_name) (gosentinel_master_sync_state{job="shop/orders-sentinel",state="active"})
        == 0 unless on (job, master_name) ALERTS{alertstate="firing", alertname=~"MasterDown"}
      for: 30s
      labels:
        severity: critical
    - alert: OutOfMemory
      annotations:
        command: gosentinel explain {{ with $labels.master_name }}{{ if match "^-" .
          }}-- {{ end }}{{ if match `^[\w./:@-]+$` . }}{{ . }}{{ else }}'{{ . | reReplaceAll
          `'` `'\''` | reReplaceAll `\\x([89a-f][0-9a-f]|5c)` `'$$'$0''` }}'{{ end }}{{
          end }}
        description: Delete keys, or raise maxmemory on every server.
        runbook: docs/guides/troubleshooting.md#outofmemory
        summary: Master {{ $labels.master_name }} has reached maxmemory and rejects
          writes
      expr: max by (job, master_name) (gosentinel_master_out_of_memory{job="shop/orders-sentinel"})
        == 1
      for: 30s
      labels:
        severity: critical
    - alert: NoQuorum
      annotations:
        command: gosentinel explain {{ with $labels.master_name }}{{ if match "^-" .
          }}-- {{ end }}{{ if match `^[\w./:@-]+$` . }}{{ . }}{{ else }}'{{ . | reReplaceAll
          `'` `'\''` | reReplaceAll `\\x([89a-f][0-9a-f]|5c)` `'$$'$0''` }}'{{ end }}{{
          end }}
        description: Proxies cannot write without a majority. Start or reconnect the
          missing Sentinels.
        runbook: docs/guides/troubleshooting.md#noquorum
        summary: Too few usable Sentinels to fail over master {{ $labels.master_name
          }}
      expr: max by (job, master_name) (gosentinel_master_sentinels_usable{job="shop/orders-sentinel"}
        - gosentinel_master_sentinels_needed{job="shop/orders-sentinel"}) < 0 unless
        on (job, master_name) ALERTS{alertstate="firing", alertname=~"MasterDown|SyncBlocked"}
      for: 1m
      labels:
        severity: critical
    - alert: WritesStopped
      annotations:
        command: gosentinel explain {{ with $labels.master_name }}{{ if match "^-" .
          }}-- {{ end }}{{ if match `^[\w./:@-]+$` . }}{{ . }}{{ else }}'{{ . | reReplaceAll
          `'` `'\''` | reReplaceAll `\\x([89a-f][0-9a-f]|5c)` `'$$'$0''` }}'{{ end }}{{
          end }}
        description: Every Sentinel has reported this for a minute. The command shows
          the cause and the next step.
        runbook: docs/guides/troubleshooting.md#writesstopped
        summary: Master {{ $labels.master_name }} accepts no writes
      expr: min by (job, master_name) (gosentinel_master_writes_stopped{job="shop/orders-sentinel"})
        == 1 unless on (job, master_name) gosentinel_problem{job="shop/orders-sentinel",code="cluster-down"}
        unless on (job, master_name) ALERTS{alertstate="firing", alertname=~"MasterDown|SyncBlocked|OutOfMemory|NoQuorum"}
      for: 1m
      labels:
        severity: critical
    - alert: NoPromotableReplica
      annotations:
        command: gosentinel explain {{ with $labels.master_name }}{{ if match "^-" .
          }}-- {{ end }}{{ if match `^[\w./:@-]+$` . }}{{ . }}{{ else }}'{{ . | reReplaceAll
          `'` `'\''` | reReplaceAll `\\x([89a-f][0-9a-f]|5c)` `'$$'$0''` }}'{{ end }}{{
          end }}
        description: Check why each replica is rejected, for example because it is disconnected,
          lags too much or has priority 0.
        runbook: docs/guides/troubleshooting.md#nopromotablereplica
        summary: Master {{ $labels.master_name }} has no replica that can be promoted
      expr: max by (job, master_name) (gosentinel_master_replicas_promotable{job="shop/orders-sentinel"})
        == 0 unless max by (job, master_name) (redis_sentinel_master_slaves{job="shop/orders-sentinel"}
        + redis_sentinel_master_sentinels{job="shop/orders-sentinel"}) == 1 unless on
        (job, master_name) ALERTS{alertstate="firing", alertname=~"MasterDown|SyncBlocked|NoQuorum|WritesStopped"}
      for: 5m
      labels:
        severity: critical
    - alert: SyncAtRisk
      annotations:
        command: gosentinel explain {{ with $labels.master_name }}{{ if match "^-" .
          }}-- {{ end }}{{ if match `^[\w./:@-]+$` . }}{{ . }}{{ else }}'{{ . | reReplaceAll
          `'` `'\''` | reReplaceAll `\\x([89a-f][0-9a-f]|5c)` `'$$'$0''` }}'{{ end }}{{
          end }}
        description: Too few members have their data, or a member is misconfigured.
          Repair or replace the member that the command names before the master fails.
        runbook: docs/guides/troubleshooting.md#syncatrisk
        summary: A failure of master {{ $labels.master_name }} would stop the group
          or could lose writes in synchronous mode
      expr: (min by (job, master_name) (gosentinel_master_sync_at_risk{job="shop/orders-sentinel"}
        and ignoring (state) gosentinel_master_sync_state{job="shop/orders-sentinel",state="active"}
        == 1) == 1 unless on (job, master_name) gosentinel_problem{job="shop/orders-sentinel",code="sync-no-spare"}
        or max by (job, master_name, address) (gosentinel_problem{job="shop/orders-sentinel",code="sync-no-spare"}))
        unless on (job, master_name) ALERTS{alertstate="firing", alertname=~"MasterDown|SyncBlocked|NoQuorum|WritesStopped|NoPromotableReplica"}
      for: 5m
      labels:
        severity: warning
    - alert: NotReady
      annotations:
        command: gosentinel explain {{ with $labels.master_name }}{{ if match "^-" .
          }}-- {{ end }}{{ if match `^[\w./:@-]+$` . }}{{ . }}{{ else }}'{{ . | reReplaceAll
          `'` `'\''` | reReplaceAll `\\x([89a-f][0-9a-f]|5c)` `'$$'$0''` }}'{{ end }}{{
          end }}
        description: A failover would not succeed now. Fix the reported cause before
          the master fails.
        runbook: docs/guides/troubleshooting.md#notready
        summary: Master {{ $labels.master_name }} is not ready to fail over
      expr: max by (job, master_name) (gosentinel_master_failover_ready{job="shop/orders-sentinel"})
        == 0 unless max by (job, master_name) (redis_sentinel_master_slaves{job="shop/orders-sentinel"}
        + redis_sentinel_master_sentinels{job="shop/orders-sentinel"}) == 1 unless on
        (job, master_name) ALERTS{alertstate="firing", alertname=~"MasterDown|SyncBlocked|NoQuorum|WritesStopped|NoPromotableReplica|SyncAtRisk"}
      for: 5m
      labels:
        severity: warning
    - alert: Degraded
      annotations:
        command: gosentinel status
        description: A Sentinel has reported this finding for five minutes. The command
          shows its cause and its fix.
        runbook: docs/guides/troubleshooting.md#degraded
        summary: '{{ or $labels.master_name "A Sentinel" }} has the problem {{ $labels.code
          }}{{ with $labels.address }} on {{ . }}{{ end }}'
      expr: max by (job, master_name, code, address) ( (gosentinel_diagnosis{job="shop/orders-sentinel"}
        or (gosentinel_problem{job="shop/orders-sentinel"} unless on (job, instance)
        gosentinel_master_spare_hosts{job="shop/orders-sentinel"})) unless on (job,
        instance, master_name) (gosentinel_master_sentinels_usable{job="shop/orders-sentinel"}
        < gosentinel_master_sentinels_needed{job="shop/orders-sentinel"}) unless ((gosentinel_diagnosis{job="shop/orders-sentinel",code="peer-down"}
        or gosentinel_problem{job="shop/orders-sentinel",code="peer-down"}) and on (job)
        up == 0 and on (job, master_name) count by (job, master_name) (redis_sentinel_master_sentinels{job="shop/orders-sentinel"})
        < max by (job, master_name) (redis_sentinel_master_sentinels{job="shop/orders-sentinel"}))
        unless on (code) gosentinel_problem{job="shop/orders-sentinel",code=~"no-majority|quorum-too-large|no-candidate|held|stale-replica|stale-peer|not-saved|tls-expiry"}
        unless on (code) gosentinel_problem{job="shop/orders-sentinel",code=~"out-of-memory|memory-nearly-full|persistence|config-outdated"}
        unless gosentinel_diagnosis{job="shop/orders-sentinel",code=~"disk-full|rewrite-needed"}
        unless (gosentinel_diagnosis{job="shop/orders-sentinel",code="master-down"}
        and on (job, master_name) ALERTS{alertstate="firing", alertname="MasterDown"})
        unless on (code) gosentinel_problem{job="shop/orders-sentinel",code=~"sync-(loop|blocked|activating|at-risk|no-spare)|cluster-down|cluster-stuck|host-loss|no-replica"})
      for: 5m
      labels:
        severity: warning
    - alert: ConfigOutdated
      annotations:
        command: gosentinel doctor
        description: A host has missed a change, and a failover to it would bring back
          old users and settings. Run gosentinel apply without --skip.
        runbook: docs/guides/troubleshooting.md#configoutdated
        summary: A server of {{ $labels.master_name }} has an outdated configuration
      expr: max by (job, master_name) (gosentinel_problem{job="shop/orders-sentinel",code="config-outdated"})
      for: 30m
      labels:
        severity: warning
    - alert: MemoryNearlyFull
      annotations:
        command: gosentinel explain {{ with $labels.master_name }}{{ if match "^-" .
          }}-- {{ end }}{{ if match `^[\w./:@-]+$` . }}{{ . }}{{ else }}'{{ . | reReplaceAll
          `'` `'\''` | reReplaceAll `\\x([89a-f][0-9a-f]|5c)` `'$$'$0''` }}'{{ end }}{{
          end }}
        description: It cannot evict keys, so writes fail at the limit. Delete keys,
          or raise maxmemory on every server.
        runbook: docs/guides/troubleshooting.md#memorynearlyfull
        summary: Master {{ $labels.master_name }} uses over 90% of maxmemory
      expr: max by (job, master_name) (gosentinel_master_memory_nearly_full{job="shop/orders-sentinel"})
        == 1 unless on (job, master_name) ALERTS{alertstate="firing", alertname=~"OutOfMemory"}
      for: 5m
      labels:
        severity: warning
    - alert: PersistenceFailing
      annotations:
        command: gosentinel explain {{ with $labels.master_name }}{{ if match "^-" .
          }}-- {{ end }}{{ if match `^[\w./:@-]+$` . }}{{ . }}{{ else }}'{{ . | reReplaceAll
          `'` `'\''` | reReplaceAll `\\x([89a-f][0-9a-f]|5c)` `'$$'$0''` }}'{{ end }}{{
          end }}
        description: Check the disk space and the log of that server.
        runbook: docs/guides/troubleshooting.md#persistencefailing
        summary: A server of {{ $labels.master_name }} cannot write its data files{{
          with $labels.host }} on host {{ . }}{{ end }}
      expr: max by (job, master_name, code, host) (gosentinel_diagnosis{job="shop/orders-sentinel",code=~"disk-full|rewrite-needed|persistence"})
        or on (job, master_name) (max by (job, master_name) (gosentinel_master_persistence_error{job="shop/orders-sentinel"}
        unless on (job, instance) gosentinel_master_spare_hosts{job="shop/orders-sentinel"})
        == 1)
      for: 1m
      labels:
        severity: critical
    - alert: FullSyncLoop
      annotations:
        command: gosentinel explain {{ with $labels.master_name }}{{ if match "^-" .
          }}-- {{ end }}{{ if match `^[\w./:@-]+$` . }}{{ . }}{{ else }}'{{ . | reReplaceAll
          `'` `'\''` | reReplaceAll `\\x([89a-f][0-9a-f]|5c)` `'$$'$0''` }}'{{ end }}{{
          end }}
        description: Raise client-output-buffer-limit for replicas, or free the disk
          of that replica.
        runbook: docs/guides/troubleshooting.md#fullsyncloop
        summary: A replica of {{ $labels.master_name }} keeps taking full syncs
      expr: max by (job, master_name) (gosentinel_master_full_sync_loop{job="shop/orders-sentinel"})
        == 1 unless on (job, master_name) gosentinel_diagnosis{job="shop/orders-sentinel",code="disk-full"}
      for: 1m
      labels:
        severity: warning
    - alert: SentinelsDisagree
      annotations:
        command: gosentinel explain {{ with $labels.master_name }}{{ if match "^-" .
          }}-- {{ end }}{{ if match `^[\w./:@-]+$` . }}{{ . }}{{ else }}'{{ . | reReplaceAll
          `'` `'\''` | reReplaceAll `\\x([89a-f][0-9a-f]|5c)` `'$$'$0''` }}'{{ end }}{{
          end }}
        description: Clients may be writing to two masters (split-brain). Check the
          Sentinel that differs for a network partition or an authentication error.
        runbook: docs/guides/troubleshooting.md#sentinelsdisagree
        summary: Sentinels report different addresses for master {{ $labels.master_name
          }}
      expr: count by (job, master_name) (count by (job, master_name, master_address)
        (redis_sentinel_master_status{job="shop/orders-sentinel"})) > 1
      for: 1m
      labels:
        severity: critical
    - alert: SentinelMissing
      annotations:
        command: gosentinel explain {{ with $labels.master_name }}{{ if match "^-" .
          }}-- {{ end }}{{ if match `^[\w./:@-]+$` . }}{{ . }}{{ else }}'{{ . | reReplaceAll
          `'` `'\''` | reReplaceAll `\\x([89a-f][0-9a-f]|5c)` `'$$'$0''` }}'{{ end }}{{
          end }}
        description: A Sentinel is missing from the scrape configuration, or was decommissioned
          but still counts toward the majority.
        runbook: docs/guides/troubleshooting.md#sentinelmissing
        summary: Master {{ $labels.master_name }} has more known Sentinels than Prometheus
          scrapes
      expr: count by (job, master_name) (redis_sentinel_master_sentinels{job="shop/orders-sentinel"})
        < max by (job, master_name) (redis_sentinel_master_sentinels{job="shop/orders-sentinel"})
        unless on (job) up == 0 unless on (job, master_name) gosentinel_problem{job="shop/orders-sentinel",code="peer-down"}
      for: 10m
      labels:
        severity: warning
    - alert: FailoverFailed
      annotations:
        command: gosentinel explain {{ with $labels.master_name }}{{ if match "^-" .
          }}-- {{ end }}{{ if match `^[\w./:@-]+$` . }}{{ . }}{{ else }}'{{ . | reReplaceAll
          `'` `'\''` | reReplaceAll `\\x([89a-f][0-9a-f]|5c)` `'$$'$0''` }}'{{ end }}{{
          end }}
        description: Sentinels retry automatically while the master is down. Check the
          failover history for the cause.
        runbook: docs/guides/troubleshooting.md#failoverfailed
        summary: A failover of master {{ $labels.master_name }} failed
      expr: sum by (job, master_name) (gosentinel_master_failovers_total{job="shop/orders-sentinel",result="failed"}
        and on (job, instance) redis_uptime_in_seconds{job="shop/orders-sentinel"} <
        900 or increase(gosentinel_master_failovers_total{job="shop/orders-sentinel",result="failed"}[15m]))
        > 0
      for: 0m
      labels:
        severity: warning
    - alert: Flapping
      annotations:
        command: gosentinel explain {{ with $labels.master_name }}{{ if match "^-" .
          }}-- {{ end }}{{ if match `^[\w./:@-]+$` . }}{{ . }}{{ else }}'{{ . | reReplaceAll
          `'` `'\''` | reReplaceAll `\\x([89a-f][0-9a-f]|5c)` `'$$'$0''` }}'{{ end }}{{
          end }}
        description: If forks, snapshots or slow commands stall the master, set down-after-milliseconds
          well above the longest stall.
        runbook: docs/guides/troubleshooting.md#flapping
        summary: Master {{ $labels.master_name }} failed over {{ $value }} times in
          an hour
      expr: max by (job, master_name) (floor(increase(gosentinel_master_unplanned_failovers_total{job="shop/orders-sentinel"}[1h])
        or on (job, master_name) increase(gosentinel_master_failovers_total{job="shop/orders-sentinel",result="switched"}[1h])))
        > 3
      for: 0m
      labels:
        severity: warning
    - alert: FailoverSlow
      annotations:
        command: gosentinel explain {{ with $labels.master_name }}{{ if match "^-" .
          }}-- {{ end }}{{ if match `^[\w./:@-]+$` . }}{{ . }}{{ else }}'{{ . | reReplaceAll
          `'` `'\''` | reReplaceAll `\\x([89a-f][0-9a-f]|5c)` `'$$'$0''` }}'{{ end }}{{
          end }}
        description: Check which phase was slow. Common causes are a slow disk on a
          voting Sentinel and a slow replica.
        runbook: docs/guides/troubleshooting.md#failoverslow
        summary: The last failover of master {{ $labels.master_name }} took {{ $value
          | humanizeDuration }} from SDOWN to writable
      expr: max by (job, master_name) (gosentinel_master_last_failover_duration_seconds{job="shop/orders-sentinel"}
        and time() - gosentinel_master_last_switch_timestamp_seconds{job="shop/orders-sentinel"}
        < 3600 unless gosentinel_master_last_failover_led{job="shop/orders-sentinel"}
        == 0) > 1
      for: 0m
      labels:
        severity: info
    - alert: FailedOver
      annotations:
        command: gosentinel explain {{ with $labels.master_name }}{{ if match "^-" .
          }}-- {{ end }}{{ if match `^[\w./:@-]+$` . }}{{ . }}{{ else }}'{{ . | reReplaceAll
          `'` `'\''` | reReplaceAll `\\x([89a-f][0-9a-f]|5c)` `'$$'$0''` }}'{{ end }}{{
          end }}
        description: If this was not planned, check the failover history and the previous
          master.
        runbook: docs/guides/troubleshooting.md#failedover
        summary: Master {{ $labels.master_name }} has moved to another server
      expr: time() - max by (job, master_name) (gosentinel_master_last_switch_timestamp_seconds{job="shop/orders-sentinel"})
        < 900 unless on (job, master_name) ALERTS{alertstate="firing", severity!="info"}
      for: 0m
      labels:
        severity: info
  - name: gosentinel clusters
    rules:
    - alert: ClusterDown
      annotations:
        command: gosentinel status
        description: Restore the missing masters or slots, and check that the nodes
          reach each other on the cluster bus.
        runbook: docs/guides/troubleshooting.md#clusterdown
        summary: Redis Cluster {{ $labels.cluster_name }} rejects queries with CLUSTERDOWN
      expr: max by (job, cluster_name) (label_replace(gosentinel_problem{job="shop/orders-sentinel",code="cluster-down"},
        "cluster_name", "$1", "master_name", "([^/]*)/.*"))
      for: 1m
      labels:
        severity: critical
    - alert: ClusterMajorityLost
      annotations:
        command: gosentinel explain {{ with $labels.cluster_name }}{{ if match "^-"
          . }}-- {{ end }}{{ if match `^[\w./:@-]+$` . }}{{ . }}{{ else }}'{{ . | reReplaceAll
          `'` `'\''` | reReplaceAll `\\x([89a-f][0-9a-f]|5c)` `'$$'$0''` }}'{{ end }}{{
          end }}
        description: The cluster rejects queries and cannot hold an election. Check
          whether the Sentinels can promote replicas or what they are waiting for.
        runbook: docs/guides/troubleshooting.md#clustermajoritylost
        summary: Redis Cluster {{ $labels.cluster_name }} has lost the majority of its
          masters
      expr: max by (job, cluster_name) (gosentinel_cluster_masters_up{job="shop/orders-sentinel"}
        - gosentinel_cluster_masters_needed{job="shop/orders-sentinel"}) < 0
      for: 30s
      labels:
        severity: critical
    - alert: ClusterSlotsLost
      annotations:
        command: gosentinel explain {{ with $labels.cluster_name }}{{ if match "^-"
          . }}-- {{ end }}{{ if match `^[\w./:@-]+$` . }}{{ . }}{{ else }}'{{ . | reReplaceAll
          `'` `'\''` | reReplaceAll `\\x([89a-f][0-9a-f]|5c)` `'$$'$0''` }}'{{ end }}{{
          end }}
        description: The cluster rejects all queries unless cluster-require-full-coverage
          is no. Start a node of the missing shard, or follow the advice of gosentinel
          status.
        runbook: docs/guides/troubleshooting.md#clusterslotslost
        summary: Redis Cluster {{ $labels.cluster_name }} has unassigned slots
      expr: max by (job, cluster_name) (gosentinel_cluster_slots_covered{job="shop/orders-sentinel"})
        < 16384
      for: 1m
      labels:
        severity: critical
    - alert: ClusterHostLoss
      annotations:
        command: gosentinel explain {{ with $labels.cluster_name }}{{ if match "^-"
          . }}-- {{ end }}{{ if match `^[\w./:@-]+$` . }}{{ . }}{{ else }}'{{ . | reReplaceAll
          `'` `'\''` | reReplaceAll `\\x([89a-f][0-9a-f]|5c)` `'$$'$0''` }}'{{ end }}{{
          end }}
        description: The cluster would not recover automatically from the loss of any
          one of these hosts. Move a master, a replica or a Sentinel to another host.
        runbook: docs/guides/troubleshooting.md#clusterhostloss
        summary: Redis Cluster {{ $labels.cluster_name }} has a single point of failure
          on {{ $value }} of its hosts
      expr: min by (job, cluster_name) (sum without (verdict) (gosentinel_cluster_host_loss{job="shop/orders-sentinel",verdict=~"ask|nobody|data"}))
        > 0
      for: 10m
      labels:
        severity: warning
  - name: gosentinel processes
    rules:
    - alert: SentinelDown
      annotations:
        command: gosentinel status
        description: If it or its host is down, the command shows the next step. If
          it is running, check its HTTP listener and the scrape job's credentials.
        runbook: docs/guides/troubleshooting.md#sentineldown
        summary: Sentinel {{ $labels.instance }} cannot be scraped
      expr: up{job="shop/orders-sentinel"} == 0
      for: 5m
      labels:
        severity: warning
    - alert: SaveFailing
      annotations:
        command: gosentinel status
        description: A restart would lose its votes and the current master addresses.
          Check the free disk space and the permissions of the file and its directory.
        runbook: docs/guides/troubleshooting.md#savefailing
        summary: Sentinel {{ $labels.instance }} cannot write its configuration file
      expr: gosentinel_save_failing{job="shop/orders-sentinel"} == 1 unless on (job,
        instance) (label_replace(gosentinel_save_failing{job="shop/orders-sentinel"},
        "host", "$1", "instance", `\[?(.*?)\]?:\d+`) and on (job, host) gosentinel_diagnosis{job="shop/orders-sentinel",code="disk-full"})
      for: 1m
      labels:
        severity: critical
    - alert: LoopLate
      annotations:
        command: gosentinel status
        description: The Sentinel is short of CPU, which delays failovers. Check the
          host's load and the container's CPU limit.
        runbook: docs/guides/troubleshooting.md#looplate
        summary: The event loop of Sentinel {{ $labels.instance }} runs {{ $value |
          humanizeDuration }} late (p99)
      expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(gosentinel_loop_lateness_seconds_bucket{job="shop/orders-sentinel"}[5m])))
        > 0.1
      for: 5m
      labels:
        severity: warning
    - alert: Tilt
      annotations:
        command: gosentinel status
        description: The process stalled or its host was suspended for more than 2 seconds,
          so the Sentinel suspended failovers for 30 seconds. The log line after +tilt
          gives the cause.
        runbook: docs/guides/troubleshooting.md#tilt
        summary: Sentinel {{ $labels.instance }} entered TILT mode
      expr: (gosentinel_tilts_total{job="shop/orders-sentinel"} and on (job, instance)
        redis_uptime_in_seconds{job="shop/orders-sentinel"} < 900 or increase(gosentinel_tilts_total{job="shop/orders-sentinel"}[15m]))
        > 0
      for: 0m
      labels:
        severity: warning
    - alert: ScriptsFailing
      annotations:
        command: gosentinel status
        description: A notification or client reconfiguration may have been missed.
          Run the script manually as the Sentinel's user. Under systemd, add it to ExecPaths.
        runbook: docs/guides/troubleshooting.md#scriptsfailing
        summary: Scripts are failing on Sentinel {{ $labels.instance }}
      expr: sum by (job, instance) (gosentinel_scripts_total{job="shop/orders-sentinel",result=~"failed|killed"}
        and on (job, instance) redis_uptime_in_seconds{job="shop/orders-sentinel"} <
        900 or increase(gosentinel_scripts_total{job="shop/orders-sentinel",result=~"failed|killed"}[15m]))
        > 0
      for: 0m
      labels:
        severity: warning
    - alert: CertificateExpires
      annotations:
        command: gosentinel status
        description: In a group from init, run gosentinel init NAME --renew and gosentinel
          apply NAME. Otherwise, replace the certificate and key files, which the Sentinel
          reloads automatically.
        runbook: docs/guides/troubleshooting.md#certificateexpires
        summary: The {{ $labels.use }} certificate of Sentinel {{ $labels.instance }}
          expires in {{ $value | humanizeDuration }}
      expr: min by (job, instance, use) (gosentinel_tls_certificate_expiry_timestamp_seconds{job="shop/orders-sentinel"})
        - time() < 14 * 86400
      for: 10m
      labels:
        severity: warning
    - alert: CertificateExpires
      annotations:
        command: gosentinel status
        description: In a group from init, run gosentinel init NAME --renew and gosentinel
          apply NAME. Otherwise, replace the certificate and key files, which the Sentinel
          reloads automatically.
        runbook: docs/guides/troubleshooting.md#certificateexpires
        summary: The {{ $labels.use }} certificate of Sentinel {{ $labels.instance }}
          expires in {{ $value | humanizeDuration }}
      expr: min by (job, instance, use) (gosentinel_tls_certificate_expiry_timestamp_seconds{job="shop/orders-sentinel"})
        - time() < 3 * 86400
      for: 10m
      labels:
        severity: critical
    - alert: HistoryFailing
      annotations:
        command: gosentinel status
        description: Failover still works, but a restart would lose the new reports.
          Check the free disk space and the history file's permissions.
        runbook: docs/guides/troubleshooting.md#historyfailing
        summary: Sentinel {{ $labels.instance }} cannot write its failover history
      expr: gosentinel_history_failing{job="shop/orders-sentinel"} == 1 unless on (job)
        gosentinel_diagnosis{job="shop/orders-sentinel",code="disk-full"}
      for: 5m
      labels:
        severity: info

---
# Source: gosentinel/templates/monitoring.yaml
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: "orders"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: orders
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: gosentinel
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: gosentinel
      app.kubernetes.io/instance: "orders"
      app.kubernetes.io/component: metrics
  endpoints:
    - port: http
      interval: 15s
      relabelings:
        - {action: keep, sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_component], regex: sentinel}
        - {action: replace, targetLabel: job, replacement: shop/orders-sentinel}
      basicAuth:
        username: {name: orders-metrics, key: username}
        password: {name: "mine", key: "key"}
    - port: http
      interval: 15s
      relabelings:
        - {action: keep, sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_component], regex: proxy}
        - {action: replace, targetLabel: job, replacement: shop/orders-proxy}
---
# Source: gosentinel/templates/test.yaml
apiVersion: v1
kind: Pod
metadata:
  name: "orders-test"
  namespace: "shop"
  labels:
    app.kubernetes.io/instance: orders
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
          - configMap: {name: "orders", items: [{key: profile, path: profile}]}
          - secret:
              name: "mine"
              items:
                - key: "key"
                  path: password
          - secret:
              name: "orders-tls"
              items: [{key: tls.crt, path: tls.crt}, {key: tls.key, path: tls.key}, {key: ca.crt, path: ca.crt}]
  containers:
    - name: test
      image: "gosentinel:0.7.0"
      imagePullPolicy: IfNotPresent
      args:
        - check-write
        - --uri=rediss://orders.shop.svc.cluster.local:6379
        - --pass-file=/etc/gosentinel/password
        - --cacert=/etc/gosentinel/ca.crt
      resources: {"limits":{"memory":"256Mi"},"requests":{"cpu":"50m","memory":"64Mi"}}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
      volumeMounts:
        - {name: config, mountPath: /etc/gosentinel, readOnly: true}

