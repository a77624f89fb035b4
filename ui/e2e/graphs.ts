// Service graphs for the tests.

import type { Graph, GraphEdge, GraphNode } from '../src/api/types.gen'

/** node takes an ID of the form CLUSTER/NAMESPACE/NAME. */
export function node(id: string, more: Partial<GraphNode> = {}): GraphNode {
  const [cluster, namespace, name] = id.split('/')
  return { id, kind: 'service', cluster: cluster || undefined, namespace, name, state: 'ok', traffic: { requests: 40, p50: 4, p99: 12 }, ...more }
}

export function edge(from: string, to: string, more: Partial<GraphEdge> = {}): GraphEdge {
  return { from, to, state: 'ok', encryption: 'mtls', traffic: { requests: 40, p50: 4, p99: 12 }, ...more }
}

const failing = { state: 'error', traffic: { requests: 20, failing: 9, p50: 3, p99: 1200 } } as const
const tcp = { traffic: { open: 4, sent: 2048, received: 40_960 } }
const problem = { severity: 'error', code: 'requests-failing', subject: 'service/pay/ledger', message: 'nothing listens on :8081' }

/** shop has one of everything: an origin with a victim, a failover, a rollout, a cycle, TCP, an external service and a cluster without data. */
export const shop: Graph = {
  by: 'cluster', seconds: 10, namespaces: ['pay', 'shop'],
  clusters: [{ name: 'ap-1', region: 'ap', missing: 'its agent is not connected' }, { name: 'eu-1', region: 'eu' }, { name: 'eu-2', region: 'eu' }, { name: 'us-1', region: 'us' }],
  nodes: [
    node('/pay/bank', { kind: 'external' }), node('ap-1/shop/search', { state: 'unknown' }),
    node('eu-1/shop/cart', { exported: true, ready: 3, total: 3, rollout: { name: 'cart', phase: 'Running', role: 'stable', weight: 80 } }),
    node('eu-1/shop/cart-v2', { rollout: { name: 'cart', phase: 'Running', role: 'canary', weight: 20 } }), node('eu-1/shop/redis', tcp),
    node('eu-1/shop/stock', { state: 'warning', exported: true, total: 2, traffic: {} }), node('eu-1/shop/web', { kind: 'client', traffic: {} }),
    node('eu-2/pay/payments', { ...failing, problems: [{ ...problem, subject: 'service/pay/payments', message: 'fails', cause: problem.subject }] }),
    node('us-1/pay/ledger', { ...failing, origin: true, problems: [problem] }), node('us-1/shop/stock', { exported: true, ready: 2, total: 2 }),
  ],
  edges: [
    edge('eu-1/shop/web', 'eu-1/shop/cart'), edge('eu-1/shop/web', 'eu-1/shop/cart-v2'), edge('eu-1/shop/web', 'ap-1/shop/search', { encryption: 'partial' }),
    edge('eu-1/shop/web', 'eu-2/pay/payments', failing), edge('eu-2/pay/payments', 'us-1/pay/ledger', failing), edge('eu-2/pay/payments', '/pay/bank', { encryption: 'tls' }),
    edge('eu-1/shop/cart', 'eu-1/shop/redis', { ...tcp, encryption: undefined }), edge('eu-1/shop/cart', 'us-1/shop/stock', { detour: 'failover', via: ['eu-1', 'eu-2'] }),
    edge('us-1/shop/stock', 'eu-1/shop/cart'), edge('us-1/shop/stock', 'us-1/shop/stock'),
  ],
}

/** generated has services in three clusters. Each has a client before it in the list; most edges stay within a cluster. */
export function generated(services: number, edges: number): Graph {
  const names = ['ap-1', 'eu-1', 'us-1']
  const nodes = Array.from({ length: services }, (_, i) => node(`${names[i % 3]}/team-${i % 7}/service-${i}`))
  const found = new Map<string, GraphEdge>()
  let seed = 1
  const random = (below: number): number => (seed = (seed * 48_271) % 2_147_483_647) % below
  for (let i = 0; found.size < edges; i++) {
    const to = 3 + (i % (services - 3))
    const from = random(Math.ceil(to / 9)) * 3 + (random(8) === 0 ? random(3) : to % 3)
    found.set(`${from} ${to}`, edge(nodes[from]!.id, nodes[to]!.id))
  }
  return { by: 'cluster', seconds: 10, namespaces: [], clusters: names.map(name => ({ name, region: name.slice(0, 2) })), nodes, edges: [...found.values()] }
}
