// The overview of the federation, asked for every two seconds, and how old it is. Everything that the page says of the present comes from here.

import { ask, Refusal } from './client'
import { counted } from '../model/traffic'
import { clock } from './clock.svelte'
import { poll } from './poll'
import type { Overview } from './types.gen'

/** After so many seconds without an answer what is shown counts as old. A node that has much to look at looks less often. */
const oldAfter = 5
const lookedLongAgo = 45
const pauseMs = 2000
/** The samples of five minutes are kept. */
const mostSamples = 150

class Live {
  overview = $state.raw<Overview>()
  failure = $state('')
  /** samples are the rates of all calls, the latest last. */
  samples = $state.raw<number[]>([])
  private receivedAt = $state(0)
  /** wellSince is the time from which on every answer has said that there is no problem; 0 if the last one had some. */
  wellSince = $state(0)

  private waited = $derived(Math.max(0, (clock.now - this.receivedAt) / 1000))
  /** age is that of the overview, in seconds: since the node looked. */
  age = $derived(this.waited + (this.overview?.ageSeconds ?? 0))
  old = $derived(this.overview !== undefined && (this.waited > oldAfter || this.age > lookedLongAgo))
  /** now is the time by the node's clock, by which everything is dated that it says. */
  now = $derived(this.overview ? Date.parse(this.overview.now) + this.waited * 1000 : clock.now)

  start(): () => void {
    // Another visitor may have been here before.
    this.overview = undefined
    this.samples = []
    return poll(signal => this.look(signal), pauseMs)
  }

  private async look(signal: AbortSignal): Promise<void> {
    try {
      this.take(await ask<Overview>('/v1/overview', { signal }))
    } catch (error) {
      if (!signal.aborted) this.failure = reason(error as Error)
    }
  }

  private take(next: Overview): void {
    this.overview = next
    this.receivedAt = clock.read()
    this.failure = ''
    this.wellSince = next.state === 'ok' ? this.wellSince || Date.parse(next.now) : 0
    if (counted(next)) {
      this.samples = [...this.samples.slice(1 - mostSamples), next.calls]
    }
  }
}

function reason(error: Error): string {
  if (error instanceof Refusal && error.status === 404) {
    return 'the node runs an older release that does not support this web UI: upgrade it, one release at a time'
  }
  return error.message
}

export const live = new Live()
