# The chart reads no other global values.
global:
  imageRegistry: "" # replaces the registry of image, server.image and metrics.image
  imagePullSecrets: [] # added to imagePullSecrets
  storageClass: "" # at installation, unless persistence.storageClass is set

# The gosentinel image. It is required; docs/guides/kubernetes.md says how to build it.
image:
  registry: "" # replaces a registry in the repository
  repository: ""
  tag: "" # the chart's appVersion by default
  digest: "" # sha256:...; replaces the tag
  pullPolicy: IfNotPresent
imagePullSecrets: [] # for every pod; each entry is a name or {name: ...}

# Set these two at installation only.
nameOverride: "" # the label app.kubernetes.io/name, and a suffix for the release name unless that contains it
fullnameOverride: "" # the prefix of all names; the release name by default
clusterDomain: cluster.local

# The replicas that must have a write before it is acknowledged. With 0, a failover can lose writes.
syncReplicas: 1

server:
  # A stock image. With "valkey" in its name, the program is valkey-server.
  image:
    registry: ""
    repository: redis
    tag: "8.8" # in quotes
    digest: ""
    pullPolicy: IfNotPresent
  replicaCount: 3
  resources:
    requests: {cpu: 100m, memory: 1Gi}
    limits: {memory: 1Gi}
  # maxmemory as a share of the memory limit. Forks and replication buffers need the rest.
  maxmemoryPercent: 50
  # Further lines of redis.conf, such as "appendfsync always".
  extraConfig: ""
  # How far "restore --at" can go back. Deleted data stays on the volume as long. "" turns the journal off.
  journal: 24h
  journalSize: "" # such as 4gb; by default a quarter of persistence.size
  # sentinel and proxy accept the following values too.
  podLabels: {}
  priorityClassName: ""
  affinity: {} # a podAntiAffinity here replaces the preset
  tolerations: [] # replace the top-level ones
  topologySpreadConstraints: [] # replace the top-level ones
  extraEnvVars: []
  extraVolumes: []
  extraVolumeMounts: []
  sidecars: []

sentinel:
  replicaCount: 3
  masterSet: mymaster
  downAfterMilliseconds: 5000
  # Replaces a master whose node answers no packet for this long, while there is a spare replica. 0 disables it.
  # null means 1000 with syncReplicas, where a needless failover loses no write, and otherwise 0.
  unreachableAfterMilliseconds: null
  # No CPU limit: throttling delays failure detection and votes.
  resources:
    requests: {cpu: 50m, memory: 64Mi}
    limits: {memory: 256Mi}

proxy:
  # Adds a proxy on each node, which that node's clients prefer, so that they do not hang when another node is lost.
  # null means true on Kubernetes 1.34 or later, unless you set replicaCount or affinity.podAntiAffinity,
  # a ResourceQuota for pods, CPU or memory counts the proxies, or the cluster is OpenShift.
  perNode: null
  # The proxies of the Deployment, which also serve nodes without a ready proxy. null means 2; 0 needs perNode: true.
  replicaCount: null
  # nodeSelector: {} replaces the top-level one, here to allow all nodes.
  resources:
    # Requests that you set apply to all proxies. By default, those of the Deployment request 100m and 64Mi,
    # and the per-node proxies nothing, so that they fit on a full node. With cgroup v1, request at least 25m.
    requests: {}
    limits: {memory: 512Mi}

# The Service for reads and writes.
service:
  type: ClusterIP
  annotations: {}

# Without disruption budgets, a drain can stop several servers together.
pdb:
  create: true

# Append-only files for the servers. The Sentinels always get a small volume of this class for their votes.
persistence:
  enabled: true
  size: 8Gi # at least four times maxmemory
  allowUndersized: false # accepts a smaller size, for volumes that cannot grow
  storageClass: ""

# Scheduled backups to a volume of their own, which "helm uninstall" keeps.
backup:
  enabled: false
  schedule: "17 3 * * *"
  # A backup and its upload fail after this time, because no later backup starts while one hangs.
  # Six hours allow a slow upload and end well before the next daily run.
  activeDeadlineSeconds: 21600
  keep: 7
  size: 8Gi
  storageClass: "" # that of persistence by default
  # With metrics.prometheusRule, an alert fires if no backup has succeeded for this long.
  overdueHours: 30
  # A container that runs after each backup, with the files at /backups.
  upload: {}
  podAnnotations: {}
  # For an upload with a cloud identity. The pods get no token for the Kubernetes API.
  serviceAccount:
    create: false
    name: "" # an existing account, or with create, a name other than RELEASE-backup
    annotations: {} # only with create

auth:
  # If empty, "helm install" generates it and upgrades keep it. "helm template" needs this or existingSecret.
  password: ""
  # A second password that is accepted during a rotation.
  additionalPassword: ""
  # The key has one password per line; the first is sent.
  existingSecret: ""
  existingSecretPasswordKey: password
  acl:
    # Its key users.acl has further "user" lines for the servers.
    existingSecret: ""

tls:
  enabled: false
  # Either a Secret with tls.crt, tls.key and ca.crt, or a cert-manager issuer that provides ca.crt.
  existingSecret: ""
  certManager:
    issuerRef: {}

metrics:
  # Adds redis_exporter to each server. The Sentinels and proxies always have metrics.
  enabled: false
  image:
    registry: ""
    repository: oliver006/redis_exporter
    tag: v1.102.0
    digest: ""
    pullPolicy: IfNotPresent
  resources:
    requests: {cpu: 10m, memory: 32Mi}
    limits: {memory: 128Mi}
  serviceMonitor: {enabled: false, labels: {}}
  prometheusRule: {enabled: false, labels: {}}

networkPolicy:
  enabled: false
  # The peers that may reach the client and metrics ports; by default, all pods of the namespace.
  from:
    - podSelector: {}

# "hard" gives each server and each Sentinel its own node. With "soft", one node's failure can stop the group.
podAntiAffinityPreset: hard
# For the servers, the Sentinels and the proxies' Deployment. They replace the default, which prefers different zones.
# A constraint without a labelSelector counts the pods of its own component.
topologySpreadConstraints: []
nodeSelector: {}
tolerations: []
priorityClassName: ""
commonLabels: {} # on every object and pod
commonAnnotations: {} # on every object and pod, so a change restarts the pods
podLabels: {}
podAnnotations: {} # on the servers, Sentinels and proxies; see also backup.podAnnotations
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
