// The page of a real federation, for visitors whose reads are limited to a namespace.

import { expect, test } from '@playwright/test'
import { hanse } from './faults'
import { serve } from './server'

test('a limited reader sees only its namespace, and no view is denied', async ({ browser }) => {
  test.setTimeout(300_000)
  const federation = await serve()
  try {
    for (const namespace of ['shop', 'bank']) {
      const flags = ['--role', 'viewer', '--namespace', namespace, '--limit-reads']
      const token = /hanse-operator-\S+/.exec(await hanse(federation, 'token', 'create', 'operator', ...flags))?.[0]
      const site = federation.admin.split('#')[0]
      const page = await browser.newPage()
      const denied: string[] = []
      page.on('response', response => response.status() === 403 && denied.push(response.url()))
      const views = ['services', 'policies', 'graph', 'map?cluster=eu', 'matrix', 'trust', 'timeline', 'federation', '']
      let text = ''
      for (const view of [...views, `services/${namespace}/stock`]) {
        await page.goto(`${site}${view}#token=${token}`, { waitUntil: 'networkidle' })
        await expect(page.getByText(`Your role shows only these namespaces: ${namespace}`)).toBeVisible()
        text += await page.locator('main').innerText()
      }
      expect(text.includes('shop/')).toBe(namespace === 'shop')
      expect(denied).toEqual([])
      await page.close()
    }
  } finally {
    await federation.stop()
  }
})
