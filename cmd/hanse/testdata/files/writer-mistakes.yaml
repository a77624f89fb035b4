{kind: FailoverPolicy, name: a-db, spec: {namespace: shop, services: [db], failover: [{from: "*", active: eu, paused: true}]}}
---
{kind: FailoverPolicy, name: pay, spec: {namespace: shop, services: [pay], failover: [{from: "*", active: us}]}}
---
{kind: FailoverPolicy, name: no-shift, spec: {failover: [{from: "*", shift: false}]}}
