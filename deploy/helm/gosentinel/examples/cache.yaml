# A cache that evicts keys at maxmemory. A failover can lose recent writes, including deletions.
syncReplicas: 0
server:
  replicaCount: 2
  extraConfig: maxmemory-policy allkeys-lru
persistence: {enabled: false}
