// What the pages say in an operator's everyday situations, in Chromium against a cluster in memory.
import type { Page } from 'playwright-core';
import { describe, expect, test } from 'vitest';
import type { JsonRecord } from '../../../src/core/basics/json-record.ts';
import { MINUTE_MS } from '../../../src/core/basics/magnitudes.ts';
import { BACKUP_ERRORS } from '../../../src/errors/features/backup.ts';
import { emptyStatus } from '../../../src/features/backup/report.ts';
import { memberLoad } from '../../../src/features/history/report/member-load.ts';
import { Directory } from '../../../src/features/history/store/directory.ts';
import { HistoryStore } from '../../../src/features/history/store/store.ts';
import { SLICE_MS, startOf } from '../../../src/features/history/tiers.ts';
import { chromiumMissing, inspect, openPage } from '../../support/browser.ts';
import { mockVisits } from '../../support/dashboard-visit.ts';
import { MockCluster } from '../../support/mock-cluster.ts';
import { failoverEvents, withFeatures } from '../../support/mock-dashboard.ts';
import { queryUsage, sliceOf } from '../../support/mock-history.ts';

const editorOf = (page: Page) => page.getByRole('textbox', { name: 'Cluster configuration' });

function event(kind: string, atMs: number, text: string, more: JsonRecord = {}): JsonRecord {
  return { kind, member: 'pg2', wallAt: new Date(atMs).toISOString(), text, ...more };
}

async function review(page: Page, from: string, to: string): Promise<void> {
  await editorOf(page).fill((await editorOf(page).inputValue()).replace(from, to));
  await page.getByRole('button', { name: 'Review changes' }).click();
}

describe.skipIf(chromiumMissing !== undefined)('the dashboard', () => {
  const visit = mockVisits();

  test('offers an asynchronous replica for a switchover, if it may lead and the leader is not Patroni', async () => {
    const cluster = new MockCluster();
    cluster.members.pg1.data = { kornak: undefined };
    const { page } = await visit(cluster);
    await openPage(page, 'Actions');
    const offered = () => page.getByLabel('New primary').getByRole('option').allInnerTexts();
    expect(await offered()).toEqual(['pg2']);
    cluster.members.pg1.data = {};
    await expect.poll(offered, { timeout: 20_000 }).toEqual(['pg2', 'pg3']);
    cluster.members.pg3.answers = false;
    await expect.poll(offered, { timeout: 20_000 }).toEqual(['pg2']);
  });

  test('says who asked for a leader change, and no longer once the audit has rolled over', async () => {
    const cluster = new MockCluster();
    const endMs = Date.now() - 10 * MINUTE_MS;
    const evidence = { claims: 'bob (dashboard)' };
    cluster.events = [
      event('request.asked', endMs - 3_000, 'POST /failover {}', { evidence }),
      ...failoverEvents(endMs),
    ];
    const { page } = await visit(cluster);
    await page.getByRole('link', { name: /Failover from pg2 to pg1.*by bob/ }).click();
    const reloads = Array.from({ length: 200 }, (_, at) =>
      event('request.answered', endMs + 1 + at, 'POST /reload: 202'),
    );
    // A failover within seconds of the crash counts as automatic even without the audit.
    const [crash, ...rest] = failoverEvents(endMs);
    cluster.events = [{ ...crash, wallAt: new Date(endMs - 20_000).toISOString() }, ...rest, ...reloads];
    await page.getByText('no longer in the audit').waitFor();
    cluster.events = [event('request.answered', endMs - 5 * MINUTE_MS, 'POST /reload: 202'), ...cluster.events];
    await page.getByText('Kornak, automatically').waitFor();
  });

  test('shows the whole audit, and says when it leaves out other events', async () => {
    const cluster = new MockCluster();
    const startMs = Date.now() - MINUTE_MS;
    const later = Array.from({ length: 310 }, (_, at) => event('sync.changed', startMs + 1 + at, `change ${at}`));
    cluster.events = [event('request.answered', startMs, 'POST /reload: 202'), ...later];
    const { page } = await visit(cluster);
    await openPage(page, 'Actions');
    await page.getByRole('link', { name: 'Full audit' }).click();
    await page.getByText('accepted a request to reload').waitFor();
    expect(await page.locator('.entry').count()).toBe(1);
    await inspect(page, 'audit');
    await page.getByRole('button', { name: 'All', exact: true }).click();
    await page.getByText('Older events left out: 10.').waitFor();
  });

  test('shows the stored configuration after a change whose dialog was closed early', async () => {
    const { page } = await visit(withFeatures(new MockCluster()));
    await openPage(page, 'Configuration');
    await review(page, 'ttl: 30', 'ttl: 45 # a comment is not stored');
    let release: (() => void) | undefined;
    const closed = new Promise<void>((resolve) => (release = resolve));
    await page.route('**/api/operations', (route) => closed.then(() => route.continue()));
    await page.getByRole('button', { name: 'Apply' }).click();
    await page.getByRole('button', { name: 'Close' }).click();
    await openPage(page, 'Overview');
    await openPage(page, 'Configuration');
    release?.();
    await expect.poll(() => editorOf(page).inputValue(), { timeout: 20_000 }).toMatch(/^ttl: 45$/m);
    expect(await page.getByText('Someone has changed').count()).toBe(0);
  });

  test.each([true, false])('keeps a draft when pause becomes %s, and does not undo that', async (isPaused) => {
    const cluster = withFeatures(new MockCluster());
    const running = cluster.config;
    const paused = { ...running, pause: true };
    cluster.setConfig(isPaused ? running : paused);
    const { page } = await visit(cluster);
    await openPage(page, 'Configuration');
    await editorOf(page).fill((await editorOf(page).inputValue()).replace('ttl: 30', 'ttl: 45'));
    cluster.setConfig(isPaused ? paused : running);
    await openPage(page, 'Actions');
    await page.getByRole('button', { name: isPaused ? 'Resume' : 'Pause' }).waitFor();
    await openPage(page, 'Configuration');
    expect(await page.getByText('Someone has changed').count()).toBe(0);
    await page.getByRole('button', { name: 'Review changes' }).click();
    await page.getByRole('button', { name: 'Apply' }).click();
    await page.getByRole('dialog').getByText('Succeeded').waitFor();
    expect(cluster.config).toEqual({ ...(isPaused ? paused : running), ttl: 45 });
  });

  test('refuses a draft after someone has changed a setting', async () => {
    const cluster = withFeatures(new MockCluster());
    const { page } = await visit(cluster);
    await openPage(page, 'Configuration');
    await editorOf(page).fill('ttl: 45');
    cluster.setConfig({ ...cluster.config, loop_wait: 5 });
    await page.getByText('Someone has changed').waitFor();
    await page.getByRole('button', { name: 'Review changes' }).click();
    await page.getByRole('dialog').getByText('KN0919').waitFor();
  });

  test('names a member that is down in the plan of a rolling restart', async () => {
    const cluster = withFeatures(new MockCluster());
    const { page } = await visit(cluster);
    Object.assign(cluster.members.pg3, { answers: false, hasKey: false });
    await page.getByText('Its agent is not running').first().waitFor();
    await openPage(page, 'Actions');
    await page.getByRole('button', { name: 'Restart…' }).click();
    await page.getByRole('dialog').getByText('pg3 is down. This plan leaves it out.').waitFor();
  });

  test('names the settings that changed before a lock wait, and not those after it', async () => {
    const cluster = withFeatures(new MockCluster());
    const store = new HistoryStore(new Directory('/nonexistent'));
    const nowMs = startOf(Date.now(), SLICE_MS);
    const ago = (minutes: number): number => nowMs - minutes * MINUTE_MS;
    for (let at = ago(30); at < nowMs; at += SLICE_MS) {
      const waiting = at >= ago(8) && at < ago(5) ? [queryUsage('1', 10, 9_000, 'Lock')] : [];
      store.add(sliceOf(at, [queryUsage('0', 1_000, 1), ...waiting]));
    }
    for (const [minutes, text] of [
      [14, 'jit = off'],
      [9, 'lock_timeout = 0'],
      [2, 'work_mem = 16MB'],
    ] as const)
      store.marks.add({ at: ago(minutes), mark: { at_ms: ago(minutes), kind: 'settings', text } });
    cluster.routes['GET /kornak/history/load'] = ({ url }) => {
      const number = (name: string): number => Number(new URL(url).searchParams.get(name));
      return memberLoad(store, { from_ms: number('from_ms'), to_ms: number('to_ms'), step_ms: number('step_ms') });
    };
    const { page, url } = await visit(cluster);
    await page.goto(`${url}#/performance?last=${15 * MINUTE_MS}`);
    expect(await page.getByText('Settings changed at that time').innerText()).toContain('time: lock_timeout = 0.');
  });

  test.each([true, false])('warns of a missing stanza only if the repository had backups (new: %s)', async (isNew) => {
    const cluster = withFeatures(new MockCluster());
    const problems = [BACKUP_ERRORS.noStanza({ repository: '/mnt/backups', stanza: 'shop' })];
    cluster.routes['GET /kornak/backup/status'] = () => ({
      ...emptyStatus('pg1'),
      configured: true,
      problems,
      is_new: isNew,
    });
    const { page } = await visit(cluster);
    await openPage(page, 'Backups');
    await page.getByText('Nothing can be restored yet').waitFor();
    expect(await page.getByText('--start-over').count()).toBe(isNew ? 0 : 1);
    expect(await page.getByRole('button', { name: 'Take the first backup' }).count()).toBe(isNew ? 1 : 0);
  });
});
