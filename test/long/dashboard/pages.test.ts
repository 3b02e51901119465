// Every page in Chromium, against a cluster in memory.
import { readFileSync } from 'node:fs';
import type { Page } from 'playwright-core';
import { describe, expect, test } from 'vitest';
import { localProxyConfig } from '../../../src/client/connect/local-proxy.ts';
import { recipeFor } from '../../../src/client/connect/recipe.ts';
import { siteLosses } from '../../../src/core/explain/site-loss.ts';
import { emptyStatus } from '../../../src/features/backup/report.ts';
import { crowdingOf } from '../../../src/features/routing/crowding.ts';
import type { ProxyStatus } from '../../../src/features/routing/status.ts';
import { endpointsOf } from '../../../src/setup/render/endpoints-file.ts';
import { chromiumMissing, DESKTOP, inspect, openPage, PAGES, PHONE, submitLogin } from '../../support/browser.ts';
import { mockVisits, USERS } from '../../support/dashboard-visit.ts';
import { MockCluster } from '../../support/mock-cluster.ts';
import {
  MARKUP,
  mockOutage,
  mockUser,
  NO_ALERTS,
  NO_FINDINGS,
  probeResults,
  serveMock,
  withFeatures,
} from '../../support/mock-dashboard.ts';
import { sessionList } from '../../support/session-rows.ts';
import { specOf } from '../../unit/setup/fixtures.ts';

describe.skipIf(chromiumMissing !== undefined)('the pages', () => {
  const visit = mockVisits();

  async function inspectAll(page: Page, state: string): Promise<void> {
    const looks = [
      [state === 'healthy' ? 'light' : 'dark', DESKTOP],
      [state === 'healthy' ? 'dark' : 'light', PHONE],
    ] as const;
    for (const [colorScheme, size] of looks) {
      await page.emulateMedia({ colorScheme });
      await page.setViewportSize(size);
      for (const title of PAGES) {
        await openPage(page, title);
        await inspect(page, `${state}-${size === PHONE ? 'phone' : colorScheme}-${title}`);
      }
    }
  }

  test('show a full PgBouncer, and who has filled it', async () => {
    const cluster = withFeatures(new MockCluster());
    const largestClientGroup = { count: 5_800, user: 'shop', database: 'shop', application: MARKUP };
    const proxies = [100, 95, 10].map((clientsUsedPercent, index): ProxyStatus => {
      const usage = { clientLimit: 6_000, clientsUsedPercent, largestClientGroup };
      return { kind: 'pgbouncer', router: `pg${index + 1}`, address: '', state: 'ok', upstream: 'here', ...usage };
    });
    const crowded = proxies.flatMap((proxy) => crowdingOf(proxy, 90) ?? []);
    cluster.routes['GET /kornak/routing/status'] = () => ({ proxies });
    cluster.routes['GET /kornak/monitor/sessions'] = () => ({
      ...sessionList(),
      crowded_proxies: crowded.map(({ isFull, text }) => ({ is_full: isFull, summary: text })),
    });
    const { page } = await visit(cluster);
    await page.locator('.node-critical').getByText('PgBouncer is full').waitFor();
    await page.locator('.node-warning').getByText('PgBouncer is nearly full').waitFor();
    await inspect(page, 'full-pooler-Overview');
    await openPage(page, 'Sessions');
    expect(await page.getByRole('alert').innerText()).toContain(`the application ${MARKUP}, as user shop`);
    await inspect(page, 'full-pooler-Sessions');
  });

  test('are accessible in both themes and on a phone while the cluster is healthy', async () => {
    const { page } = await visit(withFeatures(new MockCluster()));
    await page.getByText('The cluster is healthy, and a failover now would lose no data.').waitFor();
    await page.getByRole('row', { name: /pg1.*55%.*GB.*40 of 100/ }).waitFor();
    await inspectAll(page, 'healthy');
  });

  test('say why each kept backup is kept, until when, and how much room they take', async () => {
    const { page } = await visit(withFeatures(new MockCluster()));
    await openPage(page, 'Backups');
    for (const text of ['"before-upgrade"', 'You release it', 'with PostgreSQL 14', /^monthly \d/, /GB, not counting/])
      await page.getByText(text).waitFor();
    await page
      .getByRole('cell', { name: /\d\d:\d\d UTC/ })
      .first()
      .waitFor();
    await inspect(page, 'kept-backups');
  });

  test('show the availability, and each outage of the last 24 hours', async () => {
    const cluster = withFeatures(new MockCluster());
    const rejected =
      'PostgreSQL rejects the login: pg_hba.conf rejects connection for host "10.0.0.12", user "kornak_probe"';
    const outages = [
      ...[19, 15, 14].map((hours) => mockOutage(hours, 3, 'the cluster had no primary')),
      mockOutage(9, 600, rejected),
      { ...mockOutage(4, 1, ''), planned: 'switchover' },
      mockOutage(0.01, undefined, MARKUP),
    ];
    cluster.routes['GET /kornak/probe/status'] = () => probeResults(outages, 20);
    const { page } = await visit(cluster);
    for (const text of [/^99\.\d+%$/, 'Writes are failing', 'Planned switchover', MARKUP])
      await page.getByText(text).waitFor();
    await inspect(page, 'availability');
    await page.setViewportSize(PHONE);
    await page.emulateMedia({ colorScheme: 'dark' });
    await inspect(page, 'availability-phone');
    await page.getByRole('button', { name: 'Show all 6' }).click();
    await expect.poll(() => page.getByRole('region', { name: 'Outages' }).locator('tbody tr').count()).toBe(6);
  });

  test('show the time that nobody observed as unknown, within an outage and by itself', async () => {
    const cluster = withFeatures(new MockCluster());
    const outage = mockOutage(3, 4, 'the cluster had no primary');
    const ending = (seconds: number, endMs: number) => ({
      started_at: new Date(endMs - 1000 * seconds).toISOString(),
      ended_at: new Date(endMs).toISOString(),
    });
    const { history, ...status } = probeResults([outage]);
    const gaps = [ending(88, Date.parse(outage.started_at)), ending(3_600, Date.now() - 3_000_000)];
    cluster.routes['GET /kornak/probe/status'] = () => ({ ...status, history: { ...history, gaps } });
    const { page } = await visit(cluster);
    const rows = page.getByRole('region', { name: 'Outages' }).getByRole('row');
    await rows.filter({ hasText: /Up to 1 min 32 s.*Not observed from.*\(1 min 28 s\)/ }).waitFor();
    await rows.filter({ hasText: /Unknown.*\(1 h\)/ }).waitFor();
    await page.getByText('95.726%').waitFor();
    await inspect(page, 'unknown');
    await page.setViewportSize(PHONE);
    await inspect(page, 'unknown-phone');
  });

  test("lead with the clients' outage, and label the agents' figure", async () => {
    const { page } = await visit(withFeatures(new MockCluster()));
    await page.getByRole('region', { name: 'Outages' }).getByText('2.3 s').waitFor();
    for (const title of ['Overview', 'Events'] as const) {
      await openPage(page, title);
      await page.getByText(/^Clients could not write for about 2\.3 sFailure to promotion: 1\.9 s$/).waitFor();
      await inspect(page, `figures-${title}`);
    }
  });

  test('show the load balancer, and a virtual IP that several hosts have', async () => {
    const cluster = withFeatures(new MockCluster());
    cluster.routes['GET /kornak/dashboard/status'] = () => ({
      url: null,
      login_required: true,
      problem: null,
      load_balancer: 'shop-0123456789abcdef.balancer.eu-central-1.example.com',
      virtual_ip: { address: '10.0.0.100', is_held: true },
    });
    const { page } = await visit(cluster);
    for (const text of ['Load balancer', 'Not verified', 'On several hosts', '10.0.0.100 on pg1, pg2, pg3'])
      await page.getByRole('list', { name: 'Addresses for clients' }).getByText(text).waitFor();
    await inspect(page, 'addresses');
    await page.setViewportSize(PHONE);
    await inspect(page, 'addresses-phone');
  });

  test('show the settings for the chosen driver, or why there are none', async () => {
    const { page } = await visit(new MockCluster());
    await openPage(page, 'Connect');
    await page.getByLabel('Driver').selectOption('django');
    await page.getByRole('button', { name: 'Read-only' }).click();
    await page.getByText('"target_session_attrs": "prefer-standby"').waitFor();
    await inspect(page, 'connect');
    await page.setViewportSize(PHONE);
    await inspect(page, 'connect-phone');
    await page.getByRole('button', { name: 'Pooled' }).click();
    await page.getByText('KN2282').waitFor();
  });

  test("offer the local proxy's file and the CA's certificate", async () => {
    const { page } = await visit(new MockCluster());
    const endpoints = endpointsOf({ spec: specOf([1, 2, 3]) });
    // The server reads these from /etc/kornak.
    await page.route('**/api/connect?*', (route) => {
      const localProxy = route.request().url().includes('local-proxy=true');
      const recipe = recipeFor(endpoints, { driver: 'psql', mode: 'session', localProxy });
      return route.fulfill({ json: { ...recipe, offersLocalProxy: true, caCertificate: 'a+certificate\n' } });
    });
    const downloaded = async (name: RegExp) => {
      const [download] = await Promise.all([page.waitForEvent('download'), page.getByRole('link', { name }).click()]);
      return [download.suggestedFilename(), readFileSync(await download.path(), 'utf8')];
    };
    await openPage(page, 'Connect');
    expect(await downloaded(/CA's certificate/)).toEqual(['ca.crt', 'a+certificate\n']);
    await page.getByRole('button', { name: 'Local proxy' }).click();
    expect(await downloaded(/local proxy's file/)).toEqual(['haproxy.cfg', localProxyConfig(endpoints, {})]);
    await inspect(page, 'connect-local-proxy');
    await page.setViewportSize(PHONE);
    await inspect(page, 'connect-local-proxy-phone');
  });

  test('show the sites, and what the loss of each would do', async () => {
    const cluster = withFeatures(new MockCluster());
    for (const [name, member] of Object.entries(cluster.members))
      member.data = { site: name === 'pg3' ? 'west' : 'east' };
    cluster.routes['GET /kornak/monitor/sites'] = async () => ({
      sites: siteLosses((await cluster.session().dcs.read('shop')).view, { size: 3, sites: ['east', 'west', 'north'] }),
    });
    const { page } = await visit(cluster);
    await page.getByText('site west').waitFor();
    await page.getByText('Can be lost').waitFor();
    await inspect(page, 'sites');
    await page.setViewportSize(PHONE);
    await inspect(page, 'sites-phone');
    cluster.voters = ['pg3'];
    await page.getByText('pg3 takes over').waitFor();
  });

  test('are accessible during an outage, and show alerts and findings with their fixes', async () => {
    const cluster = withFeatures(new MockCluster());
    const { page } = await visit(cluster);
    const startedAt = new Date().toISOString();
    const alert = {
      id: '1',
      alert: 'no_primary',
      member: '',
      is_silenced: false,
      severity: 'critical',
      title: 'No primary',
      summary: 'No member accepts writes.',
      hint: 'run "kornakctl explain"',
      runbook: 'kornakctl alerts runbook no_primary',
      started_at: startedAt,
    };
    const finding = {
      id: 'slot-abandoned',
      condition: 'slot_abandoned',
      member: null,
      severity: 'warning',
      summary: 'Slot old_etl retains 14 GB of WAL',
      evidence: ['It has been inactive for 3 days.'],
      fix: 'Drop the slot if its client is gone.',
      commands: [`kornakctl query -c "select pg_drop_replication_slot('old_etl')"`],
    };
    cluster.routes['GET /kornak/alerts/status'] = () => ({ ...NO_ALERTS, alerts: [alert] });
    cluster.routes['GET /kornak/monitor/doctor'] = () => ({ ...NO_FINDINGS, findings: [finding] });
    delete cluster.routes['GET /kornak/backup/status'];
    cluster.leader = undefined;
    Object.assign(cluster.members.pg1, { answers: false, hasKey: false });
    Object.assign(cluster.members.pg2, { state: 'stopped', upstream: undefined });
    const pending = {
      pending_restart: true,
      pending_restart_reason: { max_connections: { old_value: '100', new_value: '200' } },
    };
    Object.assign(cluster.members.pg3, { upstream: undefined, data: pending });

    await page.getByText('The cluster has no primary, and no replica can take over.').waitFor();
    await page.getByText('Run kornakctl explain.').waitFor();
    await page.getByText('pg_drop_replication_slot').waitFor();
    await page.getByText('kornakctl alerts runbook no_primary').waitFor();
    await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
    await page.getByRole('button', { name: 'Copy' }).click();
    await page.getByRole('button', { name: 'Copied' }).waitFor();
    expect(await page.evaluate('navigator.clipboard.readText()')).toBe(finding.commands[0]);
    await openPage(page, 'Events');
    await page.getByText('no_primary: No member accepts writes.').waitFor();
    await inspectAll(page, 'outage');
    for (const name of ['Switch over…', 'Restart…', 'Reinitialize…'])
      expect(await page.getByRole('button', { name }).isDisabled()).toBe(true);
  });

  test('explain what is missing when nothing else is configured', async () => {
    const cluster = new MockCluster();
    cluster.routes['GET /kornak/backup/status'] = () => emptyStatus('pg1');
    cluster.routes['GET /kornak/routing/status'] = () => ({ proxies: [] });
    cluster.routes['GET /kornak/alerts/status'] = () => NO_ALERTS;
    cluster.members.pg3.upstream = 'pg2';
    const { page } = await visit(cluster, [mockUser('alice', 'viewer', 'secret')]);
    await page.getByText('No proxies are registered').waitFor();
    await inspect(page, 'bare-Overview');
    await openPage(page, 'Backups');
    await page.getByText('Backups are not configured').waitFor();
    await inspect(page, 'bare-Backups');
    await openPage(page, 'Actions');
    await page.getByText('You are logged in as a viewer').waitFor();
    await inspect(page, 'bare-Actions');
  });

  test('explain a slow database, and warn before a waiting commit is released', async () => {
    const cluster = withFeatures(new MockCluster());
    const held = {
      alert: 'no_primary',
      member: '',
      title: 'No primary',
      summary: 'No member accepts writes.',
      held_by: { operation: '1', kind: 'switchover' },
    };
    cluster.routes['GET /kornak/alerts/status'] = () => ({ ...NO_ALERTS, pending: [held] });
    const { page } = await visit(cluster);
    await page.getByText('held during switchover').waitFor();
    await page.getByText('The cluster is healthy').waitFor();
    const inspectBoth = async (name: string): Promise<void> => {
      for (const size of [PHONE, DESKTOP]) {
        await page.setViewportSize(size);
        await expect.poll(() => page.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(size.width);
        await inspect(page, `slow-${size === PHONE ? 'phone' : 'desktop'}-${name}`);
      }
    };
    await openPage(page, 'Performance');
    await page.getByRole('button', { name: '24 hours' }).click();
    await page.getByRole('button', { name: 'All charts' }).click();
    await page
      .getByRole('img', { name: /Clients waiting in PgBouncer/ })
      .first()
      .waitFor();
    await page.getByRole('button', { name: 'Current statistics' }).click();
    await page.getByRole('combobox', { name: /^Database/ }).selectOption('shop');
    await page.getByText('sum(l.price)').waitFor();
    expect(cluster.calls.some(({ url }) => url.endsWith('/stats/queries?sort=total&database=shop'))).toBe(true);
    await inspectBoth('Performance');
    await openPage(page, 'Sessions');
    await inspectBoth('Sessions');
    await page.getByRole('row', { name: /4820/ }).getByRole('button', { name: 'End…' }).click();
    await page.getByRole('dialog').getByText('a failover can still lose').waitFor();
    await inspect(page, 'slow-desktop-commit');
    await page.keyboard.press('Escape');
    cluster.members.pg1.state = 'stopped';
    await openPage(page, 'Overview');
    await page.locator('.node-critical', { hasText: 'HAProxy writes to pg1, which is stopped' }).first().waitFor();
    await inspectBoth('Overview');
  });

  test('name the cause of a period that is selected in the load chart, and give it a link', async () => {
    const { page } = await visit(withFeatures(new MockCluster()));
    await openPage(page, 'Performance');
    const { x = 0, y = 0, width = 0 } = (await page.locator('.load').boundingBox()) ?? {};
    await page.mouse.move(x + width * 0.495, y + 50);
    await page.mouse.down();
    await page.mouse.move(x + width * 0.748, y + 50);
    await page.mouse.up();
    await page.waitForURL(/from=.*&to=/);
    await page.reload();
    await page.getByText('A query on pg1 became slower').waitFor();
    await page.goBack();
    await page.getByRole('link', { name: 'Show its cause' }).click();
    await page.getByText('84 ms a call, up from 0.4 ms').waitFor();
    await page.mouse.move(0, 0);
    await page.getByRole('list', { name: 'Events' }).getByText('Backup on pg3').waitFor();
    await page.getByRole('region', { name: 'Related charts' }).getByRole('img', { name: /^CPU/ }).waitFor();
    await inspect(page, 'period-light');
    expect(await page.evaluate('document.documentElement.scrollHeight')).toBeLessThan(1_800);
    await page.getByText('Its EXPLAIN, tables and indexes').click();
    await page.getByText('EXPLAIN (GENERIC_PLAN) SELECT id, product_id').waitFor();
    await page.getByText('baskets_pkey').waitFor();
    await page.getByLabel('Split by').selectOption('applications');
    for (const name of ['mailer', 'Waiting in PgBouncer']) await page.locator('.load-legend').getByText(name).waitFor();
    await inspect(page, 'period-plan');
    await page.getByRole('button', { name: 'Advice' }).click();
    await page.getByText('DROP INDEX CONCURRENTLY').waitFor();
    await page.emulateMedia({ colorScheme: 'dark' });
    await page.setViewportSize(PHONE);
    await page.getByLabel('Split by').selectOption('queries');
    await inspect(page, 'period-phone');
    await page.setViewportSize(DESKTOP);
    await page.getByRole('button', { name: '24 hours' }).click();
    await page.getByText('History is missing').waitFor();
    await inspect(page, 'period-dark');
    await page.getByText('Other times').click();
    await page.getByLabel('From', { exact: true }).fill('2001-01-01T03:00');
    await page.getByLabel('To', { exact: true }).fill('2001-01-01T04:00');
    await page.getByRole('button', { name: 'Show', exact: true }).click();
    await page.getByText('KN0652').waitFor();
  });

  test('render markup in queries, events and tags as text', async () => {
    const cluster = withFeatures(new MockCluster());
    cluster.events.push({ kind: 'job.failed', member: MARKUP, wallAt: new Date().toISOString(), text: MARKUP });
    cluster.members.pg2.data = { tags: { zone: MARKUP } };
    const { page } = await visit(cluster);
    for (const title of ['Overview', 'Events', 'Performance', 'Sessions'] as const) {
      await openPage(page, title);
      if (title === 'Performance') await page.getByRole('button', { name: 'Current statistics' }).click();
      await page.getByText(MARKUP).first().waitFor();
      expect(await page.locator('main img').count()).toBe(0);
    }
  });

  test('mark their data as stale while the server is away, and reconnect', async () => {
    const cluster = withFeatures(new MockCluster());
    const { page, listener } = await visit(cluster);
    await page.getByText('Notifications are off').waitFor();
    await listener.close();
    await page.getByRole('alert').getByText('This page is out of date').waitFor();
    await page.getByRole('alert').getByRole('link', { name: 'pg2' }).waitFor();
    await inspect(page, 'stale-Overview');

    cluster.members.pg3.answers = false;
    await serveMock(cluster, USERS, listener.port);
    await submitLogin(page, 'alice', 'secret');
    await page.getByRole('heading', { name: /^pg3 is unreachable/ }).waitFor();
    expect(await page.getByRole('alert').count()).toBe(0);
  });

  test('stay live in more tabs than the browser has connections, also after the first tab is closed', async () => {
    const cluster = new MockCluster();
    const { page, url } = await visit(cluster);
    const tabs = await Promise.all(Array.from({ length: 7 }, () => page.context().newPage()));
    for (const tab of tabs) await tab.goto(url);
    await page.close();
    cluster.members.pg3.answers = false;
    for (const tab of tabs) await tab.getByRole('heading', { name: /^pg3 is unreachable/ }).waitFor();
  });

  test('apply a configuration change after showing its diff, with the keyboard alone', async () => {
    const cluster = withFeatures(new MockCluster());
    const { page } = await visit(cluster);
    await openPage(page, 'Configuration');
    const editor = page.getByRole('textbox', { name: 'Cluster configuration' });
    await editor.fill((await editor.inputValue()).replace('ttl: 30', 'ttl: 45'));
    for (const key of ['Tab', 'Enter']) await page.keyboard.press(key);
    await page.getByRole('dialog').getByText('+ttl: 45').waitFor();
    await inspect(page, 'dialog-diff');
    expect(cluster.config['ttl']).toBe(30);

    for (const key of ['Tab', 'Enter']) await page.keyboard.press(key);
    await page.getByRole('dialog').getByText('Succeeded').waitFor();
    await inspect(page, 'dialog-done');
    expect(cluster.config['ttl']).toBe(45);
  });

  test('show an operation that was started elsewhere, and a switchover after its page was closed', async () => {
    const cluster = withFeatures(new MockCluster());
    const { page } = await visit(cluster);
    await cluster.operations.run({ kind: 'rolling restart' }, async (operation) => {
      operation.progress({ phase: 'waiting until the cluster is ready: pg2 has not caught up', fraction: 2 / 3 });
      await operation.confirm({ data: { steps: ['pg3', 'pg2'].map((name) => ({ name, why: 'standby' })) } });
      await page.getByText('pg2 has not caught up').waitFor();
      await inspect(page, 'operation-banner');
      await openPage(page, 'Actions');
      await inspect(page, 'operation-running');
    });
    cluster.routes['POST /switchover'] = () => void (cluster.failover = { leader: 'pg1' });
    await page.getByRole('button', { name: 'Switch over…' }).click();
    await page.getByRole('dialog').getByRole('button', { name: 'Switch over' }).click();
    await page.getByRole('dialog').getByText('waiting for pg1').waitFor();
    await page.reload();
    await page.getByText('In progress: Switchover from pg1 to pg2').waitFor();
    cluster.switchOver();
    await page.getByText('pg2 is the leader now').waitFor();
    await inspect(page, 'operation-done');
  });

  test('return to the login after a logout, and refuse a wrong password', async () => {
    const { page } = await visit(new MockCluster());
    await page.getByRole('button', { name: 'Log out' }).click();
    await page.getByLabel('User name').fill('alice');
    await page.getByLabel('Password').fill('wrong');
    await page.keyboard.press('Enter');
    await page.getByRole('alert').getByText('KN0909').waitFor();
    await inspect(page, 'login');
  });
});
