image: {repository: gosentinel}
fullnameOverride: orders
syncReplicas: 2
server: {replicaCount: 5, image: {repository: valkey, tag: "9.1"}, extraConfig: appendfsync always}
sentinel: {masterSet: main}
persistence: {size: 20Gi, storageClass: fast}
auth: {existingSecret: mine, existingSecretPasswordKey: key}
tls: {enabled: true, certManager: {issuerRef: {name: ca}}}
metrics: {serviceMonitor: {enabled: true}, prometheusRule: {enabled: true}}
networkPolicy: {enabled: true}
