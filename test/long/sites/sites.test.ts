// Two members in one site, one in another, and etcd in three, under load. Each member has its own client, which no cut affects, so a
// commit that a cut-off primary acknowledges would be noticed.
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { untilProtected } from '../../../lab/cluster/protection.ts';
import { moveRaftLeader, raftLeader, readKey } from '../../../lab/etcd/queries.ts';
import { Delays } from '../../../lab/faults/delays.ts';
import { filterPackets } from '../../../lab/faults/packet-filter.ts';
import { namespacesMissing } from '../../../lab/network/namespaces.ts';
import { Ledger, longestGap } from '../../../src/local/writer/ledger.ts';
import { RowWriter } from '../../../src/local/writer/row-writer.ts';
import { prepareCluster, type TestCluster, until } from '../../support/kornak-cluster.ts';
import { answers, patchConfig, settled } from '../../support/sync-cluster.ts';

/** In the order of the network's hosts. */
const SITES: Readonly<Record<string, string>> = { a: 'east', b: 'east', c: 'west', witness: 'north' };
const ETCD_HOSTS = ['a', 'c', 'witness'];
/** A site stays cut off for this long, and then until a commit is acknowledged. */
const CUT_MS = 7_000;
/** Longer than the leader lease. */
const WATCH_MS = 15_000;

describe.skipIf(namespacesMissing() !== undefined)('a cluster in three sites', () => {
  let cluster: TestCluster;
  let writers: readonly RowWriter[] = [];
  const ledger = new Ledger();
  const writerTo = (members: TestCluster['members']): RowWriter =>
    new RowWriter({ targets: members.map(({ target }) => target), table: { name: 'counted', column: 'n' }, ledger });
  const lost = () => writerTo(cluster.members).lost();
  const hostsIn = (site: string) => cluster.network.hosts.filter((_, at) => Object.values(SITES)[at] === site);
  const hostsOutside = (site: string) => cluster.network.hosts.filter((host) => !hostsIn(site).includes(host));
  const keys = () => Promise.all(['leader', 'sync'].map((key) => readKey(cluster.etcd, cluster.keyPath(key))));
  const writesUntil = (ms: number) =>
    until('commits are acknowledged', () => (ledger.entries.at(-1)?.sentMs ?? 0) > ms, 45_000);

  beforeAll(async () => {
    cluster = await prepareCluster({
      namespaces: true,
      etcdHosts: ETCD_HOSTS,
      dcs: { synchronous_mode: true, synchronous_cross_site: 'prefer_remote' },
      more: (name) => ({ site: SITES[name] }),
    });
    cluster.member('a').start();
    const primary = await cluster.primary(90_000);
    for (const member of cluster.others(primary)) member.start();
    await primary.sql('create table counted (n bigint primary key)');
    await cluster.healthy();
    writers = cluster.members.map((member) => writerTo([member]));
    for (const writer of writers) writer.start();
  });
  afterAll(async () => {
    await Promise.all(writers.map((writer) => writer.stop()));
    await cluster.stop();
  });

  /** Waits until all members stream and only remote ones are synchronous. Returns the primary's site. */
  async function protectedSite(): Promise<string | undefined> {
    const { name } = await cluster.healthy();
    await until('the synchronous standby is in another site', async () => {
      const { primary, standby } = await untilProtected(cluster);
      return primary.name === name && SITES[standby.name] !== SITES[name];
    });
    await writesUntil(performance.now() + 1_000);
    return SITES[name];
  }

  async function moveEtcdLeader(site: string): Promise<void> {
    const target = cluster.etcd.members[ETCD_HOSTS.findIndex((name) => SITES[name] === site)];
    await until(
      `etcd's leader is in ${site}`,
      async () => (await raftLeader(cluster.etcd)) === target || moveRaftLeader(cluster.etcd, target),
    );
  }

  /** Cuts a site off together with etcd's leader, and lets it rejoin. Returns how long writes stopped. */
  async function cutOff(site: string): Promise<number> {
    await moveEtcdLeader(site);
    const cutMs = performance.now();
    const addresses = `{ ${hostsOutside(site)
      .map(({ address }) => address)
      .join(', ')} }`;
    const repairs = await Promise.all(
      hostsIn(site).map((host) => filterPackets(host, { kind: 'peer', address: addresses, manner: 'silence' })),
    );
    try {
      await writesUntil(performance.now() + CUT_MS);
    } finally {
      for (const repair of repairs) await repair();
    }
    const { gapMs } = longestGap(
      ledger.entries.map(({ atMs }) => atMs),
      cutMs,
    );
    return gapMs;
  }

  async function useMode(mode: string): Promise<void> {
    const primary = await cluster.healthy();
    await patchConfig(primary, { synchronous_mode: mode });
    await settled(cluster, primary, { voters: ['c'], quorum: 0, names: mode === 'on' ? 'c' : 'ANY 1 (c)' });
  }

  test('shows its sites, and what the loss of each would do', async () => {
    await protectedSite();
    const b = cluster.member('b');
    const north = hostsIn('north').map(({ address }) => address);
    await patchConfig(b, { kornak: { etcd_sites: { north } } });
    expect((await cluster.ctl('list')).stdout).toMatch(/west +\| c +\|.*Sync Standby/);
    expect((await b.api('/patroni')).json).toMatchObject({ site: 'east' });
    expect((await b.api('/metrics')).text).toMatch(/^kornak_site_info\{.*site="east".*} 1$/m);
    await answers(b, '/replica?site=east', 200);
    await answers(b, '/replica?site=west', 503);
    expect((await cluster.ctl('doctor')).stdout).toContain(
      'If site east is lost: etcd keeps its majority; c takes over; no commit is lost',
    );
    expect((await b.api('/kornak/monitor/sites', { timeoutMs: 30_000 })).json).toMatchObject({
      sites: [{ primary: 'c' }, { primary: 'a' }, { primary: 'a' }],
    });
  });

  describe.each(['on', 'quorum'])('with synchronous_mode %s', (mode) => {
    beforeAll(() => useMode(mode));

    const losses = [
      { site: 'north', has: 'the witness', primaryIn: 'east' },
      { site: 'west', has: 'the standby', primaryIn: 'east' },
      { site: 'east', has: 'the primary and a replica', primaryIn: 'west' },
      { site: 'east', has: 'both standbys', primaryIn: 'west' },
      { site: 'west', has: 'the primary', primaryIn: 'east' },
    ];
    // The witness has no PostgreSQL, so its loss is the same in both modes.
    test.for(losses.filter(({ site }) => mode === 'on' || site !== 'north'))(
      "survives the loss of $site, which has $has and etcd's leader",
      async ({ site, primaryIn }, { annotate }) => {
        const gapMs = await cutOff(site);
        await annotate(`writes stopped for ${Math.round(gapMs)} ms`);
        expect(await protectedSite()).toBe(primaryIn);
        expect(await lost()).toEqual([]);
      },
    );
  });

  describe('at a distance', () => {
    let delays: Delays;
    beforeAll(async () => {
      delays = new Delays(cluster.network.hosts);
      await delays.install();
      await protectedSite();
      await moveEtcdLeader('north');
      return () => delays.remove();
    });

    test.each(['quorum', 'on'])('mode %s keeps its leader and /sync with a round trip of 100 ms', async (mode) => {
      const roundTripMs = 100;
      await useMode(mode);
      const before = await keys();
      for (const site of new Set(Object.values(SITES)))
        delays.setBetween(hostsIn(site), hostsOutside(site), roundTripMs / 2);
      await writesUntil(performance.now() + WATCH_MS);
      expect(await keys()).toEqual(before);
      expect(Math.min(...ledger.entries.slice(-20).map(({ atMs, sentMs }) => atMs - sentMs))).toBeGreaterThan(
        roundTripMs,
      );
    });

    test.for([
      ['east', 'west'],
      ['west', 'east'],
    ] as const)('fails over from %s to %s', async ([site, primaryIn], { annotate }) => {
      const gapMs = await cutOff(site);
      await annotate(`writes stopped for ${Math.round(gapMs)} ms`);
      expect(await protectedSite()).toBe(primaryIn);
      expect(await lost()).toEqual([]);
    });

    test('switches to a site without a synchronous standby, and returns to the preferred site', async () => {
      const c = cluster.member('c');
      await patchConfig(c, { synchronous_cross_site: 'prefer_local' });
      await until('the standby is local', async () => (await untilProtected(cluster)).standby !== c);
      expect((await cluster.ctl('switchover', '--site', 'north', '--force')).stderr).toContain('KN4330');
      expect((await cluster.ctl('switchover', '--site', 'west', '--force')).stdout).toContain('switched over to "c"');
      await patchConfig(c, { kornak: { preferred_site: 'east', preferred_site_delay: 2 } });
      await cluster.primary(60_000, c);
      await cluster.healthy();
      expect(await cluster.storeDump()).toMatch(/^(?=.*"requested_by":"kornak.preferred_site").*"state":"succeeded"/m);
      expect(await writerTo(cluster.members).lost()).toEqual([]);
    });
  });
});
