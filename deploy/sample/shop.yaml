# The sample application of docs/get-started/kubernetes.md: web requests http://payments every second, and logs the result.
# Replace IMAGE with Hanse's image, which contains the application, and CLUSTER with the cluster's name.
apiVersion: v1
kind: ServiceAccount
metadata: {name: payments, namespace: shop}
---
apiVersion: v1
kind: Service
metadata: {name: payments, namespace: shop}
spec:
  selector: {app: payments}
  ports:
  - {name: http, port: 80, targetPort: 8080}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: payments, namespace: shop}
spec:
  selector:
    matchLabels: {app: payments}
  template:
    metadata:
      labels: {app: payments}
    spec:
      serviceAccountName: payments
      containers:
      - name: payments
        image: IMAGE
        # With --drain, it keeps serving until its clients have learned that the pod is ending.
        args: [demo, app, --service=payments, --region=CLUSTER, "--http=:8080", --drain=5s]
        readinessProbe:
          httpGet: {path: /healthz, port: 8080}
          periodSeconds: 2
        resources:
          requests: {cpu: 10m, memory: 32Mi}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: web, namespace: shop}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      serviceAccountName: web
      containers:
      - name: web
        image: IMAGE
        args: [demo, app, "--poll=http://payments"]
        resources:
          requests: {cpu: 10m, memory: 32Mi}
