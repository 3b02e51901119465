// What the members do to end a wait for a synchronous standby.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import { decodeMember, encodeMember } from '../../../src/core/layout/member-key.ts';
import type { ClusterView, Member, MemberData } from '../../../src/core/model/cluster.ts';
import type { Sender } from '../../../src/core/model/local-postgres.ts';
import type { Memory } from '../../../src/core/model/memory.ts';
import type { Decision } from '../../../src/core/model/plan.ts';
import {
  at,
  configKey,
  down,
  held,
  jobOf,
  leaderKey,
  member,
  memberData,
  memory,
  NOW_MS,
  observation,
  postgres,
  primary,
  sender,
  standby,
  syncOf,
  view,
} from '../../support/core-builders.ts';

const STREAMS = { replicationState: 'streaming' } as const;
const LEADS = { role: 'primary' } as const;

describe.each([true, 'quorum'])('with synchronous_mode %s', (mode) => {
  function cluster(leader: string, voter: string, members: readonly Member[], isRequired = true): ClusterView {
    const config = configKey({ synchronous_mode: mode, kornak: { require_standby: isRequired } });
    return view({ leader: leaderKey(leader), members, config, sync: { value: syncOf(leader, [voter]), revision: 5 } });
  }

  describe('the leader of a cascade', () => {
    const cascade = [member('a', LEADS), member('b', STREAMS), member('c', { tags: { replicatefrom: 'b' } })];
    const bypassing = [member('a', LEADS), member('b'), member('c', STREAMS)];
    const settled = memory({ role: 'primary', servingTerm: 10, historyTerm: 10, checkpointTerm: 10 });
    const bypassedIn = ({ memory: { published } }: Decision) => published?.data.kornak?.bypassed;

    /** Decides once a second. */
    function lead(
      seconds: number,
      senders: readonly Sender[],
      given: { members?: readonly Member[]; isRequired?: boolean; after?: Decision } = {},
    ): Decision {
      let mem: Memory = given.after?.memory ?? settled;
      for (let second = 0; ; second += 1) {
        const nowMs = NOW_MS + 1_000 * (second + (given.after === undefined ? 0 : 10));
        const lease = held(10, { takenMs: 0, deadlineMs: nowMs + 4_000 });
        const sync = { names: mode === true ? 'b' : 'ANY 1 (b)', synchronousCommit: 'on', checkpointerAgrees: true };
        const seenView = cluster('a', 'b', given.members ?? cascade, given.isRequired);
        const guard = { kind: 'armed', term: 10, deadlineMs: lease.deadlineMs } as const;
        const obs = observation({ nowMs, lease, guard, postgres: primary({ senders, sync }), cluster: seenView });
        const decision = decide(obs, mem);
        if (second === seconds) return decision;
        mem = decision.memory;
      }
    }

    test.each([
      ['has disconnected', []],
      ['looks connected, and confirms nothing', [sender('b', { flushLsn: at(900) })]],
    ])('bypasses an upstream that %s, but not at once', (_, senders) => {
      expect([1, 4].map((seconds) => bypassedIn(lead(seconds, senders)))).toEqual([undefined, ['b']]);
    });

    test.each([
      ['it confirms commits', [sender('b')], {}],
      ['another standby confirms them', [sender('d')], { members: [...cascade, member('d', STREAMS)] }],
      ['commits need no standby', [], { isRequired: false }],
      ['no replica cascades', [], { members: bypassing }],
    ])('does not bypass it if %s', (_, senders, given) => {
      expect(bypassedIn(lead(5, senders, given))).toBeUndefined();
    });

    test('keeps the replica until a returning upstream has caught up', () => {
      const after = lead(0, [sender('b', { state: 'catchup' }), sender('c')]);
      const upstreamAt = (lsn: number) =>
        bypassedIn(lead(2, [sender('b', { flushLsn: at(lsn) }), sender('c')], { members: bypassing, after }));
      expect([bypassedIn(after), upstreamAt(999), upstreamAt(1000)]).toEqual([['b'], ['b'], undefined]);
    });
  });

  test.each([
    [['c'], 'b', undefined],
    [[], 'c', { replicatefrom: 'c' }],
  ])('if the leader bypasses %j, a replica of c follows %s', (bypassed, upstream, tags) => {
    const published = memberData({ ...LEADS, kornak: { protocol: 1, can: [], bypassed } });
    const members = [member('a'), member('b', decodeMember(encodeMember(published)).value), member('c', STREAMS)];
    const obs = observation({ postgres: standby({ upstream: undefined }), cluster: cluster('b', 'c', members) });
    const decision = decide(
      { ...obs, self: { ...obs.self, tags: { replicatefrom: 'c' } } },
      memory({ role: 'replica' }),
    );
    expect(jobOf(decision)).toMatchObject({ kind: 'follow', follow: { member: upstream } });
    expect(decision.plan.publish?.tags).toEqual(tags);
  });

  test.each<[string, Partial<MemberData>, boolean, true | undefined]>([
    ['no other standby streams', {}, true, true],
    ['another standby streams', STREAMS, true, undefined],
    ['commits need no standby', {}, false, undefined],
  ])('whether a former primary hurries if %s', (_, other, isRequired, isAwaited) => {
    const members = [member('a'), member('b', LEADS), member('c', other)];
    const obs = observation({
      postgres: down({ state: 'in production' }),
      cluster: cluster('b', 'c', members, isRequired),
    });
    expect(jobOf(decide(obs, memory()))).toEqual({ kind: 'recoverCrash', isAwaited });
  });
});

test('after a failed rewind, a member waits only for the delay between attempts', () => {
  const obs = observation({
    postgres: postgres({ postmaster: undefined, data: { kind: 'unfinished', work: 'rewind' } }),
    cluster: view({ leader: leaderKey('b'), members: [member('a'), member('b', LEADS)] }),
  });
  const waiting = decide(obs, memory({ holdOffMs: NOW_MS + 700 }));
  expect([waiting.rule, waiting.plan.wakeMs]).toEqual(['B80', NOW_MS + 700]);
  expect(jobOf(decide({ ...obs, nowMs: NOW_MS + 700 }, waiting.memory))).toMatchObject({ kind: 'setAside' });
});
