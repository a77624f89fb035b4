# The checks of a canary for Flagger, from the agents' metrics. Set the address of the Prometheus that scrapes them.
apiVersion: flagger.app/v1beta1
kind: MetricTemplate
metadata: {name: hanse-success-rate}
spec:
  provider: {type: prometheus, address: "http://prometheus.monitoring:9090"}
  # In percent. Without requests there is no value, and the check fails.
  query: |
    100 * (1 -
      (sum(rate(hanse_pair_requests_total{service="{{ namespace }}/{{ service }}-canary", class="server_error"}[{{ interval }}])) or vector(0))
      / sum(rate(hanse_pair_requests_total{service="{{ namespace }}/{{ service }}-canary"}[{{ interval }}])))
---
apiVersion: flagger.app/v1beta1
kind: MetricTemplate
metadata: {name: hanse-latency}
spec:
  provider: {type: prometheus, address: "http://prometheus.monitoring:9090"}
  # The 99th percentile, in milliseconds. It is interpolated within a bucket, so use a bucket's bound as the threshold:
  # 5, 10, 25, 50, 100, 250 or 1000.
  query: |
    1000 * histogram_quantile(0.99,
      sum by (le) (rate(hanse_pair_request_duration_seconds_bucket{service="{{ namespace }}/{{ service }}-canary"}[{{ interval }}])))
