# Generated from cluster-agent/kube/netpol/flows.go by 'make golden'. Do not edit.
- from:
  - pods with sidecars
  - gateway
  - egress
  - ingress
  - ingress-controller
  ports:
  - port: 7710
    protocol: TCP
  to: agent
- from:
  - ingress
  ports:
  - port: 7730
    protocol: TCP
  to: ingress-controller
- from:
  - pods with sidecars
  - ingress
  - egress
  to: remote gateways
- from:
  - agent
  - gateway
  to: remote gateways
- from:
  - gateway
  to: exported pods
- from:
  - egress
  to: exported pods
- from:
  - clients outside the cluster
  - pods with sidecars
  - ingress
  - egress
  - gateway
  ports:
  - port: 7722
    protocol: TCP
  to: gateway
- from:
  - pods without sidecars
  ports:
  - endPort: 59999
    port: 20000
    protocol: TCP
  - endPort: 59999
    port: 20000
    protocol: UDP
  to: egress
- from:
  - API server
  - agent
  to: agent
  webhook: true
- from:
  - agent
  - server
  - clients outside the cluster
  ports:
  - endPort: 7702
    port: 7700
    protocol: TCP
  to: server
- from:
  - server
  ports:
  - port: 7703
    protocol: TCP
  - port: 7703
    protocol: UDP
  to: server
- from:
  - clients outside the cluster
  ports:
  - endPort: 7706
    port: 7705
    protocol: TCP
  to: server
- from:
  - agent
  - dns
  - ingress-controller
  - capture
  - server
  to: API server
- from:
  - agent
  - gateway
  - egress
  - ingress-controller
  - name-server
  - server
  ports:
  - port: 53
    protocol: TCP
  - port: 53
    protocol: UDP
  to: cluster DNS
- from:
  - cluster DNS
  ports:
  - port: 8053
    protocol: TCP
  - port: 8053
    protocol: UDP
  to: dns
- from:
  - clients outside the cluster
  ports:
  - port: 8053
    protocol: TCP
  - port: 8053
    protocol: UDP
  to: name-server
- from:
  - Prometheus
  - name-server
  ports:
  - port: 7711
    protocol: TCP
  to: agent
- from:
  - Prometheus
  ports:
  - port: 7720
    protocol: TCP
  to: gateway
- from:
  - Prometheus
  ports:
  - port: 7720
    protocol: TCP
  to: egress
- from:
  - Prometheus
  ports:
  - port: 7726
    protocol: TCP
  to: capture
- from:
  - Prometheus
  ports:
  - port: 7731
    protocol: TCP
  to: ingress-controller
- from:
  - Prometheus
  ports:
  - port: 8054
    protocol: TCP
  to: dns
- from:
  - Prometheus
  ports:
  - port: 8054
    protocol: TCP
  to: name-server
- from:
  - Prometheus
  ports:
  - port: 7704
    protocol: TCP
  to: server
- from:
  - pods with sidecars
  - ingress
  ports:
  - port: 53
    protocol: TCP
  - port: 53
    protocol: UDP
  to: cluster DNS
- from:
  - pods with sidecars
  - ingress
  to: application pods
- from:
  - clients outside the cluster
  - name-server
  to: ingress
- from:
  - Prometheus
  ports:
  - port: 7720
    protocol: TCP
  to: pods with sidecars
- from:
  - Prometheus
  ports:
  - port: 7720
    protocol: TCP
  to: ingress
