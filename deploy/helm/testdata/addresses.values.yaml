# A federation node with a load balancer of its own.
cluster: us
region: us
agent: {enabled: false}
gateway: {enabled: false}
egress: {enabled: false}
dns: {enabled: false}
server:
  enabled: true
  replicas: 1
  replica: true
  addresses: ["us.example.org:443"]
  loadBalancer:
    loadBalancerSourceRanges: [192.0.2.0/24]
    annotations: {service.beta.kubernetes.io/aws-load-balancer-scheme: internet-facing}
