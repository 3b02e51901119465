// A disk or machine that is restored to an earlier state keeps its name. It is detected because its WAL ends before the
// position that it published.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import type { Decision } from '../../../src/core/model/plan.ts';
import {
  at,
  config,
  member,
  memory,
  NOW_MS,
  observation,
  voteOf,
  standby,
  syncOf,
  view,
} from '../../support/core-builders.ts';

const END = 900_000_000;
const told = { value: { name: 'a', term: 10, timeline: 1, lsn: at(END), final: false }, revision: 30 };
const sync = { value: syncOf('a', ['b']), revision: 20 };

function back(lsn: number, more: Partial<ClusterView> = {}): Decision {
  const status = { ...view().status, optime: at(END) };
  const cluster = view({ members: [member('a')], sync, last: told, status, ...more });
  const vacancy = { sinceMs: NOW_MS - 20_000, previous: undefined, manner: 'vanished' } as const;
  const mem = memory({ lastConfig: config(), candidateSinceMs: NOW_MS - 20_000, hasStreamed: false });
  return decide(observation({ postgres: standby({ receivedLsn: at(lsn) }), vacancy, cluster }), mem);
}

describe('a leader whose WAL ends before its published position', () => {
  test('neither votes nor becomes leader, because another member in /sync may have the missing commits', () => {
    const decision = back(END - 100_000_000);
    expect(decision.rule).toBe('V25');
    expect(decision.plan.steps).toEqual([]);
    expect(decision.problem?.code).toBe('KN7103');
  });

  test('becomes leader when an operator requests it', () => {
    expect(back(END - 100_000_000, { failover: { value: { candidate: 'a' }, revision: 40 } }).rule).toBe('V30');
  });

  test('is treated normally if only the last record was incomplete, or another member has been leader since', () => {
    expect(back(END - 8_192).rule).toBe('V30');
    expect(back(END).rule).toBe('V30');
    const other = { value: { ...told.value, name: 'b' }, revision: 30 };
    expect(back(END - 100_000_000, { last: other }).rule).toBe('V30');
    expect(back(END - 100_000_000, { term: { value: { name: 'b', timeline: 2 }, revision: 15 } }).rule).toBe('V30');
  });

  test('is judged by maximum_lag_on_failover without synchronous replication', () => {
    const none = { value: syncOf(undefined), revision: 0 };
    const votes = [voteOf('a', END - 100_000_000)];
    expect(back(END - 100_000_000, { sync: none, votes }).rule).toBe('V70');
  });
});
