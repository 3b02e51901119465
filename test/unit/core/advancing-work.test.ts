import { describe, expect, test } from 'vitest';
import { peerAnswerFrom } from '../../../src/api/peers/peer-status.ts';
import { decide } from '../../../src/core/decide/decide.ts';
import type { Memory } from '../../../src/core/model/memory.ts';
import type { Observation } from '../../../src/core/model/observation.ts';
import { unknown } from '../../../src/core/model/seen.ts';
import {
  at,
  configKey,
  down,
  leaderKey,
  member,
  memory,
  NOW_MS,
  observation,
  runningJob,
  standby,
  syncOf,
  view,
} from '../../support/core-builders.ts';

const settings = { parameters: {}, pgHba: undefined, pgIdent: undefined, syncNames: undefined, managesSync: false };

describe('a standby that has been recovering for a minute without the new leader', () => {
  const cluster = view({ leader: leaderKey('b'), members: [member('a'), member('b', { role: 'primary' })] });
  const job = { ...runningJob({ kind: 'startStandby', follow: undefined, settings }), startedMs: NOW_MS - 60_000 };
  const walRemoved = { trouble: { kind: 'walRemoved', text: 'already removed' } } as const;
  const ruleAfter = (idleMs: number, more: Partial<Observation>, server = {}): string => {
    const work = { activity: 'replaying WAL', advancedMs: NOW_MS - idleMs };
    const postgres = {
      ...down({ state: 'in crash recovery' }, true),
      postmaster: { pid: 42, startTicks: 1 },
      starting: true,
      work,
      ...server,
    };
    return decide(
      observation({ cluster, postgres, ...more }),
      memory({ role: 'replica', startingSinceMs: job.startedMs }),
    ).rule;
  };

  test.each([
    ['in its job', { job }, {}, ['J20', 'J10']],
    ['after its job', {}, {}, ['Z90', 'D70']],
    ['in its job, with WAL that only the archive has', { job }, walRemoved, ['J20', 'J10']],
    ['after its job, with WAL that only the archive has', {}, walRemoved, ['Z90', 'M30']],
  ])('%s is interrupted only once it stops advancing', (_, more, server, rules) => {
    expect([9_999, 10_000].map((idleMs) => ruleAfter(idleMs, more, server))).toEqual(rules);
  });

  test('withdraws its vote meanwhile, so that it can give failsafe grants', () => {
    const unsettled = new Set(['vote'] as const);
    expect([ruleAfter(0, { job, unsettled }), ruleAfter(0, { unsettled })]).toEqual(['J10', 'R10']);
  });

  test('counts as started once it answers', () => {
    expect(decide(observation({ cluster, postgres: standby() }), memory({ startTries: 1 })).memory.startTries).toBe(0);
  });
});

describe('a restarted voter waits for the position of a member', () => {
  const checking = (advancing: boolean) => ({
    state: 'stopped',
    kornak: { work: { text: 'checking the WAL', advancing } },
  });
  const ruleAfter = (waitedMs: number, document: object, config: object): string => {
    const cluster = view({
      config: configKey({ synchronous_mode: true, ...config }),
      leader: undefined,
      members: [member('a'), member('b', { state: 'stopped', role: 'demoted' })],
      sync: { value: syncOf('b', ['a']), revision: 7 },
    });
    const peers = new Map([['b', peerAnswerFrom(JSON.stringify(document), NOW_MS) ?? unknown('no status')]]);
    const postgres = standby({ receivedLsn: at(1_000), replayedLsn: at(1_000), mayLackWal: true });
    const mem: Partial<Memory> = { hasStreamed: false, candidateSinceMs: NOW_MS - waitedMs };
    return decide(observation({ cluster, postgres, peers }), memory(mem)).rule;
  };

  test.each([
    ['that does not answer', 5_000, {}, {}],
    ['that runs Patroni, which reports no progress', 30_000, { state: 'stopped' }, {}],
    ['whose WAL check hangs', 30_000, checking(false), {}],
    ['whose WAL check advances', 300_000, checking(true), {}],
    ['that replays with connections open', 300_000, { ...checking(true), state: 'running', xlog: {} }, {}],
    ['that advances, with primary_start_timeout 0,', 30_000, checking(true), { primary_start_timeout: 0 }],
  ])('%s for %i ms', (_, limitMs, document, config) => {
    expect([limitMs - 1, limitMs].map((ms) => ruleAfter(ms, document, config))).toEqual(['V26', 'V30']);
  });
});

test('a restarted voter fetches WAL from a member that reports its end before its start job has ended', () => {
  const wal = { state: 'unverified', end: { timeline: 1, lsn: at(2_000) } } as const;
  const cluster = view({
    config: configKey({ synchronous_mode: true }),
    leader: undefined,
    members: [member('a'), member('b', { state: 'starting', kornak: { protocol: 1, can: [], wal } })],
    sync: { value: syncOf('b', ['a']), revision: 7 },
  });
  const postgres = standby({ receivedLsn: at(1_000), replayedLsn: at(1_000), mayLackWal: true });
  // The last answer is from before its server came up.
  const peers = new Map([['b', { ...unknown('no position'), hasAgentAnswered: true }]]);
  const mem = memory({ hasStreamed: false, candidateSinceMs: NOW_MS - 20_000 });
  expect(decide(observation({ cluster, postgres, peers }), mem).rule).toBe('V09');
});
