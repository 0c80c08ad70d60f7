image: {repository: gosentinel}
syncReplicas: 0
server: {replicaCount: 2}
persistence: {enabled: false}
auth: {password: fixture-password, additionalPassword: previous-password}
tls: {enabled: true, existingSecret: certificates}
podAntiAffinityPreset: soft
