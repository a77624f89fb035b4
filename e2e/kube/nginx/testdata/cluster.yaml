# The cluster before the move.
apiVersion: v1
kind: List
items:
  - {apiVersion: v1, kind: Namespace, metadata: {name: hanse-system}}
  - {apiVersion: v1, kind: Namespace, metadata: {name: ingress-nginx}}
  - {apiVersion: v1, kind: Namespace, metadata: {name: shop}}
  - apiVersion: v1
    kind: Node
    metadata: {name: node-1, labels: {topology.kubernetes.io/region: eu, topology.kubernetes.io/zone: eu-a}}
  - {apiVersion: v1, kind: ServiceAccount, metadata: {name: ingress-controller, namespace: hanse-system}}
  - apiVersion: gateway.networking.k8s.io/v1
    kind: GatewayClass
    metadata: {name: hanse}
    spec: {controllerName: hanse.dev/ingress}
  - apiVersion: networking.k8s.io/v1
    kind: IngressClass
    metadata: {name: nginx}
    spec: {controller: k8s.io/ingress-nginx}
  - apiVersion: v1
    kind: ConfigMap
    metadata: {name: ingress-nginx-controller, namespace: ingress-nginx}
    data: {hsts-max-age: "600"}
  - apiVersion: v1
    kind: Service
    metadata: {name: ingress-nginx-controller, namespace: ingress-nginx}
    spec: {type: LoadBalancer, ports: [{name: http, port: 80}, {name: https, port: 443}]}
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: ingress-nginx-controller, namespace: ingress-nginx}
    spec:
      selector: {matchLabels: {app: ingress-nginx}}
      template:
        metadata: {labels: {app: ingress-nginx}}
        spec:
          containers:
            - name: controller
              image: none
              args:
                - /nginx-ingress-controller
                - --configmap=ingress-nginx/ingress-nginx-controller
                - --enable-ssl-passthrough
  - apiVersion: v1
    kind: Service
    metadata: {name: web, namespace: shop}
    spec: {selector: {app: web}, ports: [{name: http, port: 80}, {name: https, port: 443}]}
  - apiVersion: discovery.k8s.io/v1
    kind: EndpointSlice
    metadata: {name: web, namespace: shop, labels: {kubernetes.io/service-name: web}}
    addressType: IPv4
    ports: [{name: http, port: 80}, {name: https, port: 443}]
    endpoints: [{addresses: [203.0.113.30], conditions: {ready: true}}]
  - apiVersion: v1
    kind: Secret
    metadata: {name: users, namespace: shop}
    stringData: {auth: "admin:$apr1$abcdefgh$h9FWgUz3n9YxylKLlR5SQ/"} # The password is "secret".
  - apiVersion: networking.k8s.io/v1
    kind: Ingress
    metadata:
      name: shop
      namespace: shop
      annotations:
        kubernetes.io/ingress.class: nginx
        nginx.ingress.kubernetes.io/affinity: cookie
        nginx.ingress.kubernetes.io/limit-rps: "1000"
    spec:
      tls: [{hosts: [shop.example.org], secretName: site}]
      rules:
        - host: shop.example.org
          http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {name: http}}}}]}
  - apiVersion: networking.k8s.io/v1
    kind: Ingress
    metadata:
      name: admin
      namespace: shop
      annotations:
        nginx.ingress.kubernetes.io/auth-type: basic
        nginx.ingress.kubernetes.io/auth-secret: users
        nginx.ingress.kubernetes.io/auth-realm: Staff & $host
    spec:
      ingressClassName: nginx
      rules:
        - host: shop.example.org
          http: {paths: [{path: /admin, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}
  - apiVersion: networking.k8s.io/v1
    kind: Ingress
    metadata: {name: vault, namespace: shop, annotations: {nginx.ingress.kubernetes.io/ssl-passthrough: "true"}}
    spec:
      ingressClassName: nginx
      rules:
        - host: vault.example.org
          http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {name: https}}}}]}
