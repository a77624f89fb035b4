kind: AuthorizationPolicy
name: denied
spec:
  target: {namespaces: [shop], services: [pay]}
  action: Deny
  rules: [{from: [{namespaces: [shop]}]}]
