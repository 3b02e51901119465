// Actions whose outcome depends on what a real cluster does meanwhile, in Chromium.
import type { Page } from 'playwright-core';
import { describe, expect, onTestFinished, test } from 'vitest';
import { MONITOR_ERRORS } from '../../../src/errors/features/monitor.ts';
import { chromiumMissing, launchBrowser, logIn, newProfile, openPage } from '../../support/browser.ts';
import { LONG_LEASE, shareCluster, startMembers } from '../../support/cluster-fixtures.ts';
import { dashboardCluster, dashboardUrl, PASSWORD } from '../../support/dashboard-cluster.ts';
import type { TestCluster } from '../../support/kornak-cluster.ts';

const options = await dashboardCluster();

describe.skipIf(chromiumMissing !== undefined)('an operator in the dashboard', () => {
  let cluster: TestCluster;
  shareCluster({ ...options, dcs: { synchronous_mode: true, kornak: LONG_LEASE } }, async (started) => {
    cluster = started;
    await startMembers(cluster);
  });

  async function visit(): Promise<Page> {
    const browser = await launchBrowser();
    onTestFinished(() => browser.close());
    return logIn(await newProfile(browser, []), await dashboardUrl(await cluster.healthy()), 'alice', PASSWORD);
  }

  test('does not end a transaction that began after the plan was shown', async () => {
    const page = await visit();
    const client = (await cluster.primary()).client(300_000);
    client.on('error', () => undefined);
    onTestFinished(() => client.end());
    await client.connect();
    await client.query("set application_name = 'checkout'; begin; select 'first'");
    await openPage(page, 'Sessions');
    const dialog = page.getByRole('dialog');
    const plan = async (query: string): Promise<void> => {
      await page.getByRole('row').filter({ hasText: query }).getByRole('button', { name: 'End…' }).click();
      await dialog.getByText('application checkout').waitFor();
    };
    await plan("'first'");
    await client.query('commit');
    await client.query("begin; select 'second'");
    await dialog.getByRole('button', { name: 'End session' }).click();
    await dialog.getByText(MONITOR_ERRORS.sessionChanged.code).waitFor();
    await page.keyboard.press('Escape');

    await client.query("select 'third'");
    await plan("'third'");
    await dialog.getByRole('button', { name: 'End session' }).click();
    await dialog.getByText(/^Succeeded/).waitFor();
    await expect(client.query('commit')).rejects.toThrow(/terminat|not queryable/);
    await page.keyboard.press('Escape');
    await openPage(page, 'Events');
    await page.getByText('accepted a request to end session').waitFor();
  });

  test('reads why a value is refused, in words that fit the page', async () => {
    const page = await visit();
    await openPage(page, 'Configuration');
    const editor = page.getByRole('textbox', { name: 'Cluster configuration' });
    for (const parameters of ['work_mem: lots', 'max_connections: lots', 'max_connections: 3, work_mem: lots']) {
      await editor.fill(`synchronous_mode: true\npostgresql: {parameters: {${parameters}}}`);
      await page.getByRole('button', { name: 'Review changes' }).click();
      const dialog = page.getByRole('dialog');
      await dialog.getByText('review the changes again').waitFor({ timeout: 60_000 });
      expect.soft(await dialog.innerText()).not.toMatch(/above|--no-trial|is used|corrected|left out|the command/);
      await page.keyboard.press('Escape');
    }
  });

  test('switches over to the asynchronous replica', async () => {
    const page = await visit();
    await page.getByRole('heading', { name: /would lose no data/ }).waitFor();
    const sync = await cluster.storeValue('sync');
    const candidate = cluster.members.find(({ name }) => sync?.includes(name) === false)?.name ?? '';
    await openPage(page, 'Actions');
    await page.getByLabel('New primary').selectOption(candidate);
    await page.getByRole('button', { name: 'Switch over' }).click();
    await page.getByRole('dialog').getByRole('button', { name: 'Switch over' }).click();
    await page.getByRole('dialog').getByText('Succeeded').waitFor({ timeout: 90_000 });
    expect((await cluster.primary()).name).toBe(candidate);
    await page.keyboard.press('Escape');
    await openPage(page, 'Overview');
    await page.getByRole('link', { name: new RegExp(`to ${candidate}.*by alice`) }).waitFor();
  });
});
