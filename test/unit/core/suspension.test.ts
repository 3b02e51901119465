// When a cut-off primary suspends its postmaster, and what ends the suspension.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import { seen, unknown } from '../../../src/core/model/seen.ts';
import {
  at,
  configKey,
  held,
  leaderKey,
  memory,
  NOW_MS,
  observation,
  peerStatus,
  primary,
  sender,
  standby,
  syncOf,
  view,
} from '../../support/core-builders.ts';

const SYNC = { synchronous_mode: true };
const SERVING = { role: 'primary', servingTerm: 10, checkpointTerm: 10 };
const LEASE = { ...held(10, { deadlineMs: NOW_MS + 24_000 }), ttlMs: 30_000 };
const kinds = ({ plan }) => plan.steps.map(({ kind }) => kind);

function cluster({ raw = SYNC, sync = syncOf('a', ['b']), leader = leaderKey('a') } = {}) {
  const term = { value: { name: leader.name, timeline: 1 }, revision: leader.term };
  return view({ leader, term, config: configKey(raw), sync: { value: sync, revision: 20 } });
}

function writing(confirmed = 1000, more = {}) {
  return primary({ flushLsn: at(9000), senders: [sender('b', { flushLsn: at(confirmed) })], ...more });
}

/** Ten cycles a second, from the first one that sees a failed renewal. */
function* cycles({ each = () => ({}), ...scene }) {
  let mem = memory(SERVING);
  for (let ms = 0; ms < 9_000; ms += 100) {
    const lease = { ...LEASE, failingSinceMs: NOW_MS - 900 };
    const given = { nowMs: NOW_MS + ms, cluster: cluster(scene), postgres: writing(), lease, ...each(ms, lease) };
    const made = decide(observation(given), mem);
    yield { ms, made };
    mem = made.memory;
  }
}

function suspendsAtMs(scene) {
  return [...cycles(scene)].find(({ made }) => kinds(made).includes('suspendServer'))?.ms;
}

describe('a primary that cannot renew its lease', () => {
  test('suspends its postmaster once its standby has had 0.7 s to answer', () => {
    expect(suspendsAtMs({})).toBe(700);
    expect(suspendsAtMs({ raw: { ...SYNC, kornak: { leader_ttl: 30 } } })).toBe(700);
    expect(suspendsAtMs({ raw: { ...SYNC, kornak: { pause_tolerance: 5 } } })).toBe(5_700);
  });

  test('asks its standby meanwhile, decides often, and writes nothing to etcd', () => {
    const [{ made }] = cycles({});
    expect(made.rule).toBe('F65');
    expect(made.plan).toMatchObject({ steps: [], probe: [{ name: 'b' }], wakeMs: NOW_MS + 100 });
  });

  test('suspends it as soon as a commit waits, if it was idle', () => {
    expect(suspendsAtMs({ each: (ms) => ({ postgres: writing(ms < 3_000 ? 9000 : 1000) }) })).toBe(3_000);
  });

  const stop = { job: { kind: 'stop', mode: 'fast' }, startedMs: NOW_MS, deadlineMs: NOW_MS + 60_000 };
  const local = { sync: { names: 'b', synchronousCommit: 'local', checkpointerAgrees: true } };
  test.each([
    ['its standby confirms WAL', { each: (ms) => ({ postgres: writing(1000 + ms / 100) }) }],
    ["its standby's agent answers", { each: () => ({ peers: new Map([['b', seen(peerStatus(), NOW_MS)]]) }) }],
    ['its standby has all WAL', { each: () => ({ postgres: writing(9000) }) }],
    ['failsafe grants arrive', { each: (ms, lease) => ({ lease: { ...lease, confirmedMs: NOW_MS + ms - 500 } }) }],
    ['/sync names no standby', { sync: syncOf('a') }],
    ['the cluster is asynchronous', { raw: {} }],
    ['commits do not wait', { each: () => ({ postgres: writing(1000, local) }) }],
    ['the cluster is in maintenance mode', { raw: { ...SYNC, pause: true } }],
    ['PostgreSQL is being stopped', { each: () => ({ job: stop }) }],
  ])('does not suspend it while %s', (_, scene) => {
    expect(suspendsAtMs(scene)).toBeUndefined();
  });
});

describe('a suspended postmaster', () => {
  const guard = { kind: 'armed', term: 10, leaseId: LEASE.leaseId, deadlineMs: LEASE.deadlineMs };
  const suspended = (more) =>
    decide(
      observation({
        cluster: cluster(),
        postgres: writing(),
        lease: LEASE,
        guard,
        suspendedSinceMs: NOW_MS - 2_000,
        ...more,
      }),
      memory(SERVING),
    );
  const renewed = { ...LEASE, confirmedMs: NOW_MS, confirmedBy: 'renewal' };
  const reread = { lease: renewed, hasRereadVotes: true };
  const vote = { name: 'b', term: 10 };

  test.each([
    ['a renewal, and a read that finds no vote', reread],
    [
      'that, if one vote is too few for a takeover',
      { ...reread, cluster: { ...cluster({ sync: syncOf('a', ['b', 'c'], 1) }), votes: [vote] } },
    ],
    [
      'a failsafe grant',
      { cluster: unknown('down'), lease: { ...renewed, confirmedBy: 'grants', failingSinceMs: NOW_MS - 3_000 } },
    ],
    ['the start of maintenance mode', { cluster: cluster({ raw: { ...SYNC, pause: true } }) }],
    [
      'that, even for a shutdown',
      { cluster: cluster({ raw: { ...SYNC, pause: true } }), requests: [{ kind: 'shutdown', id: 1 }] },
    ],
    ['an agent has found that it is a standby', { postgres: standby(), lease: { kind: 'none' } }],
  ])('is resumed after %s', (_, more) => {
    expect(kinds(suspended(more))).toEqual(['resumeServer']);
  });

  test.each([
    ['the last renewal was before the suspension', { lease: { ...LEASE, confirmedMs: NOW_MS - 3_000 } }],
    ['a new agent has not renewed the lease yet', {}],
    ['its standby has voted before the renewal', { ...reread, cluster: { ...cluster(), votes: [vote] } }],
    ['the view may be older than the renewal', { lease: renewed }],
    ['the keys have not been read since the renewal', { lease: renewed, cluster: unknown('down') }],
    ['the agent should hand over to a new one', { requests: [{ kind: 'upgrade', id: 1 }] }],
  ])('is left alone while %s', (_, more) => {
    const made = suspended(more);
    expect([made.rule, made.problem?.code, kinds(made)]).toEqual(['F60', 'KN7009', []]);
  });

  const leader = { ...leaderKey('b'), term: 11 };
  test.each([
    ['another member has the lock', { ...reread, cluster: cluster({ leader }) }],
    ['that has happened before maintenance mode', { cluster: cluster({ leader, raw: { ...SYNC, pause: true } }) }],
    [
      'it should then shut down',
      { cluster: cluster({ leader, raw: { ...SYNC, pause: true } }), requests: [{ kind: 'shutdown', id: 1 }] },
    ],
    ['the deadline has passed', { lease: { ...renewed, deadlineMs: NOW_MS } }],
    ['the lease is lost', { lease: { kind: 'lost', term: 10, why: 'it has expired' } }],
    ['the agent should shut down', { requests: [{ kind: 'shutdown', id: 1 }] }],
    ['it should shut down after a renewal', { ...reread, requests: [{ kind: 'shutdown', id: 1 }] }],
  ])('is not resumed when %s', (_, more) => {
    const steps = kinds(suspended(more));
    expect(steps).toContain('fence');
    expect(steps).not.toContain('resumeServer');
  });
});
