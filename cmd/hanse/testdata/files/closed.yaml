kind: AuthorizationPolicy
name: closed
spec: {target: {namespaces: [shop], services: [pay]}, action: Allow}
