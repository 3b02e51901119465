// The remaining actions, an etcd outage and `kornakctl dashboard`, in Chromium against a real cluster.
import type { Browser, Page } from 'playwright-core';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { DASHBOARD_ERRORS } from '../../../src/errors/features/dashboard.ts';
import { bootstrapWithBackups } from '../../../lab/backup/repository.ts';
import { backupsReady, HAS_PGBACKREST } from '../../support/backups.ts';
import {
  chromiumMissing,
  launchBrowser,
  logIn,
  newProfile,
  openPage,
  PAGES,
  screenshot,
} from '../../support/browser.ts';
import { LONG_LEASE, shareCluster, startMembers } from '../../support/cluster-fixtures.ts';
import { dashboardCluster, dashboardUrl, localDashboard, PASSWORD } from '../../support/dashboard-cluster.ts';
import { expectEvent } from '../../support/events.ts';
import { PASSWORDS, type TestCluster, until } from '../../support/kornak-cluster.ts';

const options = await dashboardCluster();

describe.skipIf(chromiumMissing !== undefined)('the dashboard of a real cluster', () => {
  let cluster: TestCluster;
  let browser: Browser;
  beforeAll(async () => {
    browser = await launchBrowser();
    return () => browser.close();
  });
  shareCluster(
    { ...options, dcs: { synchronous_mode: true, failsafe_mode: true, kornak: LONG_LEASE } },
    async (started) => {
      cluster = started;
      if (HAS_PGBACKREST) await bootstrapWithBackups(cluster);
      await startMembers(cluster);
    },
  );

  async function visit(url?: string, user = 'alice', password = PASSWORD): Promise<Page> {
    const problems: string[] = [];
    const profile = await newProfile(browser, problems);
    onTestFinished(async () => {
      await profile.close();
      expect(problems).toEqual([]);
    });
    const leader = await cluster.healthy();
    const page = await logIn(profile, url ?? (await dashboardUrl(leader)), user, password);
    await page.getByRole('heading', { name: /would lose no data/ }).waitFor();
    return page;
  }

  /** Opens the plan with one button, confirms it with another, and waits for the success. */
  async function perform(page: Page, opener: string | RegExp, verb: string): Promise<void> {
    await page.getByRole('button', { name: opener }).click();
    const dialog = page.getByRole('dialog');
    await dialog.getByRole('listitem').first().waitFor({ timeout: 60_000 });
    await screenshot(page, `real-plan-${verb}`);
    await dialog.getByRole('button', { name: verb }).click();
    await dialog.getByText(/^(Succeeded in|Failed after)/).waitFor({ timeout: 180_000 });
    await screenshot(page, `real-result-${verb}`);
    expect(await dialog.innerText()).toContain('Succeeded');
    await page.keyboard.press('Escape');
  }

  test('validates a parameter on a member, shows the pending restart, and rolls it out', async () => {
    const page = await visit();
    await openPage(page, 'Configuration');
    const editor = page.getByRole('textbox', { name: 'Cluster configuration' });
    const withParameter = async (line: string): Promise<void> => {
      const yaml = await editor.inputValue();
      await editor.fill(
        yaml
          .replace(/^ {4}huge_pages:.*\n/m, '')
          .replace(/^postgresql:\n( {2}parameters:\n)?/m, `postgresql:\n  parameters:\n    ${line}\n`),
      );
    };
    await withParameter('huge_pages: sometimes');
    await page.getByRole('button', { name: 'Review changes' }).click();
    await page.getByRole('dialog').getByRole('alert').waitFor({ timeout: 60_000 });
    await screenshot(page, 'real-plan-refused');
    expect(await page.getByRole('button', { name: 'Apply' }).isDisabled()).toBe(true);
    await page.keyboard.press('Escape');

    await withParameter("huge_pages: 'off'");
    await perform(page, 'Review changes', 'Apply');
    await page.getByRole('region', { name: 'Pending restarts' }).getByText('huge_pages').nth(2).waitFor();
    await screenshot(page, 'real-pending');
    await perform(page, 'Rolling restart', 'Restart');
    await cluster.healthy();
    for (const member of cluster.members) expect(await member.show('huge_pages')).toBe('off');
    await expectEvent(cluster, /edit-config postgresql.parameters.*alice \(dashboard\)/);
  });

  test('pauses, resumes and reinitializes through kornakctl dashboard', async () => {
    const { program, url, user, password } = await localDashboard(cluster);
    const page = await visit(url, user, password);
    await openPage(page, 'Actions');
    await perform(page, 'Pause…', 'Pause');
    expect(await cluster.storeValue('config')).toContain('"pause":true');
    await perform(page, 'Resume…', 'Resume');

    const replica = cluster.member(await page.getByLabel('Replica').inputValue());
    const clones = async () => (await replica.api('/kornak/explain')).text.split('member.cloned').length;
    const before = await clones();
    await perform(page, 'Reinitialize…', 'Reinitialize');
    expect(await clones()).toBeGreaterThan(before);
    await screenshot(page, 'real-actions');
    program.signal('SIGINT');
    expect(await program.ended).toBe('code 0');
  });

  test.skipIf(!HAS_PGBACKREST)('takes a backup, and shows the range that it makes restorable', async () => {
    const page = await visit();
    await backupsReady(await cluster.primary());
    await openPage(page, 'Backups');
    await perform(page, /Back up now|Take the first backup/, 'Back up');
    await page.getByRole('region', { name: 'Backups' }).getByText('Usable').first().waitFor();
    await page.locator('.lane .range').waitFor();
    await expectEvent(cluster, /Full backup: succeeded.*alice \(dashboard\)/);
  });

  test("shows real statistics, and none of the members' secrets", async () => {
    const leader = await cluster.healthy();
    await leader.sql('create table if not exists "<b>orders</b>" as select 1 as id');
    const page = await visit();
    const responses: Promise<string>[] = [];
    page.on('response', (response) => responses.push(response.text().catch(() => '')));
    for (const title of PAGES) {
      await openPage(page, title);
      await screenshot(page, `real-${title}`);
    }
    await openPage(page, 'Performance');
    await page.getByRole('button', { name: 'Current statistics' }).click();
    await page.getByText('kornakctl stats queries --enable').first().waitFor();
    await page.getByRole('button', { name: 'Tables' }).click();
    await page.getByText('<b>orders</b>').waitFor();
    await page.getByRole('button', { name: 'Locks' }).click();
    await page.getByText('No session waits for a lock').waitFor();
    await page.getByRole('button', { name: 'All charts' }).click();
    await page.locator('section', { hasText: 'Transactions per second' }).getByText(leader.name).first().waitFor();

    const received = (await Promise.all(responses)).join('\n');
    expect(received).toContain('kornak.dashboard.users');
    for (const secret of ['scrypt:', ...Object.values(PASSWORDS)]) expect(received).not.toContain(secret);
  });

  test('keeps working while etcd is down', async () => {
    const page = await visit();
    const leader = await cluster.primary();
    await cluster.etcd.stop();
    await page.getByRole('heading', { name: /running while etcd is unreachable/ }).waitFor();
    await page.getByText('Failsafe mode').waitFor();
    expect(await page.getByTestId('leader').innerText()).toContain(leader.name);
    await screenshot(page, 'real-no-etcd');
    await openPage(page, 'Events');
    await cluster.others(leader)[0]?.killPostgres();
    // Neither the leader nor the replica can store its event.
    await page.getByText('failsafe.began').waitFor();
    const entries = page.locator('.entry').filter({ hasText: /postgres\.started|failsafe\.began/ });
    await entries.first().getByText('postgres.started').waitFor();
    await screenshot(page, 'real-no-etcd-events');
    await openPage(page, 'Configuration');
    await page.getByText('postgresql.data_dir').waitFor();
    await openPage(page, 'Actions');
    expect(await page.getByRole('button', { name: 'Pause' }).isDisabled()).toBe(true);
    await screenshot(page, 'real-no-etcd-actions');

    await cluster.etcd.heal();
    await page.getByText('etcd is unreachable.').waitFor({ state: 'detached' });
    await until('the end of failsafe mode is stored', async () =>
      (await cluster.ctl('events')).stdout.includes('left failsafe mode and is still the leader'),
    );
  });

  test('stays on loopback when a reload asks for all addresses without TLS', async () => {
    const member = cluster.member('pg2');
    const url = await dashboardUrl(member);
    await member.edit({ kornak: { dashboard: { listen: `0.0.0.0:${new URL(url).port}` } } });
    member.signal('SIGHUP');
    await until('the problem is logged', async () =>
      (await member.log()).includes(DASHBOARD_ERRORS.loopbackWithoutTls.code),
    );
    expect((await member.api('/kornak/dashboard/status')).json).toMatchObject({ url, login_required: true });
  });
});
