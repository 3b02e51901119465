import { expect, test } from 'vitest';
import type { ApiReply } from '../../../src/api/client.ts';
import { memberAt } from '../../../src/client/members/find.ts';
import { probeMember } from '../../../src/client/members/probe.ts';
import { canTakeOver, followsLeader } from '../../../src/client/members/roles.ts';
import { decodeDynamicConfig } from '../../../src/core/settings/dynamic-config.ts';

const answer = (body: unknown, status = 200): ApiReply => ({ kind: 'answered', status, body: JSON.stringify(body) });
const probe = (reply: ApiReply) =>
  probeMember(
    memberAt('7', 'http://127.0.0.1:8008/patroni'),
    { callApi: () => Promise.resolve(reply) },
    { budgetMs: 2_000, checksLock: true },
  );

test('a probe reads the status of an old Patroni', async () => {
  const status = {
    state: 'running',
    role: 'master',
    wal: { location: 90 },
    pending_restart: true,
    patroni: { name: 7 },
  };
  expect(await probe(answer(status))).toMatchObject({
    isLeader: true,
    status: { name: '7', role: 'primary', lsn: 90n, pendingRestart: {} },
  });
  expect(await probe(answer(status, 503))).toMatchObject({ isLeader: false, status: { role: 'primary' } });
});

test('a probe ignores invalid fields', async () => {
  const { status } = await probe(answer({ state: 'running', xlog: [], replication: [null], tags: 1, timeline: 'x' }));
  expect(status).toMatchObject({ state: 'running', lsn: undefined, senders: [], tags: {}, timeline: undefined });
});

test.each<[ApiReply, string]>([
  [answer('Bad Gateway', 502), 'HTTP 502 without a status document'],
  [answer({ state: 'running', patroni: { name: 'pg2' } }), 'pg2 answers at its address'],
  [{ kind: 'late', why: 'timeout' }, 'did not answer in 2 s'],
])('%j is no status', async (reply, why) => {
  expect(await probe(reply)).toMatchObject({ status: undefined, why });
});

test.each([
  [{ replicationState: 'streaming' }, true],
  [{ replicationState: 'streaming', state: 'stopping' }, false],
  [{ replicationState: 'in archive recovery' }, false],
  [{ tags: { nostream: 'on' } }, true],
  [{ tags: { nostream: 'false' } }, false],
  [{ kornak: { replayStall: 'delayed' } }, true],
  [{ kornak: { replayStall: 'blocked' } }, false],
] as const)('a replica with %j follows the leader: %s', (member, expected) => {
  expect(followsLeader({ state: 'running', ...member })).toBe(expected);
});

test.each([
  [{}, true, true],
  [{ tags: { nosync: 'false' } }, true, true],
  [{ tags: { sync_priority: 0 } }, true, false],
  [{ site: 'west' }, true, false],
  [{ tags: { failover_priority: 0 } }, false, false],
  [{ tags: { nostream: true } }, false, false],
  [{ kornak: { replayStall: 'delayed' } }, false, false],
  [{ kornak: { unfit: 'full' } }, false, false],
  [{ watchdogFailed: true }, false, false],
] as const)('a replica with %j can take over: %s, and in synchronous mode: %s', (member, ...expected) => {
  const configs = [false, true].map(
    (mode) => decodeDynamicConfig({ synchronous_mode: mode, synchronous_cross_site: 'local_only' }).config,
  );
  expect(configs.map((config) => canTakeOver({ site: 'east', ...member }, config, 'east'))).toEqual(expected);
});
