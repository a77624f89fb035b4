// The kinds of policy, and which of them have to do with a service.

import { kinds } from '../api/types.gen'

export { kinds }

/** pathOf returns the path of a kind's documents, or of one of them; empty for what is no kind. */
export function pathOf(kind: string, name = ''): string {
  return Object.hasOwn(kinds, kind) ? `/v1/${kinds[kind]}${name && '/' + encodeURIComponent(name)}` : ''
}

export interface Policy {
  kind: string
  name: string
  labels?: Record<string, string>
  spec: unknown
}

/** kindsOfServices are the kinds that can name a service. */
export const kindsOfServices = Object.keys(kinds).filter(k => !['IdentityProvider', 'JWTProvider', 'RoleBinding'].includes(k))

/** about says how a policy concerns a service: by its name, by its namespace as a whole, or not at all. */
export function about(policy: Policy, namespace: string, name: string): 'service' | 'namespace' | '' {
  let found: 'namespace' | '' = ''
  for (const object of objectsIn(policy.spec)) {
    const spaces = texts(object['namespaces'] ?? object['namespace'])
    const names = texts(object['services'] ?? object['service'] ?? object['name'])
    const inside = spaces.includes(namespace) || spaces.includes('*')
    if (inside && names.includes(name)) return 'service'
    if (inside && names.length === 0 && object['subjects'] === undefined) found = 'namespace'
  }
  return found
}

/** objectsIn returns all objects in a value, the outer ones first. What says who calls is left out: it does not tell what is called. */
function* objectsIn(value: unknown): Generator<Record<string, unknown>> {
  if (Array.isArray(value)) {
    for (const item of value) yield* objectsIn(item)
  } else if (value && typeof value === 'object') {
    yield value as Record<string, unknown>
    for (const [field, inner] of Object.entries(value)) if (field !== 'from') yield* objectsIn(inner)
  }
}

function texts(value: unknown): string[] {
  return (Array.isArray(value) ? value : [value]).filter(v => typeof v === 'string')
}
