# For clusters with the Prometheus operator. For alerts, use
# deploy/prometheus/gosentinel.rules.yml as the spec of a PrometheusRule.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: gosentinel
spec:
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels: {app.kubernetes.io/name: gosentinel}
  endpoints:
    - port: http
      path: /metrics
      interval: 15s
      # A Sentinel ACL user, or "default" with the password from requirepass.
      basicAuth:
        username: {name: gosentinel-metrics, key: username}
        password: {name: gosentinel-metrics, key: password}
