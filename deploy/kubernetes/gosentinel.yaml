# Three Sentinels, each on a different node:
#
#   kubectl create secret generic gosentinel --from-file=requirepass --from-file=auth-pass
#   kubectl apply -f gosentinel.yaml
#
# The file requirepass holds the password of the Sentinels, and auth-pass that of the
# Redis servers. The Sentinels reload both when the Secret changes. Write them without a
# trailing newline, which secretKeyRef would pass to other pods as part of the password.
#
# To deploy the servers and proxies too, use the chart in deploy/helm/gosentinel.
#
# Edit the lines marked with <-. Later edits of the ConfigMap take effect with
#
#   kubectl rollout restart statefulset/gosentinel
apiVersion: v1
kind: ConfigMap
metadata:
  name: gosentinel
  labels: {app.kubernetes.io/name: gosentinel}
data:
  sentinel.conf: |
    port 26379
    dir /data
    sentinel state-config-file /data/state.conf
    #gosentinel http 0.0.0.0:36379

    # The default of 1gb is above the container's memory limit.
    client-query-buffer-limit 1mb

    protected-mode yes
    #gosentinel requirepass-file /etc/gosentinel/secret/requirepass
    #gosentinel sentinel-pass-file /etc/gosentinel/secret/requirepass

    # Pod IPs change, but pod names are stable.
    sentinel resolve-hostnames yes
    sentinel announce-hostnames yes

    # <- the master's name, its current host and port, and the quorum
    sentinel monitor mymaster redis-0.redis 6379 2
    # <- delete the next line if the Redis servers have no password
    #gosentinel auth-pass-file mymaster /etc/gosentinel/secret/auth-pass
    # sentinel auth-user mymaster sentinel
    # sentinel down-after-milliseconds mymaster 30000
    # sentinel failover-timeout mymaster 180000
    # sentinel parallel-syncs mymaster 1

    # With certificates mounted at /tls; the probes below then need scheme: HTTPS,
    # but no client certificate.
    # port 0
    # tls-port 26379
    # tls-cert-file /tls/tls.crt
    # tls-key-file /tls/tls.key
    # tls-ca-cert-file /tls/ca.crt
    # tls-replication yes
---
# For clients: gosentinel:26379 routes to any ready Sentinel.
apiVersion: v1
kind: Service
metadata:
  name: gosentinel
  labels: {app.kubernetes.io/name: gosentinel}
spec:
  selector: {app.kubernetes.io/name: gosentinel}
  ports:
    - {name: sentinel, port: 26379, targetPort: sentinel}
    - {name: http, port: 36379, targetPort: http}
---
# DNS names for traffic between Sentinels, published even before a pod is ready.
apiVersion: v1
kind: Service
metadata:
  name: gosentinel-peers
  labels: {app.kubernetes.io/name: gosentinel-peers}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: gosentinel}
  ports:
    - {name: sentinel, port: 26379, targetPort: sentinel}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: gosentinel
  labels: {app.kubernetes.io/name: gosentinel}
spec:
  replicas: 3
  serviceName: gosentinel-peers
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: gosentinel}
  template:
    metadata:
      labels: {app.kubernetes.io/name: gosentinel}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: gosentinel}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: gosentinel
          image: gosentinel:latest # <- your registry and version tag
          args:
            - /etc/gosentinel/sentinel.conf
            - --sentinel
            - announce-ip
            - $(POD_NAME).gosentinel-peers.$(POD_NAMESPACE).svc.cluster.local # <- your cluster's domain
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
          ports:
            - {name: sentinel, containerPort: 26379}
            - {name: http, containerPort: 36379}
          startupProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 1
            failureThreshold: 60
          livenessProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 3
          # This waits until the peers have connected, which takes up to their DNS cache time.
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
          # No CPU limit: throttling delays failure detection and votes.
          resources:
            requests: {cpu: 50m, memory: 64Mi}
            limits: {memory: 256Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: config, mountPath: /etc/gosentinel, readOnly: true}
            - {name: data, mountPath: /data}
            # - {name: tls, mountPath: /tls, readOnly: true}
      volumes:
        - name: config
          projected:
            defaultMode: 0440
            sources:
              - configMap: {name: gosentinel}
              - secret:
                  name: gosentinel
                  items:
                    - {key: requirepass, path: secret/requirepass}
                    - {key: auth-pass, path: secret/auth-pass} # <- delete it with auth-pass-file
        # - {name: tls, secret: {secretName: gosentinel-tls}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 100Mi}}
        # storageClassName: <- if not the default
---
# Evict one Sentinel at a time, so that a majority stays up.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: gosentinel
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: gosentinel}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: gosentinel
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: gosentinel}
  policyTypes: [Ingress]
  ingress:
    - ports: # <- add `from` to restrict which pods may connect
        - {port: sentinel}
        - {port: http}
