// Sign-in with OpenID Connect: a real node, and a small provider that e2e/page runs beside it.

import { expect, test, type Page, type Route } from '@playwright/test'
import { faults } from './keyboard'
import { serve, type Server } from './server'

let node: Server

test.beforeAll(async () => {
  test.setTimeout(180_000)
  node = await serve('-sign-in')
})

test.afterAll(() => node?.stop())

const heading = { level: 1 } as const
const button = { name: 'Sign in with corp' } as const

/** signIn begins at a view, and gives the provider an answer. */
async function signIn(page: Page, view: string, answer: string): Promise<void> {
  await page.goto(node.page + view)
  await page.getByRole('button', button).click()
  await page.getByRole('link', { name: answer, exact: true }).click()
}

test('somebody signs in by a provider, is back at his view, and leaves nothing behind', async ({ page }) => {
  await signIn(page, 'timeline?find=eu', 'I am ana')
  await expect(page.getByRole('heading', heading)).toHaveText('Timeline')
  expect(page.url()).toBe(node.page + 'timeline?find=eu')
  await page.reload()
  await page.getByText('Account', { exact: true }).click()
  await expect(page.getByText(`Signed in with oidc ${node.provider}`)).toBeVisible()
  await expect(page.getByText('Name in the audit log: ana')).toBeVisible()
  expect(await page.evaluate(() => Object.keys(sessionStorage))).toEqual(['hanse.token'])
  await page.getByRole('button', { name: 'Sign out' }).click()
  await expect(page.getByRole('button', button)).toBeVisible()
  expect(await page.evaluate(() => sessionStorage.length + localStorage.length + document.cookie.length)).toBe(0)
  expect(await faults(page)).toEqual([])
})

test('when the token ends, the page says so, and signs in again', async ({ page }) => {
  await signIn(page, 'trust', 'I am ana for a moment')
  await expect(page.getByRole('heading', heading)).toHaveText('Trust')
  await expect(page.getByRole('alert')).toHaveText('Your session has expired: sign in again to continue.', { timeout: 40_000 })
  await page.getByRole('button', button).click()
  await page.getByRole('link', { name: 'I am ana', exact: true }).click()
  await expect(page.getByRole('heading', heading)).toHaveText('Trust')
})

test('who is refused by the provider reads why', async ({ page }) => {
  await signIn(page, '', 'I do not say')
  await expect(page.getByRole('alert')).toContainText('corp did not sign you in: access denied')
  expect(page.url()).toBe(node.page)
})

test('an answer that nobody has asked for signs nobody in', async ({ page }) => {
  await page.goto(`${node.page}?code=stolen&state=guessed`)
  await expect(page.getByRole('alert')).toContainText('This sign-in was not started in this tab')
  expect(page.url()).toBe(node.page)
  // The same while a sign-in is under way: the state is another.
  await page.getByRole('button', button).click()
  await expect(page.getByRole('heading', heading)).toHaveText('Who are you?')
  let traded = false
  await page.route('**/token', route => ((traded = true), route.continue()))
  await page.goto(`${node.page}?code=stolen&state=guessed`)
  await expect(page.getByRole('alert')).toContainText('This sign-in was not started in this tab')
  expect(traded).toBe(false)
})

test('without a credential the node tells of its providers what a browser needs, and no more', async ({ request }) => {
  const told = await request.get(node.page + 'providers.json')
  const pin: unknown = expect.stringMatching(/^[0-9a-f]{64}$/)
  expect(await told.json()).toEqual([{ name: 'corp', issuer: node.provider, clientId: 'hanse', pin }])
})

const elsewhere = { 'access-control-allow-origin': '*' }
const says = (json: unknown, status = 200) => (route: Route) => route.fulfill({ status, headers: elsewhere, json })
const described = (more: object) => (route: Route) =>
  says({ issuer: node.provider, authorization_endpoint: `${node.provider}/authorize`, token_endpoint: `${node.provider}/token`, ...more })(route)

for (const [name, answer, text] of [
  ['is away', (route: Route) => route.abort(), 'corp cannot be reached: it is down, or does not allow cross-origin requests from https://127.0.0.1'],
  ['has trouble', says({}, 503), 'corp did not return its OpenID configuration: status 503'],
  ['answers with a page', (route: Route) => route.fulfill({ headers: elsewhere, body: '<html>' }), 'corp returned invalid JSON'],
  ['is another', described({ issuer: 'https://login.example.org' }), 'corp reports an issuer other than'],
  ['would run a script', described({ authorization_endpoint: 'javascript:alert(1)' }), 'corp has no valid HTTPS sign-in endpoints'],
  ['has its tokens elsewhere', described({ token_endpoint: 'https://tokens.example.org/' }), 'corp issues tokens at https://tokens.example.org, which the web UI may not contact'],
] as const) {
  test(`a provider that ${name} is told of in words, before anybody leaves`, async ({ page }) => {
    await page.route('**/.well-known/openid-configuration', answer)
    await page.goto(node.page)
    await page.getByRole('button', button).click()
    await expect(page.getByRole('alert')).toContainText(text)
    expect(page.url()).toBe(node.page)
  })
}

const jwt = (claims: object): string => ['{"alg":"EdDSA","kid":"1"}', JSON.stringify(claims), 'nobody'].map(part => Buffer.from(part).toString('base64url')).join('.')

for (const [name, told, text] of [
  ['refuses the code', () => says({ error: 'invalid_grant', error_description: 'The code is too old' }, 400), 'corp returned no token: The code is too old'],
  ['gives no token', () => says({}), 'corp returned no ID token'],
  ['gives nonsense', () => says({ id_token: 'a.b.c' }), 'corp returned a malformed token'],
  ["gives another sign-in's token", () => says({ id_token: jwt({ nonce: 'other' }) }), 'corp returned a token for a different sign-in'],
  [
    'gives a token that it has not signed',
    (nonce: string) => says({ id_token: jwt({ nonce, iss: node.provider, aud: 'hanse', sub: 'ana', exp: 4e9 }) }),
    'its signature is invalid',
  ],
] as const) {
  test(`a provider that ${name} signs nobody in`, async ({ page }) => {
    await page.goto(node.page)
    await page.getByRole('button', button).click()
    await expect(page.getByRole('heading', heading)).toHaveText('Who are you?')
    const nonce = new URL(page.url()).searchParams.get('nonce') ?? ''
    await page.route('**/token', told(nonce))
    await page.getByRole('link', { name: 'I am ana', exact: true }).click()
    await expect(page.getByRole('alert')).toContainText(text)
    await expect(page.getByRole('button', button)).toBeVisible()
  })
}
