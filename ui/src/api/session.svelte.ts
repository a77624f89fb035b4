// Who the visitor is. The token lives as long as the browser's tab; it is in no address, cookie or history.

import { hasEnded, isAnswer, type Provider } from '../model/signin'
import { correct } from '../router.svelte'
import { ask, credential, Refusal } from './client'
import { arrive, begun, depart } from './providers'
import type { Whoami } from './types.gen'

const roles = ['viewer', 'operator', 'admin'] as const
const key = 'hanse.token'

class Session {
  state = $state<'asking' | 'out' | 'in'>('asking')
  who = $state.raw<Whoami>()
  /** why says why the visitor has to sign in, or cannot. */
  why = $state('')
  /** unjudged is true when the node could not be asked about the token: it is kept for another try. */
  unjudged = $state(false)
  /** byToken is false for a visitor with a certificate, whom the page cannot sign out. */
  byToken = $state(false)

  constructor() {
    credential.refused = why => this.leave(hasEnded(credential.token, Date.now()) ? 'Your session has expired: sign in again to continue.' : why)
    addEventListener('hashchange', () => {
      if (this.takeToken()) void this.enter()
    })
  }

  /** start uses the token of the address or of this tab, or else whatever the browser shows by itself. */
  start(): void {
    const here = new URL(location.href)
    if (isAnswer(here)) {
      void this.return(here.searchParams)
      return
    }
    if (!this.takeToken()) credential.token = kept()
    void this.enter()
  }

  /** takeToken takes a token out of the address at once, so that nobody reads or copies it there. */
  private takeToken(): boolean {
    const token = new URLSearchParams(location.hash.slice(1)).get('token')
    if (!token) return false
    correct(location.pathname + location.search)
    keep(token)
    return true
  }

  /** signInBy sends the visitor to an identity provider. */
  async signInBy(provider: Provider): Promise<void> {
    this.why = ''
    try {
      await depart(provider, location.pathname + location.search)
    } catch (error) {
      this.why = (error as Error).message
    }
  }

  /** return goes on with a visitor whom an identity provider sends back, at the view that he had left. */
  private async return(sent: URLSearchParams): Promise<void> {
    correct(location.pathname)
    try {
      const attempt = begun()
      correct(attempt.back)
      await this.enter(await arrive(attempt, sent))
    } catch (error) {
      this.leave((error as Error).message)
    }
  }

  async enter(token?: string): Promise<void> {
    if (token !== undefined) keep(token)
    this.state = 'asking'
    try {
      this.who = await ask<Whoami>('/v1/whoami')
      this.byToken = credential.token !== ''
      this.why = ''
      this.state = 'in'
    } catch (error) {
      const refused = error instanceof Refusal && error.status === 401
      // A refused credential has ended the session already.
      if (!refused) this.leave((error as Error).message, credential.token)
      // A first visit without any credential needs no reproach.
      else if (token === undefined && error.message.startsWith('no credential')) this.why = ''
    }
  }

  /** take lets a link to another node take the sign-in along, which that node's page removes from the address. It is in the link for the click alone. */
  take(link: HTMLAnchorElement): void {
    if (!credential.token) return
    link.hash = `token=${encodeURIComponent(credential.token)}`
    setTimeout(() => (link.hash = ''))
  }

  /** leave shows the sign-in, with the reason if there is one. */
  leave(why = '', token = ''): void {
    this.why = why
    this.unjudged = token !== ''
    keep(token)
    this.who = undefined
    this.state = 'out'
  }

  /** readable lists the namespaces to which the visitor's reads are limited; undefined if they are not. */
  get readable(): string[] | undefined {
    const grants = this.who?.grants ?? []
    if (grants.length === 0 || grants.some(g => !g.limitReads)) return undefined
    return [...new Set(grants.flatMap(g => g.namespaces ?? []))].toSorted()
  }

  /** may says whether to offer what takes a role. The node decides: a role can be limited to namespaces. */
  may(role: (typeof roles)[number]): boolean {
    return this.who?.grants.some(g => roles.indexOf(g.role) >= roles.indexOf(role)) ?? false
  }
}

function keep(token: string): void {
  credential.token = token
  try {
    if (token) sessionStorage.setItem(key, token)
    else sessionStorage.removeItem(key)
  } catch {
    // A browser that stores nothing asks for the token after each reload.
  }
}

function kept(): string {
  try {
    return sessionStorage.getItem(key) ?? ''
  } catch {
    return ''
  }
}

export const session = new Session()
