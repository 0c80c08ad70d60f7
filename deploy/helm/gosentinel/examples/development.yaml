# The smallest installation, with the Service and Secret names of a production release. It cannot fail over.
syncReplicas: 0
server:
  replicaCount: 1
  resources:
    requests: {cpu: 10m, memory: 128Mi}
    limits: {memory: 256Mi}
sentinel: {replicaCount: 1}
proxy: {replicaCount: 1}
persistence: {size: 1Gi}
pdb: {create: false}
podAntiAffinityPreset: soft
