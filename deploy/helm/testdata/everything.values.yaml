# Every value that changes a manifest, changed.
cluster: eu-1
region: eu
image: {repository: "registry.example.org:5000/hanse", tag: v2, pullPolicy: Always}
proxyImage: {digest: "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"}
imagePullSecrets: [{name: registry}]
podSecurityContext: {runAsUser: null, runAsGroup: null, fsGroup: 1000}
logLevel: debug
accessLog: http://otel.monitoring.svc:4317
traces: http://otel.monitoring.svc:4317
inbound: dedicated
injection: {port: 10250, allowSocketLB: true, capture: auto, priorityClassName: system-node-critical, resources: {limits: {memory: 512Mi}}, extraArgs: [--concurrency=2]}
agent:
  servers: ["n1.example.org:7700", "n2.example.org:7700"]
  joinToken: hanse-cluster-1.example
  extraArgs: [--svid-ttl=12h]
  podAnnotations: {example.org/scrape: "true"}
  podLabels: {example.org/team: platform}
  env: [{name: HTTPS_PROXY, value: "http://proxy.example.org:3128"}]
  topologySpreadConstraints:
    - {maxSkew: 1, topologyKey: example.org/rack, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app.kubernetes.io/component: agent}}}
    - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app.kubernetes.io/component: agent}}}
  nodeSelector: {kubernetes.io/os: linux}
  tolerations: [{key: dedicated, operator: Exists}]
  affinity: {nodeAffinity: {}}
  priorityClassName: system-cluster-critical
gateway:
  replicas: 3
  drainSeconds: 120
  service:
    type: LoadBalancer
    port: 7722
    nodePort: 30722
    loadBalancerClass: example.org/nlb
    loadBalancerSourceRanges: [192.0.2.0/24]
    externalTrafficPolicy: Local
    ipFamilyPolicy: RequireDualStack
    annotations: {example.org/internal: "true"}
egress: {replicas: null, namespaces: [shop, bank], drainSeconds: 0, extraArgs: [--concurrency=2]}
dns:
  service: {clusterIP: 10.96.0.11, annotations: {example.org/note: dns}}
  coreDNSPlugin: {enabled: true, serviceAccount: coredns, namespace: kube-system}
nameServer:
  enabled: true
  zone: global.example.org
  hostnames: [ns1.example.org, ns2.example.org]
  extraArgs: [--rate-limit=50]
  service: {loadBalancerIP: 192.0.2.53, loadBalancerClass: example.org/nlb, loadBalancerSourceRanges: [0.0.0.0/0], annotations: {example.org/public: "true"}}
networkPolicy: {enabled: true, namespaces: [shop]}
podMonitor: {enabled: true, force: true, interval: 15s, labels: {release: prometheus}}
serviceMonitor: {enabled: true, force: true, labels: {release: prometheus}}
server:
  enabled: true
  replicas: 5
  advertise: {grpc: "$(POD_NAME).example.org:7700", raft: "$(POD_NAME).example.org:7702"}
  service: {type: LoadBalancer, annotations: {example.org/nlb: "true"}}
  persistence: {size: 8Gi, storageClassName: fast}
  snapshots: {enabled: true, every: 30m, keep: 48, claimName: snapshots}
  bundles: {spiffe: true, webSecret: trust-tls}
ingress:
  enabled: true
  parameters: {replicas: 3, shutdownDelay: 60s, trustedAddresses: [10.0.0.0/8]}
  proxy: {extraArgs: [--concurrency=2]}
