// Finding and ending a blocker on a real cluster, in Chromium and with kornakctl.
import { expect, onTestFinished, test } from 'vitest';
import type { Sample } from '../../../src/features/history/model.ts';
import type { SessionList } from '../../../src/features/monitor/sessions/sessions.ts';
import {
  chromiumMissing,
  DESKTOP,
  inspect,
  launchBrowser,
  logIn,
  newProfile,
  openPage,
  PHONE,
} from '../../support/browser.ts';
import { LONG_LEASE, shareCluster, startPair } from '../../support/cluster-fixtures.ts';
import { dashboardCluster, dashboardUrl, PASSWORD } from '../../support/dashboard-cluster.ts';
import { type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { MARKUP } from '../../support/mock-dashboard.ts';

let cluster: TestCluster;
let leader: TestMember;
let replica: TestMember;

const dcs = { kornak: LONG_LEASE, postgresql: { parameters: { max_connections: 25 } } };
shareCluster({ ...(await dashboardCluster()), members: ['pg1', 'pg2'], dcs }, async (started) => {
  cluster = started;
  ({ leader, replica } = await startPair(cluster));
  await leader.sql('create table orders as select generate_series(1, 5000) as id');
  await leader.sql('analyze orders');
});

/** Resolves to `ok` or the SQLSTATE. The session stays open. */
async function run(application: string, statement: string): Promise<string | undefined> {
  const client = leader.client(300_000);
  client.on('error', () => undefined);
  onTestFinished(() => client.end());
  try {
    await client.connect();
    await client.query(`set application_name = '${application}'`);
    await client.query(statement);
    return 'ok';
  } catch (error) {
    return (error as { code?: string }).code;
  }
}

async function sessions(): Promise<SessionList> {
  return (await leader.api('/kornak/monitor/sessions')).json as unknown as SessionList;
}

test.skipIf(chromiumMissing !== undefined)('an operator finds a blocker in the browser and ends it', async () => {
  await run('nightly-report', `begin; select count(*), '${MARKUP}' from orders`);
  const migration = run('migration', 'alter table orders add note text');
  await until('the migration waits', async () => (await sessions()).waiting_for_lock === 1);
  const readers = [1, 2].map((id) => run('shop-api', `select * from orders where id = ${id}`));
  const browser = await launchBrowser();
  const url = await dashboardUrl(leader);
  const problems = [] as string[];
  onTestFinished(() => browser.close());
  const page = await logIn(await newProfile(browser, problems), url, 'alice', PASSWORD);
  await openPage(page, 'Sessions');
  const blocker = page.getByRole('row').filter({ hasText: 'Blocks 3' });
  expect(await blocker.innerText()).toContain('nightly-report');
  expect(await blocker.innerText()).toContain(MARKUP);
  await inspect(page, 'real-desktop-Sessions');
  await until('the charts have the queue', async () => {
    const samples = (await (await page.request.get(`${url}api/history/day`)).json()) as readonly Sample[];
    return samples.some(({ lockWaits }) => lockWaits?.[leader.name] === 3);
  });
  await page.setViewportSize(PHONE);
  await inspect(page, 'real-phone-Sessions');
  await blocker.getByRole('button', { name: 'End…' }).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByText('application nightly-report').waitFor();
  await inspect(page, 'real-phone-end-session');
  await page.setViewportSize(DESKTOP);
  await dialog.getByRole('button', { name: 'End session' }).click();
  await dialog.getByText(/^Succeeded/).waitFor();
  await page.keyboard.press('Escape');
  expect(await Promise.all([migration, ...readers])).toEqual(['ok', 'ok', 'ok']);
  await blocker.waitFor({ state: 'detached' });

  await openPage(page, 'Events');
  expect(await page.locator('summary', { hasText: 'nightly-report' }).innerText()).toContain('alice (dashboard)');
  await page.getByText('accepted a request to end session').waitFor();
  await inspect(page, 'real-desktop-Events');
  await page.setViewportSize(PHONE);
  await inspect(page, 'real-phone-Events');
  expect(problems).toEqual([]);
});

test('kornakctl ends a blocker while superusers have taken every connection', async () => {
  await run('blocker', `begin; lock orders; select 'card 4111'`);
  await until('no connection is left', async () => {
    for (let count = 0; count < 10; count += 1) void run('shop-api', 'select from orders');
    const { total, max_connections: max } = await sessions();
    return total === max;
  });
  const { stdout } = await cluster.ctl('sessions', 'shop', '-n', '4');
  const advised = /kornakctl (sessions end .*)/.exec(stdout)?.[1]?.replaceAll("'", '').split(' ') ?? [];
  expect(await cluster.ctl(...advised, '--force')).toMatchObject({ code: 0 });
  await until('the queue is gone', async () => (await sessions()).waiting_for_lock === 0);
  const events = await until('the event is stored', async () => {
    const { stdout: text } = await cluster.ctl('events');
    return text.includes('application blocker') ? text : undefined;
  });
  expect(events).not.toContain('card 4111');
});

test('a table keeps its rows after a switchover', async () => {
  expect(await cluster.ctl('switchover', '--candidate', replica.name, '--force')).toMatchObject({ code: 0 });
  expect((await cluster.ctl('stats', 'tables', '-m', replica.name)).stdout).toContain('~5000');
});
