apiVersion: v1
kind: Service
metadata: {name: redis}
spec:
  selector: {app: redis}
  ports: [{port: 6379}]
---
apiVersion: v1
kind: Pod
metadata: {name: redis, labels: {app: redis}}
spec:
  securityContext: {runAsNonRoot: true, runAsUser: 1000, seccompProfile: {type: RuntimeDefault}}
  containers:
    - name: redis
      image: redis:test-8
      command: [redis-server, --requirepass, secret, --save, ""]
      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
