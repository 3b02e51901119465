// The restarts around a rebuild of the indexes, and what is reported when it blocks a failover.
import { expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import { whyNoPrimary } from '../../../src/core/explain/no-primary.ts';
import type { GateStep } from '../../../src/core/model/collation-gate.ts';
import type { LocalPostgres } from '../../../src/core/model/local-postgres.ts';
import { seen } from '../../../src/core/model/seen.ts';
import {
  at,
  held,
  leaderKey,
  member,
  memory,
  NOW_MS,
  observation,
  primary,
  sender,
  standby,
  view,
} from '../../support/core-builders.ts';
import { ruleTable } from '../../support/rule-cases.ts';

const FIT = { missingVolumes: [], isCheckingVolumes: false, concerns: [], refusedLogins: [] };
const SERVING = { role: 'primary', checkpointTerm: 10, historyTerm: 10, servingTerm: 10, statusAtMs: NOW_MS } as const;
const LED = view({ leader: leaderKey('a'), term: { value: { name: 'a', timeline: 2 }, revision: 10 } });
const RESTARTED = { electedWith: { term: 10, lsn: at(2000) } };

const leading = (server: LocalPostgres, gate?: GateStep, cluster = LED) =>
  observation({
    postgres: { ...server, fitness: { ...FIT, gate } },
    lease: held(),
    cluster: seen(cluster, NOW_MS),
  });
const elected = (replayedAll = true): LocalPostgres =>
  standby({ receiverRuns: false, receiver: undefined, upstream: undefined, receivedLsn: at(1000), replayedAll });
const upgraded = () =>
  member('b', {
    replicationState: 'streaming',
    xlogLocation: at(1000),
    kornak: { protocol: 1, can: [], concerns: [{ kind: 'reindex', detail: 'about 3 GiB to rebuild' }] },
  });

ruleTable([
  { name: 'a promotion waits for the check', obs: leading(elected(), 'check'), rule: 'L37', steps: [] },
  { name: 'and for a restart', obs: leading(elected(), 'stopWorkers'), rule: 'L37', steps: ['startJob'] },
  { name: 'and for the replay after it', obs: leading(elected(false)), mem: RESTARTED, rule: 'L37', steps: [] },
  { name: 'less WAL ends the term', obs: leading(elected()), mem: RESTARTED, rule: 'L37', steps: ['releaseKey'] },
  {
    name: 'a primary that closes late restarts',
    obs: leading(primary(), 'stopWorkers'),
    mem: SERVING,
    rule: 'T67',
    steps: ['startJob'],
  },
  {
    name: 'a rebuilt primary restarts',
    obs: leading(primary(), 'startWorkers'),
    mem: SERVING,
    rule: 'T67',
    steps: ['startJob'],
  },
]);

test('the lease is renewed through a long replay after the restart, but not if it stalls', () => {
  const obs = { ...leading(elected(false)), lease: { ...held(), takenMs: NOW_MS - 600_000 } };
  const verdict = (lsn: number): string => {
    const progress = { receivedLsn: at(lsn), replayedLsn: at(lsn), atMs: NOW_MS - 600_000 };
    return decide(obs, memory({ ...RESTARTED, progress })).plan.verdict.kind;
  };
  expect([verdict(500), verdict(1000)]).toEqual(['renew', 'withhold']);
});

test('a restart that was refused is not repeated at once', () => {
  const mem = memory({ ...SERVING, gateRestart: { step: 'startWorkers', atMs: NOW_MS - 1000 } });
  expect(decide(leading(primary(), 'startWorkers'), mem).rule).not.toBe('T67');
});

test('a switchover can name a member that must rebuild the indexes', () => {
  const cluster = view({
    leader: leaderKey('a'),
    members: [member('a', { role: 'primary' }), upgraded()],
    failover: { value: { leader: 'a', candidate: 'b' }, revision: 20 },
  });
  expect(decide(leading(primary({ senders: [sender('b')] }), undefined, cluster), memory(SERVING)).rule).toBe('S35');
});

test('a blocked failover is explained with the command and the size', () => {
  const { reason } = whyNoPrimary(view({ members: [upgraded()] })) ?? {};
  expect(reason).toContain('"kornakctl failover --candidate b" (about 3 GiB to rebuild)');
});
