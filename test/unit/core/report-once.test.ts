// A repeated attempt is reported once, because the event history is bounded and is read during incidents.
import { expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import type { EventKind } from '../../../src/core/model/event.ts';
import type { Memory } from '../../../src/core/model/memory.ts';
import type { Observation } from '../../../src/core/model/observation.ts';
import {
  down,
  held,
  leaderKey,
  memory,
  NOW_MS,
  observation,
  postgres,
  standby,
  view,
} from '../../support/core-builders.ts';

const TRIES = 20;

/** Decides repeatedly on the same observation, as if no step had been answered. */
function eventsOf(obs: Observation, mem: Memory, rule: string): { readonly kinds: EventKind[]; readonly mem: Memory } {
  const kinds: EventKind[] = [];
  let last = mem;
  for (let nth = 0; nth < TRIES; nth += 1) {
    const it = decide({ ...obs, nowMs: NOW_MS + nth * 100 }, last);
    expect(it.rule).toBe(rule);
    kinds.push(...it.events.map(({ kind }) => kind));
    last = it.memory;
  }
  return { kinds, mem: last };
}

const ledByA = (term: number): ReturnType<typeof view> => view({ leader: leaderKey('a', term) });
const unsettled = new Set(['release'] as const);

test('the release of a stale leader lock is reported once, however often it is retried', () => {
  const first = eventsOf(observation({ postgres: down(), cluster: ledByA(10), unsettled }), memory(), 'L10');
  expect(first.kinds).toEqual(['leader.released']);
  const next = eventsOf(observation({ postgres: down(), cluster: ledByA(30) }), first.mem, 'L10');
  expect(next.kinds).toEqual(['leader.released']);
});

test('the release by a member that cannot lead is reported once', () => {
  const claimed = { value: { name: 'a', timeline: 2 }, revision: 10 };
  const cluster = view({ leader: leaderKey('a', 10), term: claimed });
  const obs = observation({ postgres: standby(), lease: held(), cluster });
  expect(eventsOf(obs, memory({ promoteTries: 2 }), 'L30').kinds).toEqual(['leader.released']);
});

test('a lost lease is reported once while the guard does not answer', () => {
  const lease = { kind: 'lost', term: 10, why: 'refused' } as const;
  const obs = observation({ postgres: down(), lease, cluster: view({ leader: leaderKey('b', 20) }) });
  expect(eventsOf(obs, memory(), 'F40').kinds).toEqual(['leader.lost']);
});

test('a slow recovery is reported once while the server is being killed', () => {
  const obs = observation({ postgres: postgres({ starting: true }), lease: held(), cluster: ledByA(10) });
  const mem = memory({ role: 'primary', servingTerm: 10, startingSinceMs: NOW_MS - 400_000, answeredMs: NOW_MS });
  const { kinds } = eventsOf(obs, mem, 'D15');
  expect(kinds.filter((kind) => kind === 'postgres.fenced')).toHaveLength(1);
});
