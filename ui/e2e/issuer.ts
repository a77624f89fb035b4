// A company's CA and its OpenID Connect provider, which is the certified implementation oidc-provider.

import { execFileSync } from 'node:child_process'
import { generateKeyPairSync } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import Provider from 'oidc-provider'

/** certify writes NAME.crt and NAME.key: the CA if the name is "ca", and otherwise its certificate for localhost. */
export function certify(folder: string, name: string, subject = name): void {
  const leaf = ['-CA', 'ca.crt', '-CAkey', 'ca.key', '-addext', 'subjectAltName=DNS:localhost', '-addext', 'basicConstraints=CA:FALSE']
  execFileSync('openssl', [
    'req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-subj', `/CN=${subject}`, '-out', `${name}.crt`, '-keyout', `${name}.key`,
    ...(name === 'ca' ? [] : leaf),
  ], { cwd: folder, stdio: 'pipe' })
}

export interface Issuer {
  url: string
  /** groups has the accounts. Any password signs them in. */
  groups: Map<string, string[]>
  /** seconds is the lifetime of new ID tokens. */
  seconds: number
  refreshes: number
  stop: () => void
}

/** startIssuer runs a provider with one public client, for the CLI and for the web UI at an origin. */
export async function startIssuer(folder: string, origin: string): Promise<Issuer> {
  certify(folder, 'issuer')
  const server = createServer({ cert: readFileSync(join(folder, 'issuer.crt')), key: readFileSync(join(folder, 'issuer.key')) })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const issuer: Issuer = {
    url: `https://localhost:${(server.address() as AddressInfo).port}`,
    groups: new Map(),
    seconds: 3600,
    refreshes: 0,
    stop: () => server.close().closeAllConnections(),
  }
  const provider = new Provider(issuer.url, {
    clients: [{
      client_id: 'hanse',
      token_endpoint_auth_method: 'none',
      redirect_uris: ['http://127.0.0.1:7790/callback', `${origin}/ui/`],
      grant_types: ['authorization_code', 'refresh_token', 'urn:ietf:params:oauth:grant-type:device_code'],
    }],
    clientBasedCORS: (_, from) => from === origin,
    claims: { groups: ['groups'] },
    conformIdTokenClaims: false,
    features: { deviceFlow: { enabled: true }, revocation: { enabled: true } },
    jwks: { keys: [generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export({ format: 'jwk' })] },
    ttl: { IdToken: () => issuer.seconds },
    findAccount: (_, sub) => issuer.groups.has(sub) ? { accountId: sub, claims: () => ({ sub, groups: issuer.groups.get(sub) }) } : undefined,
  })
  provider.on('refresh_token.consumed', () => issuer.refreshes++)
  const handle = provider.callback()
  server.on('request', (request, response) => void handle(request, response))
  return issuer
}
