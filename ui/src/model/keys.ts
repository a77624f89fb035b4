// The states of clusters' CAs and of foreign bundles.

import type { ClusterCA, ForeignBundle } from '../api/types.gen'
import type { State } from './state'
import { date, list } from './words'

export function caState(c: ClusterCA): State {
  if (c.rejecting || c.status?.step === 'unconfirmed') return 'error'
  if (!c.status) return 'unknown'
  if (c.status.problem) return 'warning'
  return c.status.step === 'settled' && !c.pending ? 'ok' : 'new'
}

/** caNotes returns a CA's problems, then what it waits for, then its dates. */
export function caNotes({ status: s, unknown, pending, rejecting }: ClusterCA): string[] {
  const day = (at: string) => date(Date.parse(at))
  return [
    unknown,
    s?.problem,
    rejecting && `rejected by ${list(rejecting, 5)}`,
    s?.waiting && `waits for ${s.waiting}`,
    pending && `not known to have reached ${list(pending, 5)}`,
    s?.retiresAt && `former roots retire by ${day(s.retiresAt)}`,
    s?.upstreamExpiry && `certified by ${s.upstream} until ${day(s.upstreamExpiry)}`,
    s?.rotatesAt && `next rotation on ${day(s.rotatesAt)}`,
  ].filter(note => note !== undefined)
}

export function bundleState(b: ForeignBundle): State {
  if (!b.problem) return 'ok'
  return b.roots ? 'warning' : 'error'
}

/** troubledFirst keeps the rows that need attention on a table's first page. */
export function troubledFirst<T>(rows: T[] | undefined, state: (row: T) => State): T[] {
  return (rows ?? []).toSorted((a, b) => Number(state(a) === 'ok') - Number(state(b) === 'ok'))
}
