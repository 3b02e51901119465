import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { SiteReturner } from '../../../src/agent/site-returner.ts';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import { configKey, held, leaderKey, member, observation, primary, sender, view } from '../../support/core-builders.ts';
import { OperationsRig } from '../../support/operations-rig.ts';

const CONFIG = { kornak: { preferred_site: 'east' } };
const A = member('a', { site: 'west' });
const B = member('b', { site: 'east' });

/** The agent of a, with one cycle a minute. Its requests have no effect. */
function anAgent() {
  const { operations } = new OperationsRig().process('a');
  const requestedAt: number[] = [];
  let minute = 0;
  const writeFailover = () => {
    requestedAt.push(minute);
    return Promise.resolve({ kind: 'done', value: null } as const);
  };
  const returner = new SiteReturner({
    operations,
    submit: (_request, _by, write) => write(),
    runtimeApi: { writeFailover },
    log: { log() {} },
  });
  const runUntil = async (end: number, more: Partial<ClusterView> = {}): Promise<readonly number[]> => {
    const cluster = view({ leader: leaderKey('a'), members: [A, B], config: configKey(CONFIG), ...more });
    const own = { self: { ...observation().self, site: 'west' }, postgres: primary({ senders: [sender('b')] }) };
    for (; minute < end; minute += 1) {
      returner.look(observation({ ...own, cluster, lease: held(), nowMs: minute * 60_000 }));
      await setImmediate();
    }
    return requestedAt;
  };
  return { operations, runUntil };
}

test('the delay doubles after each attempt, up to an hour', async () => {
  expect(await anAgent().runUntil(210)).toEqual([5, 16, 37, 78, 139, 200]);
});

test.each<[string, Partial<ClusterView>]>([
  ['no preferred site', { config: configKey() }],
  ['maintenance mode', { config: configKey({ ...CONFIG, pause: true }) }],
  ['an absent member', { members: [A] }],
  ['the nofailover tag', { members: [A, member('b', { site: 'east', tags: { nofailover: true } })] }],
  ['a scheduled switchover', { failover: { value: { leader: 'a', scheduledAt: '2030-01-01T00:00Z' }, revision: 9 } }],
  [
    'a policy that would leave no standby',
    { config: configKey({ ...CONFIG, synchronous_mode: true, synchronous_cross_site: 'local_only' }) },
  ],
])('the stable period starts again after %s', async (_, more) => {
  const { runUntil } = anAgent();
  await runUntil(4);
  await runUntil(20, more);
  expect(await runUntil(30)).toEqual([25]);
});

test.each([
  [8, 18],
  [30, 35],
])('if the preferred site leads until minute %i, the next attempt is at minute %i', async (lostAt, next) => {
  const { runUntil } = anAgent();
  await runUntil(6);
  await runUntil(lostAt, { leader: leaderKey('b', 11) });
  expect(await runUntil(next + 1)).toEqual([5, next]);
});

test('it waits for another operation', async () => {
  const { operations, runUntil } = anAgent();
  expect(await operations.run({ kind: 'setup' }, () => runUntil(10))).toEqual([]);
  expect(await runUntil(15)).toEqual([11]);
});
