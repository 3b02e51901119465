// What Chromium shows after an outage, against the gap between two commits of a client. The probe has its default interval.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Page } from 'playwright-core';
import { expect, onTestFinished, test } from 'vitest';
import type { CountingWriter } from '../../../lab/writer/counting-writer.ts';
import { chromiumMissing, inspect, launchBrowser, logIn, newProfile, openPage } from '../../support/browser.ts';
import { ownCluster, startMembers, startWriter } from '../../support/cluster-fixtures.ts';
import { localDashboard } from '../../support/dashboard-cluster.ts';
import { type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { LOST_COMMIT } from '../../support/violations.ts';

const PRECISION_MS = 2_000;
/** The writer needs a moment to find the new primary, and the page rounds. */
const ROUNDING_MS = 500;
const UNITS_MS: Readonly<Record<string, number>> = { ms: 1, s: 1_000, min: 60_000 };

interface Shown {
  readonly text: string;
  readonly ms: number;
  readonly unknownMs: number;
}

function msIn(text: string): number {
  const parts = [...text.matchAll(/([\d.]+) (ms|s|min)\b/g)];
  return parts.reduce((sum, [, count, unit = '']) => sum + Number(count) * (UNITS_MS[unit] ?? 0), 0);
}

/** The outages that have ended, newest first. */
async function shownOutages(page: Page): Promise<readonly Shown[]> {
  const more = page.getByRole('button', { name: /^Show all/ });
  if (await more.isVisible()) await more.click();
  const rows = await page.getByRole('region', { name: 'Outages' }).locator('tbody tr').allInnerTexts();
  return rows.flatMap((text) => {
    const [, length = '', cause = ''] = text.split('\t');
    if (/Unknown|so far/.test(length)) return [];
    return {
      text: text.replaceAll(/\s+/g, ' '),
      ms: msIn(length),
      unknownMs: msIn(cause.split('Not observed')[1] ?? ''),
    };
  });
}

class Stage {
  readonly cluster: TestCluster;
  readonly page: Page;
  readonly #writer: CountingWriter;

  constructor(cluster: TestCluster, page: Page, writer: CountingWriter) {
    this.cluster = cluster;
    this.page = page;
    this.#writer = writer;
  }

  /** Waits until the cluster is healthy, and a replica probes. */
  async roles(): Promise<{ readonly leader: TestMember; readonly prober: TestMember }> {
    const leader = await this.cluster.healthy();
    await this.cluster.synchronous(2);
    const prober = await until('a replica probes', async () => {
      const { json } = await leader.api('/kornak/probe/status');
      const replica = this.cluster.others(leader).find(({ name }) => name === json['prober']);
      return replica && (await replica.api('/kornak/probe/status')).json['last_commit'] !== undefined && replica;
    });
    return { leader, prober };
  }

  /** `outage` causes a fault and ends it. */
  async compare(name: string, outage: (roles: Awaited<ReturnType<Stage['roles']>>) => Promise<void>): Promise<void> {
    const roles = await this.roles();
    const before = (await shownOutages(this.page)).length;
    const startMs = performance.now();
    await outage(roles);
    await this.#writer.acknowledges();
    const gapMs = Math.round(this.#writer.outageMs(startMs));
    const longest = async (): Promise<Shown | undefined> =>
      (await shownOutages(this.page))
        .toReversed()
        .slice(before)
        .toSorted((a, b) => b.ms - a.ms)[0];
    const isTrue = ({ ms = 0, unknownMs = 0 }: Partial<Shown> = {}): boolean =>
      ms >= gapMs - ROUNDING_MS && ms - unknownMs <= gapMs + PRECISION_MS;
    const isShown = until('the page shows the outage', async () => isTrue(await longest()), 25_000);
    expect.soft(await isShown.catch(() => false), name).toBe(true);
    const headline = await this.page.locator('.last-change').allInnerTexts();
    console.info(
      `${name}: the writer waited ${gapMs} ms\n  ${(await longest())?.text}\n  ${headline.join().replaceAll('\n', ' | ')}`,
    );
    await inspect(this.page, `outage-${name}`);
  }
}

test.skipIf(chromiumMissing !== undefined)(
  'an outage is shown within 2 s of its length, or with the part that is unknown',
  async () => {
    const cluster = await ownCluster({
      members: ['pg1', 'pg2', 'pg3'],
      seed: true,
      dcs: { ttl: 20, loop_wait: 2, retry_timeout: 5, synchronous_mode: 'quorum', kornak: { require_standby: true } },
      more: () => ({ kornak: { probe: { enabled: true } } }),
    });
    await startMembers(cluster);
    const { url, user, password } = await localDashboard(cluster);
    const browser = await launchBrowser();
    onTestFinished(() => browser.close());
    const problems: string[] = [];
    const page = await logIn(await newProfile(browser, problems), url, user, password);
    const writer = await startWriter(cluster);
    const stage = new Stage(cluster, page, writer);
    const hasNoLeader = async (): Promise<boolean> => (await cluster.storeValue('leader')) === undefined;

    await stage.compare('crash', ({ leader }) => leader.killPostgres());

    await stage.compare('maintenance', async ({ leader }) => {
      expect((await cluster.ctl('pause', '--wait')).code).toBe(0);
      await leader.killNode();
      await until('the leader lock has expired', hasNoLeader, 60_000);
      await sleep(8_000);
      expect((await cluster.ctl('resume')).code).toBe(0);
      leader.start();
    });

    await stage.compare('with-standby', async ({ leader, prober }) => {
      await Promise.all([leader.killNode(), prober.killNode()]);
      await page.getByText('Writes are failing').waitFor({ timeout: 60_000 });
      for (const member of [leader, prober]) member.start();
    });

    await stage.compare('no-agents', async () => {
      await Promise.all(cluster.members.map((member) => member.killNode()));
      await page.getByRole('region', { name: 'Outages' }).getByText('Unknown').first().waitFor();
      await until('the leader lock has expired', hasNoLeader);
      await inspect(page, 'outage-during-no-agents');
      cluster.startAll();
    });

    await stage.compare('no-standby', async ({ leader }) => {
      await Promise.all(cluster.others(leader).map((member) => member.killNode()));
      await page.getByText('Writes are failing').waitFor({ timeout: 60_000 });
      await inspect(page, 'outage-during-no-standby');
      await page.getByRole('button', { name: 'Continue alone…' }).click();
      const dialog = page.getByRole('dialog');
      await dialog.getByText(/commits have one copy/).waitFor();
      await inspect(page, 'continue-alone');
      await dialog.getByRole('button', { name: 'Continue alone' }).click();
      await dialog.getByText(/^Succeeded in/).waitFor();
      await page.keyboard.press('Escape');
      await page.getByRole('button', { name: 'Continue alone…' }).waitFor({ state: 'detached' });
    });

    await openPage(page, 'Events');
    for (const text of [/request to pause automatic/, /request to resume automatic/])
      await page.getByText(text).first().waitFor();
    await inspect(page, 'outage-events');
    await writer.stop();
    expect(await writer.lost(), LOST_COMMIT).toEqual([]);
    expect(problems).toEqual([]);
  },
  600_000,
);
