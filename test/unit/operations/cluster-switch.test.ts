// The switchover between two clusters, on two in-memory etcds with a model of each cluster's leader.
import { assert, expect, test } from 'vitest';
import { etcdDcs } from '../../../src/client/etcd-dcs.ts';
import { planClusterSwitch, readPair, type SwitchCluster } from '../../../src/client/operations/cluster-switch-plan.ts';
import {
  abandonClusterSwitch,
  findClusterSwitch,
  runClusterSwitch,
} from '../../../src/client/operations/cluster-switch.ts';
import { nextStep, type SwitchWrite } from '../../../src/core/cluster-switch/steps.ts';
import { decodeCluster } from '../../../src/core/layout/decode-cluster.ts';
import { keysFor } from '../../../src/core/layout/keys.ts';
import { encodeMember } from '../../../src/core/layout/member-key.ts';
import type { JsonRecord } from '../../../src/core/basics/json-record.ts';
import { switchToCluster } from '../../../src/ctl/commands/failover/to-cluster.ts';
import { at, member, patroniMember } from '../../support/core-builders.ts';
import { stepFor } from '../../../src/ctl/commands/operations/steps.ts';
import { FakeClock, FakeStore } from '../../support/runtime-ports.ts';
import { aSession } from '../ctl/a-session.ts';

const KEYS = keysFor('service', 'shop');
const WRITES = [1, 2, 3, 4, 5, 6];
const KILLED = new Error('killed');

class Site {
  readonly store = new FakeStore(new FakeClock());
  readonly cluster: SwitchCluster;
  isPrimary: boolean;
  isStuck = false;
  timeline = 1;
  lsn = 1000;
  senders = ['shop/pg1'];
  remoteState = 'standby';

  constructor(label: string, config: JsonRecord, beforeWrite: (write: SwitchWrite, site: Site) => void) {
    this.isPrimary = config['standby_cluster'] === undefined;
    this.store.write(KEYS.config, JSON.stringify(config));
    this.store.write(KEYS.initialize, '7');
    this.store.write(KEYS.leader, 'pg1');
    this.join('pg1', member, label);
    const dcs = etcdDcs(this.store, 'service');
    const writeSwitch = (name: string, write: SwitchWrite): Promise<void> => {
      beforeWrite(write, this);
      return dcs.writeSwitch(name, write);
    };
    const callApi = ({ url }: { url: string }) =>
      Promise.resolve({ kind: 'answered', status: 200, body: JSON.stringify(this.answer(url)) } as const);
    this.cluster = { name: 'shop', label, client: { dcs: { ...dcs, writeSwitch }, callApi } };
  }

  get view() {
    return decodeCluster([...this.store.keys.values()], this.store.revision, KEYS);
  }

  join(name: string, build = member, host = name): void {
    const { data } = build(name, { connUrl: `postgres://${host}:5432/postgres` });
    this.store.write(KEYS.member(name), encodeMember(data));
  }

  pause(): void {
    this.store.write(KEYS.config, JSON.stringify({ ...this.view.config.raw, pause: true }));
  }

  answer(url: string): unknown {
    if (url.endsWith('/source')) return [{ state: this.remoteState }];
    const { view, lsn, timeline, senders, isPrimary } = this;
    const server = { server: isPrimary ? 'primary' : 'standby', streaming: !isPrimary, lsn, timeline, senders };
    return { revision: view.clusterSwitch?.revision ?? 0, term: view.leader?.term, busy: false, ...server };
  }

  /** The standby misses the source's last WAL unless it connects to the member itself. */
  act(other: Site): void {
    const upstream = this.view.config.value?.standbyCluster?.host;
    if (this.isStuck) return;
    if (upstream === undefined && !this.isPrimary) this.promote();
    else if (upstream !== undefined && this.isPrimary) {
      this.isPrimary = false;
      this.lsn = this.lsn + 100;
    } else if (upstream !== undefined && (other.isPrimary || upstream === 'east')) {
      expect(other.lsn).toBeGreaterThanOrEqual(this.lsn);
      this.lsn = other.lsn;
      this.timeline = other.timeline;
    }
    expect(this.isPrimary && other.isPrimary).toBe(false);
  }

  promote(): void {
    const term = { name: 'pg1', timeline: this.timeline + 1, from_timeline: this.timeline, from_lsn: this.lsn };
    this.store.write(KEYS.term, JSON.stringify(term));
    this.isPrimary = true;
    this.timeline = term.timeline;
  }
}

function rig(beforeWrite: (write: SwitchWrite, site: Site) => void = () => undefined) {
  const east = new Site('east', { slots: { west: {} } }, beforeWrite);
  const west = new Site('west', { standby_cluster: { host: 'proxy', primary_slot_name: 'west' } }, beforeWrite);
  const clusters = { source: east.cluster, target: west.cluster };
  let nowMs = 0;
  const sleep = (ms: number): Promise<void> => {
    nowMs += ms;
    east.act(west);
    west.act(east);
    return Promise.resolve();
  };
  const ignore = (): void => undefined;
  const observer = { now: () => new Date(nowMs), sleep, progress: ignore };
  const options = { observer, timeoutMs: 2_000, onWarning: ignore, onSwitched: ignore };
  return {
    east,
    west,
    start: async () => runClusterSwitch({ clusters, ...(await planClusterSwitch(clusters, {}, observer)) }, options),
    resume: async (given = clusters) => runClusterSwitch(await findClusterSwitch(given, false), options),
    cancel: async () => runClusterSwitch(await findClusterSwitch(clusters, true), options),
    abandon: ({ cluster }: Site) => abandonClusterSwitch(cluster, options),
    primaries: () => [east, west].filter(({ isPrimary }) => isPrimary).map(({ cluster }) => cluster.label),
  };
}

/** The writes are: prepared twice, demoted, the direct connection, promoting, and done twice. */
async function killedAfter(count: number) {
  let writes = 0;
  const it = rig(() => {
    if (writes++ === count) throw KILLED;
  });
  await expect(it.start()).rejects.toBe(KILLED);
  return it;
}

/** The flag with which each of the cluster's records would be resumed. */
async function resumeFlags({ cluster: { client, name } }: Site) {
  const steps = (await client.dcs.operations(name).list()).map((record) => stepFor('resume', record, []));
  return steps.flatMap((step) => (step.kind === 'failed' ? [] : step.value.words.slice(1))).toSorted();
}

function failure(code: string) {
  return { problem: { code } };
}

test('exchanges the roles and the slots', async () => {
  const { east, west, start, resume, primaries } = rig();
  await expect(resume()).rejects.toMatchObject(failure('KN2505'));
  await start();
  await resume();
  expect(primaries()).toEqual(['west']);
  expect(east.view.config.raw).toEqual({
    slots: {},
    standby_cluster: { host: 'west', port: 5432, primary_slot_name: 'cluster_shop' },
  });
  expect(west.view.config.raw).toEqual({ slots: { cluster_shop: { type: 'physical' } } });
});

test.each(WRITES)('is resumed from either cluster after write %i', async (count) => {
  for (const isReversed of [false, true]) {
    const { east, west, start, resume, primaries } = await killedAfter(count);
    await expect(start()).rejects.toMatchObject(failure('KN2501'));
    await resume(isReversed ? { source: west.cluster, target: east.cluster } : undefined);
    expect([primaries(), west.lsn]).toEqual([['west'], 1100]);
  }
});

test.each([1, 2, 3, 4])('is cancelled after write %i', async (count) => {
  const { west, cancel, primaries } = await killedAfter(count);
  await cancel();
  expect(primaries()).toEqual(['east']);
  expect(west.view.config.raw).toEqual({ slots: {}, standby_cluster: { host: 'proxy', primary_slot_name: 'west' } });
});

test.each([5, 6])('cannot be cancelled after write %i', async (count) => {
  await expect((await killedAfter(count)).cancel()).rejects.toMatchObject(failure('KN2508'));
});

test.each(['lost answer, done', 'lost answer, not done'] as const)('continues after a %s', async (trouble) => {
  let writes = 0;
  const { start, primaries } = rig((_, { store }) => void (writes++ % 2 === 0 && store.writeTroubles.push(trouble)));
  await start();
  expect(primaries()).toEqual(['west']);
});

test.each<[string, (east: Site, west: Site) => unknown]>([
  ['a paused source', (east) => east.pause()],
  ['a paused target', (_, west) => west.pause()],
  ['a Patroni member', (_, west) => west.join('pg2', patroniMember)],
  ['another system identifier', (_, west) => west.store.write(KEYS.initialize, '8')],
  ['a standby of another copy', (east) => (east.senders = [])],
  ['a target that does not catch up', (_, west) => Object.assign(west, { isStuck: true, lsn: 1 })],
])('refuses %s', async (_, change) => {
  const { east, west, start } = rig();
  change(east, west);
  await expect(start()).rejects.toMatchObject(failure('KN2500'));
  expect(west.view.clusterSwitch).toBeUndefined();
});

test('does not demote if the reverse login fails', async () => {
  const { east, start } = rig();
  east.remoteState = 'unknown';
  await expect(start()).rejects.toMatchObject(failure('KN2502'));
  expect([east.isPrimary, east.timeline]).toEqual([true, 1]);
});

test.each<[string, (west: Site) => unknown]>([
  ['is paused', (west) => west.pause()],
  ['gains a Patroni member', (west) => west.join('pg2', patroniMember)],
  ['never gets the last WAL', (west) => (west.isStuck = true)],
])('promotes the source again if the target %s', async (_, change) => {
  const { west, resume, primaries } = await killedAfter(3);
  change(west);
  await expect(resume()).rejects.toMatchObject(failure('KN2502'));
  expect(primaries()).toEqual(['east']);
});

test.each([
  [false, 'east'],
  [true, 'west'],
])('of a cancellation and a late promotion (%s), only one succeeds', async (isPromoted, winner) => {
  const { start, primaries } = rig(({ record: { phase } }, site) => {
    if (phase === 'promoting') site.isStuck = true;
    if (phase === 'cancelled' && isPromoted) site.promote();
  });
  const [{ status }] = await Promise.allSettled([start()]);
  expect([status === 'fulfilled', primaries()]).toEqual([isPromoted, [winner]]);
});

test("both stay standbys while the target's etcd takes no write", async () => {
  let isDown = true;
  const { start, resume, primaries } = rig(({ record: { phase } }, { store }) => {
    if (isDown && (phase === 'promoting' || phase === 'cancelled')) store.writeTroubles.push('no answer');
  });
  await expect(start()).rejects.toMatchObject(failure('KN2503'));
  expect(primaries()).toEqual([]);
  isDown = false;
  await resume();
  expect(primaries()).toEqual(['west']);
});

test('neither an abandoned target nor a wrong one lets the source be promoted', async () => {
  const { east, west, abandon, cancel, resume, primaries } = await killedAfter(3);
  await expect(resume({ source: east.cluster, target: rig().west.cluster })).rejects.toMatchObject(failure('KN2506'));
  await abandon(west);
  await expect(cancel()).rejects.toMatchObject(failure('KN2507'));
  expect(primaries()).toEqual([]);
});

test('after an asynchronous failover, waits for the former primary and takes its position', async () => {
  const { east, west } = await killedAfter(4);
  east.join('pg2');
  east.store.write(KEYS.leader, 'pg2');
  const pair = await readPair({ source: east.cluster, target: west.cluster });
  const report = pair.source.reports.get('pg1');
  const record = east.view.clusterSwitch?.value;
  assert(report !== undefined && record !== undefined);
  const reports = new Map([['pg2', { ...report, position: { timeline: 1, lsn: at(1000) } }]]);
  const step = () => nextStep({ ...pair, source: { ...pair.source, reports } }, record, undefined);
  expect(step().kind).toBe('wait');
  reports.set('pg1', report);
  expect(step()).toMatchObject({ record: { phase: 'promoting', final: { lsn: 1100n } } });
});

test('an abandoned source keeps the target from being promoted', async () => {
  const { east, west, abandon, resume } = await killedAfter(4);
  await abandon(east);
  await expect(resume()).rejects.toMatchObject(failure('KN2505'));
  expect(west.view.clusterSwitch?.value?.phase).toBe('cancelled');
});

test('the source stays demoted if the target was promoted by hand after the cancellation', async () => {
  const { west, start, resume, primaries } = rig(({ record: { phase, role, catchUp } }, site) => {
    if (catchUp !== undefined) site.isStuck = true;
    if (phase === 'cancelled' && role === 'source') throw KILLED;
  });
  await expect(start()).rejects.toBe(KILLED);
  west.store.write(KEYS.config, '{}');
  await expect(resume()).rejects.toMatchObject(failure('KN2507'));
  expect(primaries()).toEqual([]);
});

test('--cancel fails if the promotion overtakes it', async () => {
  let cancellations = 0;
  const { east, start, cancel, primaries } = rig(({ record: { phase } }, site) => {
    if (phase === 'promoting') site.isStuck = true;
    if (phase !== 'cancelled') return;
    if (cancellations++ === 0) throw KILLED;
    site.promote();
  });
  await expect(start()).rejects.toBe(KILLED);
  await expect(cancel()).rejects.toMatchObject(failure('KN2508'));
  expect(await resumeFlags(east)).toEqual(['--resume', '--resume']);
  expect(primaries()).toEqual(['west']);
});

test("a cancelled attempt does not lose the source's standby settings", async () => {
  const { east, start } = rig();
  east.store.write(KEYS.config, JSON.stringify({ standby_cluster: { primary_slot_name: 'mine' } }));
  east.remoteState = 'unknown';
  await expect(start()).rejects.toMatchObject(failure('KN2502'));
  east.remoteState = 'standby';
  await start();
  expect(east.view.config.value?.standbyCluster?.primarySlotName).toBe('mine');
});

test.each(['force', 'resume', 'cancel', 'abandon'])('--dry-run with --%s writes to neither cluster', async (flag) => {
  const { east, west } = flag === 'force' ? rig() : await killedAfter(3);
  const revisions = () => [east, west].map(({ store }) => store.revision);
  const before = revisions();
  const session = { ...aSession({}), ...east.cluster.client };
  const open = () => Promise.resolve({ source: east.cluster, target: west.cluster });
  expect(await switchToCluster('shop', { toCluster: 'west.yml', dryRun: true, [flag]: true }, session, open)).toBe(0);
  expect(session.terminal.text).toContain('Dry run: would');
  expect(revisions()).toEqual(before);
});

test('an interrupted --cancel or --abandon is resumed as such', async () => {
  let writes = 0;
  const { east, west, start, cancel, abandon } = rig(() => {
    if (writes++ >= 3) throw KILLED;
  });
  for (const run of [start, cancel, () => abandon(west)]) await expect(run()).rejects.toBe(KILLED);
  expect(await resumeFlags(east)).toEqual(['--cancel', '--resume']);
  expect(await resumeFlags(west)).toEqual(['--abandon', '--cancel', '--resume']);
});
