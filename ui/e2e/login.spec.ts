// 'hanse login' with a real provider, at a node that has the company's certificate.

import { expect, test, type Page } from '@playwright/test'
import { spawn } from 'node:child_process'
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { certify, startIssuer, type Issuer } from './issuer'
import { raise, type Node } from './node'

let folder: string, home: string, server: string
let node: Node
let issuer: Issuer

test.describe.configure({ timeout: 180_000 })

test.beforeAll(async () => {
  test.setTimeout(180_000)
  folder = mkdtempSync(join(tmpdir(), 'hanse-login-'))
  certify(folder, 'ca')
  certify(folder, 'web')
  writeFileSync(join(folder, 'browser'), '#!/bin/sh\necho "$1" >"$HOME/opening"\nmv "$HOME/opening" "$HOME/opened"\n', { mode: 0o700 })
  node = await raise('--rest-cert', join(folder, 'web.crt'), '--rest-key', join(folder, 'web.key'))
  server = `localhost:${new URL(node.origin).port}`
  issuer = await startIssuer(folder, `https://${server}`)
  const jwksRoots = readFileSync(join(folder, 'ca.crt'), 'utf8')
  const policies = [
    { kind: 'IdentityProvider', name: 'corp', spec: { issuer: issuer.url, audiences: ['hanse'], jwksUrl: `${issuer.url}/jwks`, jwksRoots } },
    ...['viewer', 'admin'].map(role => (
      { kind: 'RoleBinding', name: role, spec: { role, subjects: [{ kind: 'group', provider: 'corp', name: role }] } }
    )),
  ]
  writeFileSync(join(folder, 'access.yaml'), policies.map(p => JSON.stringify(p)).join('\n---\n'))
})

test.beforeEach(async ({ context }) => {
  await expect(() => node.admin('apply', '-f', join(folder, 'access.yaml'))).toPass({ timeout: 120_000 })
  home = mkdtempSync(join(folder, 'home-'))
  issuer.seconds = 3600
  issuer.groups.set('ann', ['viewer'])
  // The provider's pages would load fonts from the internet.
  await context.route(url => !['localhost', '127.0.0.1'].includes(url.hostname), route => route.abort())
})

test.afterAll(async () => {
  issuer?.stop()
  await node?.stop()
  rmSync(folder, { recursive: true })
})

/** start runs the CLI on a machine that trusts the company's CA. The result is its output and its exit code. */
function start(...args: string[]): { printed: () => string, result: Promise<string> } {
  const env = { PATH: process.env.PATH, HOME: home, BROWSER: join(folder, 'browser'), SSL_CERT_FILE: join(folder, 'ca.crt') }
  const child = spawn('../bin/hanse', args, { env, timeout: 120_000 })
  let text = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', data => (text += String(data)))
  return { printed: () => text, result: new Promise(resolve => child.once('close', code => resolve(`${text}exit ${code}`))) }
}

const hanse = (...args: string[]) => start(...args).result
const admin = (...args: string[]) => hanse(...args, '--operator-token-file', join(node.folder, 'operator.token'))
const find = (pattern: RegExp, text: string) => pattern.exec(text)?.[0] ?? `not in: ${text}`

async function enterPassword(page: Page): Promise<void> {
  await page.locator('[name=login]').fill('ann')
  await page.locator('[name=password]').fill('any')
  await page.getByRole('button', { name: 'Sign-in' }).click()
  await page.getByRole('button', { name: 'Continue' }).click()
}

async function login(page: Page, atProvider = enterPassword): Promise<string> {
  const { result } = start('login', 'production', '--server', server)
  await expect.poll(() => existsSync(join(home, 'opened'))).toBe(true)
  await page.goto(readFileSync(join(home, 'opened'), 'utf8'))
  await atProvider(page)
  await expect(page.getByText('return to the terminal')).toBeVisible()
  return result
}

async function expectAnn(page: Page): Promise<void> {
  await page.getByText('Account', { exact: true }).click()
  await expect(page.getByText(/\bann\b/).first()).toBeVisible()
}

test('a viewer signs in with the browser, and opens the web UI', async ({ page }) => {
  expect(await login(page)).toMatch(/ann, authenticated by oidc .*\nrole: viewer\ncontext production .*\nexit 0/)
  expect(await hanse('get', 'nodes')).toContain('exit 0')
  expect(await hanse('token', 'list')).toContain('exit 6')
  const response = await page.goto(find(/https:\S+/, await hanse('ui')))
  expect((await response?.securityDetails())?.issuer).toBe('ca')
  await expectAnn(page)
})

test('the web UI signs in with the same client', async ({ page }) => {
  await page.goto(`https://${server}/ui/`)
  await page.getByRole('button', { name: /corp/ }).click()
  await enterPassword(page)
  await expectAnn(page)
})

test('the device flow signs in, with a pin in place of the certificate', async ({ page }) => {
  const pin = find(/[0-9a-f]{64}/, await admin('context', 'ca', '-o', 'name'))
  const { printed, result } = start('login', '--device', '--server', new URL(node.origin).host, '--pin', pin)
  await expect.poll(printed).toContain('user_code=')
  await page.goto(find(/https:\S+/, printed()))
  await expect(page.getByText(find(/[A-Z]{4}-[A-Z]{4}/, printed()))).toBeVisible()
  await page.getByRole('button', { name: 'Continue' }).click()
  await enterPassword(page)
  expect(await result).toMatch(/role: viewer\ncontext .*\nexit 0/)
})

test('a cancelled login saves nothing', async ({ page }) => {
  expect(await login(page, () => page.getByText('Cancel').click())).toMatch(/access_denied.*exit 6/s)
  expect(await hanse('context', 'list')).toContain('there are no contexts')
})

test('concurrent commands refresh once, and get the new groups', async ({ page }) => {
  issuer.seconds = 1
  await login(page)
  const { expiry } = JSON.parse(readFileSync(join(home, '.config/hanse/production.login.json'), 'utf8')) as { expiry: string }
  await expect.poll(Date.now).toBeGreaterThan(Date.parse(expiry))
  issuer.seconds = 3600
  issuer.refreshes = 0
  issuer.groups.set('ann', ['admin'])
  for (const result of await Promise.all(Array.from({ length: 8 }, () => hanse('whoami')))) expect(result).toContain('role: admin')
  expect(issuer.refreshes).toBe(1)
})

test('a deleted account loses its session', async ({ page }) => {
  issuer.seconds = 1
  await login(page)
  issuer.groups.delete('ann')
  await expect.poll(() => hanse('whoami')).toMatch(/run 'hanse login production'.*exit 6/s)
})

test('a logout also ends a copy of the session', async ({ page }) => {
  issuer.seconds = 1
  await login(page)
  cpSync(home, `${home}-copy`, { recursive: true })
  expect(await hanse('logout')).toBe('signed out of context production\nexit 0')
  expect(await hanse('token', 'create', 'node')).toMatch(/not signed in.*exit 6/s)
  cpSync(`${home}-copy`, home, { recursive: true })
  await expect.poll(() => hanse('whoami')).toContain('invalid_grant')
})

test('the tokens of an admin who leaves are shown and revoked', async ({ page }) => {
  issuer.groups.set('ann', ['admin'])
  await login(page)
  const create = async (...flags: string[]) => {
    const output = await hanse('token', 'create', 'operator', '--role', 'admin', ...flags)
    expect(output).toContain('exit 0')
    return find(/hanse-operator-\S+/, output)
  }
  const dependent = await create()
  const first = await create('--independent')
  const second = await create('--operator-token', first)
  const deletion = await admin('delete', 'rolebinding/admin')
  expect(deletion).toContain('tokens are revoked with their creator')
  expect(deletion).toMatch(/tokens stay valid .*user:corp\/ann/)
  expect(await hanse('whoami', '--operator-token', dependent)).toContain('was revoked')
  await expect.poll(() => admin('check')).toContain('token-orphaned')
  expect(await admin('token', 'revoke', '--owner', 'user:corp/ann')).toContain('exit 0')
  for (const token of [first, second]) expect(await hanse('whoami', '--operator-token', token)).toContain('was revoked')
  await expect.poll(() => admin('check')).not.toContain('token-orphaned')
})

test('a bad certificate file is reported, and a new one is served', async ({ browser }) => {
  const served = async () => {
    const page = await browser.newPage()
    const details = await (await page.goto(`https://${server}/ui/`))?.securityDetails()
    await page.close()
    return details?.subjectName
  }
  writeFileSync(join(folder, 'web.key'), 'truncated')
  await expect.poll(() => admin('check'), { timeout: 60_000 }).toContain('--rest-cert')
  expect(await served()).toBe('web')
  certify(folder, 'web', 'renewed')
  await expect.poll(served, { timeout: 60_000 }).toBe('renewed')
  await expect.poll(() => admin('check'), { timeout: 60_000 }).not.toContain('--rest-cert')
})
