// kornak.require_standby: when commits wait, and who writes and deletes the permission to go on alone.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import { decodeAlone, permitAlone } from '../../../src/core/layout/alone-key.ts';
import { keysFor } from '../../../src/core/layout/keys.ts';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import type { Sender } from '../../../src/core/model/local-postgres.ts';
import type { Memory } from '../../../src/core/model/memory.ts';
import type { Decision } from '../../../src/core/model/plan.ts';
import { STRICT_PLACEHOLDER } from '../../../src/core/sync/sync-names.ts';
import { ALONE_ERRORS } from '../../../src/errors/alone.ts';
import {
  at,
  configKey,
  down,
  held,
  jobOf,
  leaderKey,
  member,
  memory,
  NOW_MS,
  observation,
  patroniMember,
  primary,
  RELEASED,
  sender,
  standby,
  syncOf,
  view,
  voteOf,
} from '../../support/core-builders.ts';

const REQUIRED = { synchronous_mode: true, kornak: { require_standby: true } };
const permission = (name: string) => ({ alone: { value: { member: name, reason: 'operator' }, revision: 40 } });
const sync = (leader: string, ...voters: string[]) => ({ sync: { value: syncOf(leader, voters), revision: 30 } });
/** The takeover of term 10 wrote it. */
const inherited = { sync: { value: syncOf('a', ['b']), revision: 10 } };
const guard = { kind: 'armed', term: 10, leaseId: 'lease-leader', deadlineMs: NOW_MS + 4_000 } as const;

interface Server {
  readonly names: string;
  readonly senders?: readonly Sender[];
  readonly termAgeMs?: number;
}

function lead(
  cluster: Partial<ClusterView>,
  { names, senders = [], termAgeMs = 60_000 }: Server,
  mem: Partial<Memory> = {},
) {
  const obs = observation({
    cluster: view({ config: configKey(REQUIRED), leader: leaderKey('a'), ...cluster }),
    postgres: primary({ senders, sync: { names, synchronousCommit: 'on', checkpointerAgrees: true } }),
    lease: { ...held(10, { takenMs: NOW_MS - termAgeMs }), ttlMs: 30_000 },
    guard,
  });
  return decide(obs, memory({ role: 'primary', servingTerm: 10, syncNamesSet: names, ...mem }));
}

const syncWrite = ({ plan }: Decision) => plan.steps.find((step) => step.kind === 'writeSync');
const reload = ({ plan }: Decision) => plan.steps.find((step) => step.kind === 'applySettings')?.settings;
const takeOver = ({ plan }: Decision) => plan.steps.find((step) => step.kind === 'takeKey')?.takeOver;
const codes = ({ events }: Decision) => events.map(({ code }) => code);

describe('a primary without a standby', () => {
  test('keeps waiting for its last one, and says how to go on', () => {
    const decision = lead(sync('a', 'b'), { names: 'b' });
    expect([syncWrite(decision), reload(decision)]).toEqual([undefined, undefined]);
    expect(codes(decision)).toContain(ALONE_ERRORS.commitsWait.code);
  });

  test('does not take an empty /sync for a permission', () => {
    expect(reload(lead(sync('a'), { names: '' }))?.syncNames).toBe(STRICT_PLACEHOLDER);
  });

  test('goes on alone with a permission, and keeps that', () => {
    const decision = lead({ ...sync('a', 'b'), ...permission('a') }, { names: 'b' });
    expect(syncWrite(decision)).toMatchObject({ value: { voters: [] } });
    expect(syncWrite(decision)?.endsAlone).toBeUndefined();
    expect(reload(decision)).toMatchObject({ syncNames: undefined });
  });

  test.each([
    ["another member's permission", permission('b')],
    [
      'a permission in strict mode',
      { ...permission('a'), config: configKey({ ...REQUIRED, synchronous_mode_strict: true }) },
    ],
  ])('ignores %s', (_, more) => {
    expect(reload(lead({ ...sync('a'), ...more }, { names: '' }))?.syncNames).toBe(STRICT_PLACEHOLDER);
  });

  test('goes on alone if the setting is absent', () => {
    const decision = lead({ ...sync('a', 'b'), config: configKey({ synchronous_mode: true }) }, { names: 'b' });
    expect(reload(decision)).toMatchObject({ syncNames: undefined });
  });

  test.each([
    [{}, STRICT_PLACEHOLDER],
    [permission('a'), undefined],
  ])('starts without /sync as the permission says: %j', (more, syncNames) => {
    const cluster = view({ config: configKey(REQUIRED), leader: leaderKey('a'), ...more });
    const decision = decide(
      observation({ cluster, postgres: down({ state: 'shut down' }), lease: held(), guard }),
      memory(),
    );
    expect(jobOf(decision)).toMatchObject({ kind: 'startPrimary', settings: { syncNames } });
  });
});

describe('the permission ends', () => {
  const server = { names: 'b', senders: [sender('b', { syncState: 'sync', syncPriority: 1 })] };
  const marked = { syncMark: { names: 'b', lsn: at(1000) } };

  test.each([permission('a'), {}])('with the write that adds a standby, even if the view lags: %j', (more) => {
    expect(syncWrite(lead({ ...sync('a'), ...more }, server, marked))).toMatchObject({
      value: { voters: ['b'] },
      endsAlone: true,
    });
  });

  test('if it was written while a standby is synchronous', () => {
    expect(syncWrite(lead({ ...sync('a', 'b'), ...permission('a') }, server, marked))).toMatchObject({
      value: { voters: ['b'] },
      endsAlone: true,
    });
  });

  test('not while the standby still catches up', () => {
    const behind = { names: 'b', senders: [sender('b', { syncPriority: 1, flushLsn: at(900) })] };
    expect(syncWrite(lead({ ...sync('a'), ...permission('a') }, behind, marked))).toBeUndefined();
  });
});

describe('just after a failover', () => {
  const kornak = { protocol: 1, can: ['require-standby'] };
  const members = [member('a'), member('b', { role: 'primary' }), member('c', { kornak })];

  test('a replica under Patroni is not named before it streams, because it may have diverged', () => {
    const older = [...members.slice(0, 2), patroniMember('c')];
    expect(reload(lead({ ...inherited, members: older }, { names: 'b', termAgeMs: 200 }))).toBeUndefined();
  });

  test('the remaining replica is named before it streams, without an alarm', () => {
    const decision = lead({ ...inherited, members }, { names: 'b', termAgeMs: 200 });
    expect(syncWrite(decision)).toMatchObject({ value: { voters: [] } });
    expect(reload(decision)?.syncNames).toBe('c');
    expect(codes(decision)).not.toContain(ALONE_ERRORS.commitsWait.code);
    expect(reload(lead({ ...sync('a'), members }, { names: 'c', termAgeMs: 300 }))).toBeUndefined();
  });

  test('a restarted agent keeps the standby that joined /sync during its term', () => {
    const decision = lead({ ...sync('a', 'b'), members }, { names: 'b', termAgeMs: 200 });
    expect([syncWrite(decision), reload(decision)]).toEqual([undefined, undefined]);
  });

  test('commits keep waiting if it does not connect', () => {
    const decision = lead({ ...sync('a'), members }, { names: 'c' });
    expect(reload(decision)?.syncNames).toBe(STRICT_PLACEHOLDER);
    expect(codes(decision)).toContain(ALONE_ERRORS.commitsWait.code);
  });
});

describe('a takeover', () => {
  const term = (name: string) => ({ term: { value: { name, timeline: 1 }, revision: 10 } });
  const request = (value: object) => ({ failover: { value, revision: 60 } });
  function elect(more: Partial<ClusterView>): Decision {
    const cluster = view({ config: configKey(REQUIRED), members: [member('a')], votes: [voteOf('a', 1000)], ...more });
    const obs = observation({ postgres: standby(), vacancy: RELEASED, cluster });
    return decide(obs, memory({ candidateSinceMs: NOW_MS - 60_000 }));
  }

  test.each([
    ['by election writes no permission', { ...term('b'), ...sync('b', 'a') }, undefined],
    [
      'by switchover writes none',
      { ...term('b'), ...sync('b', 'a'), ...request({ leader: 'b', candidate: 'a' }) },
      undefined,
    ],
    [
      'on an empty etcd writes none',
      { term: { value: undefined, revision: 0 }, votes: [voteOf('a', 1000, { term: 0 })] },
      undefined,
    ],
    [
      'by a forced failover writes one',
      { ...term('b'), ...sync('b', 'a'), ...request({ candidate: 'a' }) },
      'failover',
    ],
    ['from outside /sync writes one', { ...term('b'), ...sync('b'), ...request({ candidate: 'a' }) }, 'failover'],
    ["deletes the previous leader's", { ...term('b'), ...sync('b', 'a'), ...permission('b') }, 'ends'],
    ['keeps its own', { ...term('a'), ...sync('a'), ...permission('a') }, undefined],
    [
      'deletes its own if another member has led since',
      { ...term('b'), ...sync('b', 'a'), ...permission('a') },
      'ends',
    ],
    ['deletes its own if it has had a standby since', { ...term('a'), ...sync('a', 'b'), ...permission('a') }, 'ends'],
  ])('%s', (_, more, alone) => {
    const taken = takeOver(elect(more));
    expect(taken).toBeDefined();
    expect(taken?.alone).toBe(alone);
  });

  test.each([
    [REQUIRED, 'first start'],
    [{ synchronous_mode: true }, undefined],
  ])('of a new cluster with %j writes: %s', (raw, alone) => {
    const claimed = { initialize: { value: '', revision: 3 }, bootstrapper: 'a', config: configKey(raw) };
    const taken = takeOver(
      decide(observation({ postgres: down({ state: 'shut down' }), cluster: view(claimed) }), memory()),
    );
    expect(taken).toBeDefined();
    expect(taken?.alone).toBe(alone);
  });
});

test('the key has a version, and a value without a member permits nothing', () => {
  const { value } = permitAlone(keysFor('service', 'demo'), 'a', 'restore');
  expect(value).toBe('{"version":1,"member":"a","reason":"restore"}');
  expect(decodeAlone(value).value).toEqual({ member: 'a', reason: 'restore' });
  for (const text of ['', 'true', '{"version":1}']) expect(decodeAlone(text).value).toBeUndefined();
});
