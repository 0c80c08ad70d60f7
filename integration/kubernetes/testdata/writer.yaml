apiVersion: v1
kind: Pod
metadata: {name: writer}
spec:
  terminationGracePeriodSeconds: 0
  securityContext: {runAsNonRoot: true, runAsUser: 1000, seccompProfile: {type: RuntimeDefault}}
  containers:
    - name: writer
      image: writer:test
      resources: {requests: {cpu: 100m}}
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1}
      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
      volumeMounts: [{name: secrets, mountPath: /secrets}]
  volumes:
    - name: secrets
      projected:
        sources:
          - secret: {name: cache}
          - secret: {name: tls, optional: true}
