// The pictures of docs/operations/observability.md: 'make e2e-ui TEST=pictures PICTURES=1' takes them anew.

import { shop } from './graphs'
import { answer, struck, test } from './made'

test.skip(!process.env.PICTURES, 'only when pictures are wanted')

for (const { name, view, colorScheme } of [
  { name: 'ui-now', view: '', colorScheme: 'light' },
  { name: 'ui-map-dark', view: 'map', colorScheme: 'dark' },
] as const) {
  test(`pictures: ${name}`, async ({ page, site }) => {
    await page.emulateMedia({ colorScheme })
    await page.setViewportSize({ width: 1000, height: 640 })
    await answer(page, { '/v1/overview': struck, '/v1/graph': shop })
    await page.goto(site + view)
    await page.getByText('as seen by node fed-1').waitFor()
    if (!view) await page.getByRole('group', { name: 'Service graph' }).waitFor()
    await page.screenshot({ path: `../docs/images/${name}.png` })
  })
}
