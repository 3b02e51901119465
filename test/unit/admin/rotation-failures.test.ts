import { beforeEach, expect, test } from 'vitest';
import { succeeded } from '../../../src/core/basics/result.ts';
import { stepFor } from '../../../src/ctl/commands/operations/steps.ts';
import { ADMIN_ERRORS } from '../../../src/errors/features/admin.ts';
import { HOST_ERRORS } from '../../../src/errors/features/host.ts';
import { OPERATION_ERRORS } from '../../../src/errors/operations.ts';
import { failure } from '../ctl/a-session.ts';
import { type Fault, OLD, rotationCluster } from './rotation-cluster.ts';

const INCOMPLETE = failure(ADMIN_ERRORS.rotationIncomplete);

let cluster: Awaited<ReturnType<typeof rotationCluster>>;

beforeEach(async () => {
  cluster = await rotationCluster();
});

const losing =
  (part: 'request' | 'response', ...requests: readonly string[]): Fault =>
  (request) =>
    requests.includes(request) ? part : undefined;

/** Every agent can log in, and no member keeps staged passwords. */
async function expectPasswords(which: 'old' | 'new'): Promise<void> {
  for (const member of [cluster.pg1, cluster.pg2]) {
    expect(await member.phase()).toBeUndefined();
    for (const [role, user] of [
      ['superuser', 'postgres'],
      ['replication', 'replicator'],
    ] as const) {
      expect(member.accepts(user, member.password(role))).toBe(true);
      expect(member.password(role) === OLD ? 'old' : 'new').toBe(which);
    }
  }
}

async function expectResumed(): Promise<void> {
  await cluster.run({ resume: true });
  await expectPasswords('new');
}

async function cancel(): Promise<void> {
  const [running] = await cluster.operations.list();
  await cluster.operations.cancel(running?.id ?? '');
}

test('a rotation is recorded without its passwords', async () => {
  await cluster.run();
  await expectPasswords('new');
  const records = await cluster.operations.list();
  expect(records).toMatchObject([{ kind: 'rotation', state: 'succeeded' }]);
  expect(JSON.stringify(records)).not.toContain(cluster.pg1.password('superuser'));
});

test.each(['request', 'response'] as const)('a lost %s while passwords are staged changes nothing', async (part) => {
  await expect(cluster.run({}, losing(part, 'pg2 rotation'))).rejects.toThrow('pg2');
  await expectPasswords('old');
});

test.each([
  ['request', 'pg1 commit'],
  ['response', 'pg1 commit'],
  ['request', 'pg2 activate'],
  ['response', 'pg2 activate'],
  ['request', 'pg2 forget'],
  ['request', 'pg1 forget'],
] as const)('it can be resumed after a lost %s of "%s"', async (part, request) => {
  await expect(cluster.run({}, losing(part, request))).rejects.toMatchObject(INCOMPLETE);
  await expectResumed();
});

test('passwords that only some members have are never committed, and the next run replaces them', async () => {
  await expect(cluster.run({}, losing('request', 'pg2 rotation', 'pg1 forget'))).rejects.toThrow('pg2');
  await expect(cluster.run({ resume: true })).rejects.toMatchObject(failure(ADMIN_ERRORS.notStaged));
  await cluster.run();
  await expectPasswords('new');
});

test('it can be aborted before the commit, but only while every member answers', async () => {
  await expect(cluster.run({}, losing('request', 'pg1 commit'))).rejects.toMatchObject(INCOMPLETE);
  await expect(cluster.run({ abort: true }, losing('request', 'pg2 status'))).rejects.toMatchObject(
    failure(ADMIN_ERRORS.membersMissing),
  );
  await cluster.run({ abort: true });
  await expectPasswords('old');
});

test('after a failed commit, the agent keeps its password, and only resuming is allowed', async () => {
  cluster.pg1.isReadOnly = true;
  await expect(cluster.run()).rejects.toMatchObject(INCOMPLETE);
  expect(cluster.pg1.password('superuser')).toBe(OLD);
  await expect(cluster.run({ abort: true })).rejects.toMatchObject(failure(ADMIN_ERRORS.otherRotation));
  cluster.pg1.isReadOnly = false;
  await expectResumed();
});

test('a replica that has not replayed the change switches only its replication password', async () => {
  const { pg1, pg2 } = cluster;
  pg2.verifiers = new Map();
  await expect(cluster.run()).rejects.toMatchObject(INCOMPLETE);
  expect([pg2.password('superuser'), pg2.password('replication')]).toEqual([OLD, pg1.password('replication')]);
  pg2.verifiers = pg1.verifiers;
  await expectResumed();
});

test('a failover that loses the change is repaired with the previous password', async () => {
  await expect(cluster.run({}, losing('request', 'pg2 forget'))).rejects.toMatchObject(INCOMPLETE);
  cluster.pg1.verifiers.clear();
  cluster.keys.leader = 'pg2';
  await expectResumed();
});

test('an agent that does not reload is not reported as switched', async () => {
  cluster.pg2.isReloading = false;
  await expect(cluster.run()).rejects.toMatchObject(INCOMPLETE);
  expect(await cluster.pg2.phase()).toBe('switching');
  cluster.pg2.isReloading = true;
  await expectResumed();
});

test('it can be cancelled until the commit', async () => {
  const cancelled = cluster.run({}, (request) => (request === 'pg2 rotation' ? cancel() : undefined));
  await expect(cancelled).rejects.toMatchObject(failure(HOST_ERRORS.taskCancelled));
  await expectPasswords('old');
  const refused = () => expect(cancel()).rejects.toMatchObject(failure(OPERATION_ERRORS.irreversible));
  await cluster.run({}, (request) => (request === 'pg1 commit' ? refused() : undefined));
  await expectPasswords('new');
});

test('it does not start during a rolling restart', async () => {
  const refused = cluster.operations.run({ kind: 'rolling restart' }, () => cluster.run());
  await expect(refused).rejects.toMatchObject(failure(OPERATION_ERRORS.excluded));
  await expectPasswords('old');
});

test('an interrupted rotation is a task of each member, and the command reports every step', async () => {
  await expect(cluster.run({}, losing('request', 'pg2 activate'))).rejects.toMatchObject(INCOMPLETE);
  for (const { operations } of [cluster.pg1, cluster.pg2])
    expect(operations.tasks()[0]).toMatchObject({ kind: 'rotation' });
  const id = (await cluster.operations.list())[0]?.detail;
  await expectResumed();
  await expectResumed();
  expect(cluster.terminal.outLines.filter((line) => !line.endsWith('uses the new passwords'))).toEqual([
    '1. Store new passwords for postgres (superuser), replicator (replication) on pg1, pg2',
    '2. Change them in PostgreSQL on pg1, in one transaction',
    "3. Write them to each member's configuration or password files, and reload its agent",
    `Resume rotation ${id} of the passwords for superuser, replication`,
    `Success: rotation ${id} is complete`,
    'Not changed: no rotation is in progress',
  ]);
});

test('resuming an abort that stopped halfway continues the abort', async () => {
  await expect(cluster.run({}, losing('request', 'pg1 commit'))).rejects.toMatchObject(INCOMPLETE);
  await expect(cluster.run({ abort: true }, losing('request', 'pg2 forget'))).rejects.toThrow('pg2');
  const steps = (await cluster.operations.list()).map((record) => stepFor('resume', record, []));
  for (const flag of ['--abort', '--resume'])
    expect(steps).toContainEqual(succeeded({ words: ['secrets', 'rotate', flag] }));
  await cluster.run({ abort: true });
  await expectPasswords('old');
});

test('no rotation begins on a member whose disk is full, and the error says so', async () => {
  const kornak = { protocol: 1, can: [], unfit: 'full' };
  cluster.keys['members/pg2'] = JSON.stringify({ api_url: 'https://pg2/patroni', state: 'running', kornak });
  await expect(cluster.run()).rejects.toThrow('pg2 (disk full)');
  await expectPasswords('old');
});
