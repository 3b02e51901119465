// What is left in a browser after a session has ended.
import type { Page } from 'playwright-core';
import { describe, expect, test } from 'vitest';
import { chromiumMissing, inspect, openPage, submitLogin } from '../../support/browser.ts';
import { mockVisits, USERS } from '../../support/dashboard-visit.ts';
import { MockCluster } from '../../support/mock-cluster.ts';
import { mockUser, withFeatures } from '../../support/mock-dashboard.ts';

const DRAFT = 'token: typed-by-alice';
const editorOf = (page: Page) => page.getByRole('textbox', { name: 'Cluster configuration' });

async function typeDraft(page: Page): Promise<void> {
  await openPage(page, 'Configuration');
  await editorOf(page).fill(DRAFT);
  await page.evaluate('window.leftOver = true');
}

async function expectNothingLeft(page: Page): Promise<void> {
  await page.getByRole('banner').getByText('viewer').waitFor();
  expect(await page.evaluate('[window.leftOver, localStorage.length, sessionStorage.length]')).toEqual([
    undefined,
    0,
    0,
  ]);
  expect(await page.getByRole('dialog').count()).toBe(0);
  await openPage(page, 'Configuration');
  expect(await editorOf(page).inputValue()).toContain('ttl: 30');
}

describe.skipIf(chromiumMissing !== undefined)('the next viewer finds nothing of an operator', () => {
  const visit = mockVisits();

  test('after a logout, in any tab', async () => {
    const { page, url } = await visit(withFeatures(new MockCluster()));
    const other = await page.context().newPage();
    await other.goto(url);
    await typeDraft(other);
    await other.getByRole('button', { name: 'Review changes' }).click();
    await other.getByRole('dialog').waitFor();
    await typeDraft(page);
    await openPage(page, 'Sessions');
    await page.getByRole('button', { name: 'Log out' }).click();
    await other.getByLabel('Password').waitFor();
    await submitLogin(page, 'victor', 'secret');
    for (const tab of [page, other]) await expectNothingLeft(tab);
  });

  test('after a logout that has failed at first, and has said so', async () => {
    const { page } = await visit(withFeatures(new MockCluster()));
    await typeDraft(page);
    await page.route('**/api/logout', (route) => route.abort(), { times: 1 });
    await page.getByRole('button', { name: 'Log out' }).click();
    await page.getByRole('alert').getByText('The logout failed').waitFor();
    await inspect(page, 'logout-failed');
    await page.getByRole('button', { name: 'Log out' }).click();
    await submitLogin(page, 'victor', 'secret');
    await expectNothingLeft(page);
  });

  test('after the server has ended the session', async () => {
    const users = [...USERS];
    const { page } = await visit(withFeatures(new MockCluster()), users);
    await typeDraft(page);
    users[0] = mockUser('alice', 'operator', 'another');
    await submitLogin(page, 'victor', 'secret');
    await expectNothingLeft(page);
  });
});
