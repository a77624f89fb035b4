// The first screen during an incident of e2e/truth, which runs this test with 'make e2e-truth UI=1'.

import { expect, test } from '@playwright/test'
import { faults } from './keyboard'

const { HANSE_PAGE: address = '', HANSE_ORIGIN: pattern = '' } = process.env

test.skip(!address, 'only during an incident of e2e/truth')

test('the first screen names the origin', async ({ page }) => {
  await page.goto(address)
  const origin = page.locator('#origin')
  // The pattern is for the first line of 'hanse status', in which the origin follows a semicolon.
  await expect.poll(async () => `; ${await origin.textContent()}`, { timeout: 45_000 }).toMatch(new RegExp(pattern))
  await expect(origin).toBeInViewport({ ratio: 1 })
  await expect(page.getByRole('heading', { level: 1 })).not.toHaveText('All is well')
  expect(await faults(page)).toEqual([])
})
