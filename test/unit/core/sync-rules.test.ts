// How rule P10 maintains synchronous replication: its steps, memory and events.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import type { Member, MemberData } from '../../../src/core/model/cluster.ts';
import type { Memory } from '../../../src/core/model/memory.ts';
import type { Observation } from '../../../src/core/model/observation.ts';
import { unknown } from '../../../src/core/model/seen.ts';
import {
  at,
  configKey,
  held,
  leaderKey,
  member,
  memory,
  NOW_MS,
  observation,
  patroniMember,
  primary,
  sender,
  syncOf,
  view,
} from '../../support/core-builders.ts';

const settled = { checkpointTerm: 10, historyTerm: 10, servingTerm: 10, statusAtMs: NOW_MS };
const names = (text: string) => ({ names: text, synchronousCommit: 'on', checkpointerAgrees: true });
const config = (more: Record<string, unknown>) => configKey({ synchronous_mode: 'quorum', ...more });
const both = { value: syncOf('a', ['b', 'c'], 0), revision: 30 };

function leading(
  status: Parameters<typeof primary>[0],
  cluster: Parameters<typeof view>[0],
  more: { mem?: Partial<Memory>; peers?: Observation['peers'] } = {},
) {
  const peers = more.peers === undefined ? {} : { peers: more.peers };
  const obs = observation({
    postgres: primary(status),
    lease: held(),
    cluster: view({ leader: leaderKey('a'), ...cluster }),
    ...peers,
  });
  return decide(obs, memory({ ...settled, ...more.mem }));
}

test('a configuration change and a new synchronous_standby_names share one reload, which does not revert the setting', () => {
  const streaming = [sender('b', { syncPriority: 1 }), sender('c', { syncPriority: 1 })];
  const { rule, plan } = leading(
    { senders: streaming, sync: names('ANY 2 (b,c)') },
    { sync: both, config: { ...config({}), revision: 99 } },
  );
  expect(rule).toBe('P10');
  const settings = plan.steps.filter((step) => step.kind === 'applySettings');
  expect(settings.map((step) => step.settings.syncNames)).toEqual(['ANY 1 (b,c)']);
  expect(settings[0]?.callback).toBeDefined();
  expect(plan.steps.map((step) => step.kind).indexOf('writeSync')).toBeLessThan(
    plan.steps.map((step) => step.kind).indexOf('applySettings'),
  );
});

test('routine work is logged at DEBUG', () => {
  const quiet = { members: [member('a')], config: configKey({ postgresql: { use_slots: false } }) };
  const { rule, level, plan } = leading({ flushLsn: at(5_000) }, quiet, { mem: { statusAtMs: 0 } });
  expect(plan.steps.map(({ kind }) => kind)).toContain('writeStatus');
  expect([rule, level]).toEqual(['P10', 'DEBUG']);
});

test('strict mode reports once that commits are blocked', () => {
  const strict = {
    config: config({ synchronous_mode_strict: true }),
    sync: { value: syncOf('a', ['b']), revision: 30 },
  };
  const first = leading({ sync: names('ANY 1 (b)') }, { ...strict, members: [member('a')] });
  const said = first.events.filter((event) => event.kind === 'sync.blocked');
  expect(said.map((event) => event.text).join()).toContain(
    'No active replication connections from Patroni members and synchronous_mode_strict is requested',
  );
  expect([first.level, first.why]).toEqual(['WARNING', expect.stringContaining('No active replication connections')]);
  const again = leading({ sync: names('ANY 1 (b)') }, { ...strict, members: [member('a')] }, { mem: first.memory });
  expect(again.events.filter((event) => event.kind === 'sync.blocked')).toEqual([]);
});

test('a walsender that does not load the setting is reported once, and no standby is added meanwhile', () => {
  const senders = [
    sender('b', { syncPriority: 1 }),
    sender('c', { syncPriority: 1, hasReadSettings: false, flushLsn: at(1000) }),
  ];
  const status = { senders, sync: names('ANY 2 (b,c)') };
  const cluster = {
    sync: { value: syncOf('a', ['b', 'c'], 1), revision: 30 },
    config: config({ synchronous_mode: 'quorum', synchronous_node_count: 2 }),
  };
  const why = 'waiting for the walsender of c to load synchronous_standby_names = ANY 2 (b,c)';
  const first = leading(status, cluster);
  expect(first).toMatchObject({ rule: 'P10', events: [] });
  expect(first.why).toContain(why);
  expect(first.plan.steps.filter(({ kind }) => kind === 'writeSync')).toEqual([]);
  const { syncWatch } = first.memory;
  const aged = {
    ...first.memory,
    syncWatch: { ...syncWatch, unread: { why, sinceMs: NOW_MS - 3_000, isReported: false } },
  };
  const told = leading(status, cluster, { mem: aged });
  expect(told.events.map(({ kind, text }) => ({ kind, text }))).toEqual([{ kind: 'sync.blocked', text: why }]);
  expect(leading(status, cluster, { mem: told.memory }).events).toEqual([]);
  const read = senders.map((row) => ({ ...row, hasReadSettings: true }));
  const after = leading({ ...status, senders: read }, cluster, { mem: told.memory });
  expect(after.memory.syncWatch.unread).toBeUndefined();
  expect(after.memory.syncMark?.names).toBe('ANY 2 (b,c)');
});

test('a stalled standby is probed, and removed if it does not respond: from /sync first, then from the setting', () => {
  const status = {
    flushLsn: at(1000),
    senders: [sender('b', { syncPriority: 1 }), sender('c', { syncPriority: 1, flushLsn: at(900) })],
    sync: names('ANY 2 (b,c)'),
  };
  const cluster = { sync: both, config: config({ synchronous_node_count: 2 }) };
  const stalls = new Map([['c', { lsn: at(900), sinceMs: NOW_MS - 1_500, dead: false }]]);
  const mem = {
    syncWatch: { stalls, strictHeld: false, leaving: undefined },
    syncMark: { names: 'ANY 2 (b,c)', lsn: at(900) },
  };
  const asking = leading(status, cluster, { mem });
  expect(asking.plan.probe.map(({ name }) => name)).toEqual(['c']);
  expect(asking.plan.steps.filter((step) => step.kind === 'writeSync')).toEqual([]);
  const given = leading(status, cluster, { mem, peers: new Map([['c', unknown('timed out')]]) });
  expect(given.plan.steps.slice(0, 2)).toMatchObject([
    { kind: 'writeSync', value: syncOf('a', ['b'], 0) },
    { kind: 'applySettings', settings: { syncNames: 'ANY 1 (b)' } },
  ]);
});

test('a member that is ineligible because of its tags, state or slot is not waited for', () => {
  const members = [
    member('a'),
    member('b', { tags: { nosync: true } }),
    member('c', { state: 'starting' }),
    member('d-1'),
    member('d_1'),
  ];
  const senders = ['b', 'c', 'd-1', 'd_1'].map((name) => sender(name));
  const { plan } = leading(
    { senders, sync: names('') },
    { members, sync: { value: syncOf('a'), revision: 30 }, config: config({}) },
  );
  expect(plan.steps.filter((step) => step.kind === 'applySettings')).toEqual([]);
});

describe.each([
  { mode: 'on', setting: 'b' },
  { mode: 'quorum', setting: 'ANY 1 (b)' },
])('the last synchronous standby in strict mode ($mode)', ({ mode, setting }) => {
  const tags = { nosync: true, sync_priority: 0 };
  const syncStepsWith = (standby: Member) =>
    leading(
      { senders: [sender('b', { syncPriority: 1 })], sync: names(setting) },
      {
        config: config({ synchronous_mode: mode, synchronous_mode_strict: true }),
        sync: { value: syncOf('a', ['b']), revision: 30 },
        members: [member('a'), standby],
      },
    ).plan.steps.filter(({ kind }) => kind === 'writeSync' || kind === 'applySettings');
  const healing = { rung: 'stream', tries: 1, why: 'diverged' };

  test.each<[string, Partial<MemberData>]>([
    ['announces a shutdown or is tagged nosync', { tags }],
    ['has stopped', { tags, state: 'stopped' }],
  ])('stays in /sync and synchronous_standby_names when it %s', (_name, data) => {
    expect(syncStepsWith(member('b', data))).toEqual([]);
  });

  test.each<[string, Member]>([
    ['a rewind', member('b', { tags, state: 'stopped', kornak: { protocol: 1, can: [], healing } })],
    ['a clone', member('b', { tags, state: 'stopped', role: 'uninitialized' })],
    ['a clone by Patroni', patroniMember('b', { state: 'creating replica' })],
  ])('is removed from /sync for %s', (_name, standby) => {
    expect(syncStepsWith(standby)).toMatchObject([{ kind: 'writeSync', value: syncOf('a', []) }]);
  });
});

describe('a standby that returns while its removal is being reloaded', () => {
  const cluster = { config: config({ synchronous_mode: true }), sync: { value: syncOf('a'), revision: 30 } };
  const status = { senders: [sender('b', { syncPriority: 1 })], sync: names('b') };
  const after = (ms: number) =>
    leading(status, cluster, { mem: { syncNamesSet: undefined, syncNamesSetMs: NOW_MS - ms } });

  test('is not admitted on the strength of the old setting', () => {
    expect(leading(status, cluster).memory.syncMark).toBeDefined();
    expect(after(10).memory.syncMark).toBeUndefined();
    expect(after(10).plan.steps.map(({ kind }) => kind)).not.toContain('writeSync');
  });

  test('gets the setting back if the reload never shows', () => {
    const { plan, memory: next } = after(5_000);
    expect(plan.steps).toContainEqual({ kind: 'applySettings', settings: expect.objectContaining({ syncNames: 'b' }) });
    expect(next.syncMark).toBeUndefined();
    expect(leading(status, cluster, { mem: next }).memory.syncMark).toBeDefined();
  });
});

describe('forced checkpoints', () => {
  const alone = { config: config({ synchronous_mode: true }), sync: { value: syncOf('a'), revision: 30 } };
  const promoted = { mem: { checkpointTerm: undefined } };
  const listed = [sender('b', { syncPriority: 1 })];
  const unproven = { senders: listed, sync: { ...names('b'), checkpointerAgrees: false } };
  const forces = (...given: Parameters<typeof leading>): boolean =>
    leading(...given).plan.steps.some((step) => step.kind === 'startJob' && step.job.kind === 'checkpoint');

  test.each([
    ['commits wait for the failed leader', { senders: [], sync: names('c') }],
    ['a replica has yet to connect', { senders: [], sync: names('') }],
    ['the checkpointer has yet to reload', unproven],
  ])('the one after a promotion is deferred for up to 5 s while %s', (_, status) => {
    expect(forces(status, alone, promoted)).toBe(false);
    expect(leading(status, alone, promoted).memory.checkpointDue).toEqual({ term: 10, sinceMs: NOW_MS });
    const checkpointDue = { term: 10, sinceMs: NOW_MS - 5_000 };
    expect(forces(status, alone, { mem: { ...promoted.mem, checkpointDue } })).toBe(true);
  });

  test('it starts once commits wait for a connected standby, or there is no replica', () => {
    expect(forces({ senders: listed, sync: names('b') }, alone, promoted)).toBe(true);
    expect(forces({ senders: [], sync: names('') }, { ...alone, members: [member('a')] }, promoted)).toBe(true);
  });

  test('with require_standby, it is not deferred while a member waits for it to run pg_rewind', () => {
    const required = { ...alone, config: config({ synchronous_mode: true, kornak: { require_standby: true } }) };
    const kornak = { protocol: 1, can: [], healing: { rung: 'rewind', tries: 1, why: 'timeline diverged' } };
    const members = [member('a'), member('c', { state: 'stopped', kornak })];
    const status = { senders: [], sync: names('c') };
    expect(forces(status, required, promoted)).toBe(false);
    expect(forces(status, { ...required, members }, promoted)).toBe(true);
  });

  test('a spread checkpoint is hurried once, and only where it prevents the proof', () => {
    const { syncWatch } = leading(unproven, alone).memory;
    const unread = { why: syncWatch.unread?.why ?? '', sinceMs: NOW_MS - 500, isReported: false };
    const mem = { syncWatch: { ...syncWatch, unread } };
    const old = { ...unproven, serverVersion: 130_016 };
    expect(forces(old, alone, { mem: { syncWatch } })).toBe(false);
    expect(forces(old, alone, { mem })).toBe(true);
    expect(forces(old, alone, { mem: leading(old, alone, { mem }).memory })).toBe(false);
    expect(forces({ ...unproven, serverVersion: 150_000 }, alone, { mem })).toBe(false);
  });
});

test.each([
  { mode: true, voters: ['b'], before: 'b', after: 'c' },
  { mode: true, voters: [], before: 'b', after: 'c' },
  { mode: 'quorum', voters: ['b'], before: 'ANY 1 (b)', after: 'ANY 1 (c)' },
  { mode: 'quorum', voters: [], before: 'ANY 1 (b)', after: 'ANY 1 (c)' },
  { mode: 'quorum', voters: ['b', 'd'], before: 'ANY 2 (b,d)', after: 'ANY 1 (c)' },
])('$before becomes $after without an empty value in between (/sync: $voters)', ({ mode, voters, before, after }) => {
  const { plan } = leading(
    { senders: [sender('c')], sync: names(before) },
    {
      config: config({ synchronous_mode: mode }),
      sync: { value: syncOf('a', voters), revision: 30 },
      members: [member('a'), member('c')],
    },
  );
  expect(plan.steps.flatMap((step) => (step.kind === 'applySettings' ? [step.settings.syncNames] : []))).toEqual([
    after,
  ]);
});

test.each([
  ['stays in /sync while the spare is about to catch up', 2_000, false],
  ['is removed if the spare is far behind', 2 ** 30, true],
])('a standby tagged nosync %s', (_, flushed, isRemoved) => {
  const flushLsn = at(flushed);
  const senders = [sender('b', { syncPriority: 1, flushLsn }), sender('c', { state: 'catchup' })];
  const { plan } = leading(
    { senders, flushLsn, sync: names('b') },
    {
      config: config({ synchronous_mode: true }),
      members: [member('a'), member('b', { tags: { nosync: true } }), member('c')],
      sync: { value: syncOf('a', ['b']), revision: 30 },
    },
  );
  expect(plan.steps.some(({ kind }) => kind === 'writeSync')).toBe(isRemoved);
});
