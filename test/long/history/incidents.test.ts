// Five incidents in a shop. After a failover and a restart of all members, the first screen for each names its cause.
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { INCIDENTS, PRIVATE_VALUE, runBuyers, type Shop, stockShop } from '../../../lab/shop/incidents.ts';
import type { LoadReport } from '../../../src/features/history/model.ts';
import { SLICE_MS } from '../../../src/features/history/tiers.ts';
import { chromiumMissing, launchBrowser, logIn, newProfile, PHONE, screenshot } from '../../support/browser.ts';
import { ownCluster, startMembers, startPair } from '../../support/cluster-fixtures.ts';
import { dashboardCluster, dashboardUrl, PASSWORD } from '../../support/dashboard-cluster.ts';
import { until } from '../../support/kornak-cluster.ts';

type Incident = keyof typeof INCIDENTS;

function causesIn({ primary, replica }: Shop): Readonly<Record<Incident, RegExp>> {
  return {
    'a dropped index': /^A query on \w+ became slower.*\s+SELECT count\(\*\) FROM baskets WHERE customer_id = \$1/,
    "a migration's lock": new RegExp(`^A lock held by migrate .* on ${primary.name}.*\\s+ALTER TABLE\\n`),
    'a flood of one cheap query': /^A query on \w+ ran more often.*\s+SELECT price FROM products/,
    'a report on a replica': new RegExp(`^A new query on ${replica.name}.*\\s+SELECT count.*"<b>pairs</b>"`),
    'a slow standby': new RegExp(`^Commits waited for the standby ${replica.name}`),
  };
}

/** Each incident has one slice, after a calm one. */
async function plantAll(shop: Shop): Promise<readonly (readonly [Incident, from: string, to: string])[]> {
  const closed = new AbortController();
  const buyers = runBuyers(shop.primary, closed.signal);
  const periods: [Incident, string, string][] = [];
  for (const name of Object.keys(INCIDENTS) as Incident[]) {
    const at = Math.ceil(Date.now() / SLICE_MS + 1) * SLICE_MS;
    await sleep(at + 700 - Date.now());
    await INCIDENTS[name](shop, 7_500);
    periods.push([name, new Date(at).toISOString(), new Date(at + SLICE_MS).toISOString()]);
  }
  closed.abort();
  await buyers;
  return periods;
}

test.skipIf(chromiumMissing !== undefined)('the history explains five incidents', { timeout: 480_000 }, async () => {
  const cluster = await ownCluster({
    ...(await dashboardCluster()),
    members: ['pg1', 'pg2'],
    dcs: { synchronous_mode: true, kornak: { leader_ttl: 10 } },
    parameters: { shared_preload_libraries: 'pg_stat_statements', hot_standby_feedback: 'on' },
  });
  const { leader: primary, replica } = await startPair(cluster);
  await stockShop(primary);
  await cluster.synchronous();
  const load = async (...flags: readonly string[]): Promise<LoadReport> =>
    JSON.parse((await cluster.ctl('stats', 'load', '--json', ...flags)).stdout) as LoadReport;
  const marked = (text: string, ...flags: readonly string[]) =>
    until(
      text,
      () => sleep(2_000).then(async () => (await load(...flags)).marks.some((it) => it.text === text)),
      60_000,
    );
  const periods = await plantAll({ primary, replica });
  await cluster.ctl('edit-config', '--force', '-p', 'work_mem=9MB');
  await marked('work_mem = 9MB', '-m', primary.name);

  await primary.killNode();
  await cluster.primary(60_000, primary);
  await marked(`failover from ${primary.name} to ${replica.name}`);
  const partial = await load('--since', periods[0]?.[1] ?? '');
  expect.soft(partial.notes.join()).toContain(`The history of ${primary.name} is missing`);
  expect.soft(partial.gaps[0]?.from_ms).toBe(partial.from_ms);
  replica.signal('SIGTERM');
  await replica.exited();
  const restarted = startMembers(cluster);
  const browser = await launchBrowser();
  const problems = [] as string[];
  onTestFinished(() => browser.close());
  await restarted;

  const url = await dashboardUrl(replica);
  const page = await logIn(await newProfile(browser, problems), url, 'victor', PASSWORD);
  for (const [name, from, to] of periods) {
    const cause = causesIn({ primary, replica })[name];
    const { stdout } = await cluster.ctl('stats', '--since', from, '--until', to);
    const [, , verdict, ...causes] = stdout.split('\n');
    expect.soft(verdict, stdout).toMatch(/^This period was (worse|busier) than the one before/);
    expect.soft(causes.join('\n'), stdout).toMatch(cause);
    if (name === 'a dropped index')
      expect.soft(stdout).toMatch(/EXPLAIN[^]*^Table public\.baskets.*\n.*btree \(customer_id\)/m);
    await page.goto(`${url}#/performance?from=${from}&to=${to}`);
    const first = page.getByRole('list', { name: 'Likely causes' }).getByRole('listitem').first();
    await page.locator(`a[href*="from=${from.slice(0, 19)}"]`).waitFor();
    expect.soft(await first.innerText(), name).toMatch(cause);
    expect.soft((await first.boundingBox())?.y, name).toBeLessThan(PHONE.height / 2);
    await page.locator('.load').waitFor();
    await screenshot(page, `incident-${name.replaceAll(/\W+/g, '-')}`);
  }
  expect(problems).toEqual([]);
  expect((await load()).marks.map(({ kind }) => kind)).toEqual(expect.arrayContaining(['settings', 'failover']));
  expect((await replica.api('/metrics')).text).toMatch(/^kornak_disk_free_bytes\{.*path=.* \d+$/m);

  const files = (await readdir(cluster.dir, { recursive: true })).filter((path) =>
    /features\/history\/.*\.v1\./.test(path),
  );
  const stored = (await Promise.all(files.map((path) => readFile(join(cluster.dir, path), 'utf8')))).join();
  expect([stored.includes('INSERT INTO orders'), stored.includes(PRIVATE_VALUE)]).toEqual([true, false]);
});
