// The words for the nodes and edges of the service graph.

import type { GraphEdge, GraphNode, GraphTraffic } from '../api/types.gen'
import type { State } from './state'
import { count, many, rate, share } from './words'

export function edgeKey(e: { from: string; to: string }): string {
  return JSON.stringify([e.from, e.to])
}

/** shortName is a node's name without its namespace. */
export function shortName(n: GraphNode): string {
  if (n.kind === 'other') return 'other services'
  if (!n.namespace) return 'no sidecar'
  return n.name ?? (n.kind === 'namespace' ? n.namespace : 'clients')
}

export function fullName(n: GraphNode): string {
  if (n.name) return `${n.namespace}/${n.name}`
  if (n.kind === 'client') return n.namespace ? `clients in ${n.namespace}` : 'pods without a sidecar'
  return shortName(n)
}

export function placedName(n: GraphNode): string {
  return n.cluster ? `${fullName(n)} in ${n.cluster}` : fullName(n)
}

export function kindOf(n: GraphNode): string {
  const service = n.exported ? 'Exported service' : 'Service, not exported'
  const kinds = { service, external: 'External service', client: 'Client', ingress: 'Ingress', namespace: `Namespace with ${many(n.services ?? 0, 'service')}`, other: 'Services that agents sum up' }
  return kinds[n.kind]
}

export const health: Record<GraphNode['state'], { mark: State; word: string }> = {
  idle: { mark: 'unknown', word: 'no traffic' },
  ok: { mark: 'ok', word: 'ok' },
  unknown: { mark: 'unknown', word: 'traffic data missing' },
  warning: { mark: 'warning', word: 'warning' },
  error: { mark: 'error', word: 'error' },
}

export const encryptions = { mtls: 'mTLS', partial: 'mTLS between clusters', tls: 'TLS', unknown: 'unknown' }

/** total is the rate of requests and new connections. */
export function total(t: GraphTraffic): number {
  return (t.requests ?? 0) + (t.connections ?? 0)
}

export function isTCP(t: GraphTraffic): boolean {
  return !t.requests && Boolean(t.connections ?? t.sent ?? t.received)
}

export function errors(t: GraphTraffic): string {
  return total(t) > 0 ? share(t.failing ?? 0, total(t)) : '–'
}

export function latency(ms: number | undefined): string {
  if (!ms) return '–'
  return ms < 1000 ? `${ms} ms` : `${Math.round(ms / 100) / 10} s`
}

export function byteRate(bytes: number): string {
  const power = Math.min(3, Math.floor(Math.log2(Math.max(1, bytes)) / 10))
  return `${rate(bytes / 1024 ** power)} ${['B', 'KiB', 'MiB', 'GiB'][power]}/s`
}

/** figures is the short form of traffic: its rate and p99 latency, or for TCP its bytes. */
export function figures(t: GraphTraffic): string {
  if (isTCP(t)) return `TCP ${byteRate((t.sent ?? 0) + (t.received ?? 0))}`
  if (total(t) === 0) return `${count(t.open ?? 0)} open`
  return t.p99 ? `${rate(total(t))}/s · ${latency(t.p99)}` : `${rate(total(t))}/s`
}

/** remark is the most notable thing about an edge; empty if there is none. */
export function remark(e: GraphEdge): string {
  const t = e.traffic
  if (e.state !== 'error' && e.state !== 'warning') return e.detour ?? ''
  const parts = [{ word: 'errors', n: t.failing ?? 0 }, { word: 'rejected', n: t.rejected ?? 0 }, { word: 'cancelled', n: t.cancelled ?? 0 }]
  const most = parts.reduce((a, b) => (b.n > a.n && e.state === 'warning' ? b : a))
  return `${share(most.n, total(t))} ${most.word}`
}

/** worstFirst sorts edges by state, and then by rate. */
export function worstFirst(edges: GraphEdge[]): GraphEdge[] {
  const rank = (e: GraphEdge): number => ['warning', 'error'].indexOf(e.state)
  return edges.toSorted((a, b) => rank(b) - rank(a) || total(b.traffic) - total(a.traffic))
}
