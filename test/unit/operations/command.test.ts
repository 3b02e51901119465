import { once } from 'node:events';
import { beforeEach, expect, test } from 'vitest';
import { parse } from 'yaml';
import { ctlProgram } from '../../../src/cli/program.ts';
import { exitCodeOf } from '../../../src/cli/run.ts';
import { etcdDcs } from '../../../src/client/etcd-dcs.ts';
import type { Checkpoint } from '../../../src/client/record/operation.ts';
import type { OperationKind } from '../../../src/core/operations/kinds.ts';
import { OPERATION_ERRORS } from '../../../src/errors/operations.ts';
import { OperationsRig, type RigProcess } from '../../support/operations-rig.ts';
import { aSession, BATMAN } from '../ctl/a-session.ts';

const RECOVERY = 'run "kornakctl restore --resume"';

let rig: OperationsRig;
let owner: RigProcess;

beforeEach(() => {
  rig = new OperationsRig();
  owner = rig.process('pg1');
  for (const [name, value] of Object.entries(BATMAN)) rig.store.write(rig.keys.prefix + name, value);
});

async function ctl(line: string, isOutputTerminal = true) {
  const dcs = { ...etcdDcs(rig.store, 'service'), operations: () => rig.process('laptop').operations };
  const session = { ...aSession({ scope: 'batman', answers: ['n'] }), dcs };
  const { terminal } = session;
  terminal.isOutputTerminal = isOutputTerminal;
  const codes: number[] = [];
  ctlProgram({ terminal, ownVersion: () => '', open: () => Promise.resolve(session), done: (code) => codes.push(code) })
    .parseAsync(line.split(' '), { from: 'user' })
    .catch((error: unknown) => codes.push(exitCodeOf(error, terminal)));
  while (codes.length === 0) await rig.advance(200);
  return { code: codes[0], out: terminal.text, err: terminal.talkLines.join('\n') };
}

async function startRestore(checkpoint: Checkpoint = {}): Promise<string> {
  const { record } = await owner.operations.start({ kind: 'restore' }, async (operation) => {
    operation.progress({ phase: 'copying\u001b[2J', fraction: 0.4, waiting_for: 'the repository' });
    await operation.confirm(checkpoint);
    await once(operation.signal, 'never', { signal: operation.signal });
  });
  await rig.advance(200);
  return record().id;
}

test.each(['operations', 'operations batman', 'operations show', 'list', 'doctor'])(
  '"%s" shows the running operation',
  async (line) => {
    const id = await startRestore();
    const { out } = await ctl(line);
    for (const part of [id.slice(-6), 'restore', 'alice', 'waiting for the repository, 40 %'])
      expect(out).toContain(part);
    expect(out).not.toContain('\u001b[2J');
  },
);

test.each(['operations cancle', 'operations cancle 4f2a1c --force'])('"%s" suggests cancel', async (line) => {
  const { code, err } = await ctl(line);
  expect(code).not.toBe(0);
  expect(err).toContain('kornakctl operations cancel');
});

test('a cluster whose name resembles a subcommand is listed', async () => {
  const prefix = rig.keys.prefix.replace('batman', 'shop');
  for (const [name, value] of Object.entries(BATMAN)) rig.store.write(prefix + name, value);
  for (const line of ['operations shop', 'operations shop -f json']) expect((await ctl(line)).code).toBe(0);
  for (const line of ['operations robin', 'operations list cancle'])
    expect((await ctl(line)).err).not.toContain('kornakctl operations');
});

test('an operation does not change what a script reads from "list"', async () => {
  const { out } = await ctl('list', false);
  const id = await startRestore();
  expect(await ctl('list', false)).toEqual({ code: 0, out, err: expect.stringContaining(id) });
});

test('cancel asks first, takes the short id, and waits for the owner', async () => {
  const id = await startRestore();
  expect((await ctl(`operations cancel ${id}`)).code).toBe(1);
  expect((await ctl(`operations cancel ${id.slice(-6)} --force`)).code).toBe(0);
  expect(JSON.parse((await ctl('operations --json')).out)).toMatchObject([{ id, state: 'cancelled' }]);
  expect((await ctl(`operations cancel ${id} --force`)).err).toContain(OPERATION_ERRORS.notRunning.code);
  expect((await ctl('list')).out).not.toContain(id);
});

test('follow exits with 0 after a success, and refuses an unknown id', async () => {
  await owner.operations.run({ kind: 'dump' }, () => Promise.resolve());
  expect((await ctl('operations follow')).code).toBe(0);
  expect(await ctl('operations follow nope')).toMatchObject({
    code: 1,
    err: expect.stringContaining(OPERATION_ERRORS.notFound.code),
  });
});

test('an operation that stops halfway shows how to finish it, until it is abandoned', async () => {
  const id = await startRestore({ recovery: RECOVERY });
  const abandon = `operations cancel ${id} --abandon --force`;
  expect((await ctl(abandon)).err).toContain(OPERATION_ERRORS.stillRunning.code);
  owner.isConnected = false;
  expect(await ctl('operations follow')).toMatchObject({ code: 1, err: expect.stringContaining(RECOVERY) });
  expect((await ctl('list')).out).toContain(RECOVERY);
  expect((await ctl('doctor --json')).out).toContain('operation-unfinished');
  expect((await ctl(abandon)).code).toBe(0);
  expect((await ctl('list')).out).not.toContain(id);
});

async function ended(
  kind: OperationKind,
  outcome: 'succeeded' | 'failed' | 'halfway',
  detail?: string,
): Promise<string> {
  const { record } = await owner.operations.start({ kind, detail }, async (operation) => {
    if (outcome === 'halfway') await operation.confirm({ recovery: RECOVERY });
    if (outcome !== 'succeeded') throw new Error('broken');
  });
  await rig.advance(200);
  return record().id;
}

test.each([
  ['restore', 'halfway', undefined, 'resume', 'restore --resume --cluster=batman'],
  ['restore', 'succeeded', undefined, 'undo', 'restore --undo'],
  ['upgrade', 'halfway', 'to PostgreSQL 18', 'resume', 'upgrade --resume'],
  ['upgrade', 'succeeded', 'to PostgreSQL 18', 'undo', 'upgrade --undo'],
  ['upgrade', 'failed', 'finish', 'resume', 'upgrade --finish'],
  ['rolling restart', 'failed', 'of members with a pending restart', 'resume', 'restart --rolling --pending'],
  ['rotation', 'failed', 'id', 'undo', 'secrets rotate --abort'],
  ['migration', 'succeeded', 'start', 'resume', 'migrate finish'],
  ['migration', 'succeeded', 'start', 'undo', 'migrate abort'],
] as const)('%s, %s, %s: %s runs %s', async (...[kind, outcome, detail, step, line]) => {
  const id = await ended(kind, outcome, detail);
  expect((await ctl(`operations ${step} ${id} --dry-run`)).out).toContain(`kornakctl ${line}`);
});

test('undo never acts on another restore than the named one', async () => {
  const first = await ended('restore', 'succeeded');
  const second = await ended('restore', 'succeeded');
  const rolledBack = await ended('restore', 'failed');
  for (const id of [first, rolledBack, await ended('backup', 'succeeded')])
    expect((await ctl(`operations undo ${id} --force`)).err).toContain(OPERATION_ERRORS.noStep.code);
  expect((await ctl(`operations undo ${second} --dry-run`)).code).toBe(0);
});

test('resume asks for a file that the record lacks, and passes it on', async () => {
  expect((await ctl('operations resume')).err).toContain(OPERATION_ERRORS.notFound.code);
  const id = await ended('cluster switchover', 'halfway');
  expect((await ctl('operations resume')).err).toContain(`resume ${id} -- --to-cluster FILE`);
  expect((await ctl(`operations resume ${id} --dry-run -- --to-cluster west.yml`)).out).toContain(
    '--resume --to-cluster west.yml',
  );
});

test("resume asks first, and then runs the operation's command", async () => {
  const id = await ended('rolling restart', 'failed');
  expect(await ctl(`operations resume ${id} -- --dry-run`)).toMatchObject({ code: 1, out: '' });
  expect(await ctl(`operations resume ${id} --force -- --dry-run`)).toMatchObject({
    code: 0,
    out: expect.stringContaining('one at a time'),
  });
});

test.each([
  ['rolled a restore back', {}, 'restore --undo'],
  ['switched back to the earlier data', { data: { run: 'second' } }, 'restore --resume'],
])('resuming an undo that %s keeps its direction', async (_, ofUndo, line) => {
  for (const [kind, checkpoint] of [
    ['restore', { data: { run: 'first' } }],
    ['undo', ofUndo],
  ] as const) {
    await owner.operations.start({ kind, resumes: true }, async (operation) => {
      await operation.confirm({ ...checkpoint, recovery: RECOVERY });
      throw new Error('broken');
    });
    await rig.advance(200);
  }
  expect((await ctl('operations resume --dry-run')).out).toContain(line);
});

test('a rollback that has released the cluster is not repeated, which would undo an earlier restore', async () => {
  const { record } = await owner.operations.start({ kind: 'undo' }, async (operation) => {
    await operation.passPointOfNoReturn();
    throw new Error('broken');
  });
  await rig.advance(200);
  expect((await ctl(`operations resume ${record().id} --dry-run`)).err).toContain(OPERATION_ERRORS.noStep.code);
});

test('resume does not go back to an older operation when the latest cannot be resumed', async () => {
  const older = await ended('rolling restart', 'failed');
  const drill = await ended('fire drill', 'failed');
  const { code, err } = await ctl('operations resume --dry-run');
  expect(code).toBe(1);
  for (const id of [older, drill]) expect(err).toContain(id);
  expect(await ctl(`operations resume ${older} --dry-run`)).toMatchObject({
    code: 0,
    err: expect.stringContaining(older),
  });
});

test.each([
  [undefined, 'cluster.yml --from-backup', 'setup apply'],
  ['update pg1, pg2', 'cluster.yml', 'setup update'],
  ['replace-ca', 'cluster.yml --finish', 'setup replace-ca'],
  ['apply: Updates files on the hosts.', 'cluster.yml', 'setup apply'],
  ['replace-ca: Updates files on the hosts.', 'cluster.yml --finish', 'setup replace-ca'],
])('setup (%s) is resumed without an id', async (detail, args, command) => {
  await ended('setup', 'failed', detail);
  expect((await ctl(`operations resume --dry-run -- ${args}`)).out).toContain(`kornakctl ${command} ${args}`);
});

test('an apply does not replace an unfinished update', async () => {
  const line = `operations resume ${await ended('setup', 'failed', 'update pg1')} --dry-run -- cluster.yml`;
  await ended('setup', 'succeeded');
  expect((await ctl(line)).code).toBe(0);
  await ended('setup', 'succeeded', 'update pg2');
  expect((await ctl(line)).code).toBe(1);
});

test("undoing an inspection leaves the other members' copies", async () => {
  const first = await ended('inspect', 'succeeded');
  owner = rig.process('pg2');
  const second = await ended('inspect', 'succeeded');
  expect((await ctl(`operations undo ${second} --dry-run`)).out).toContain('--end-inspection --member=pg2');
  expect((await ctl(`operations undo ${first} --dry-run`)).out).toContain('--end-inspection --member=pg1');
});

test('a dry run leaves a running operation alone, and refuses what the real run would', async () => {
  const id = await startRestore();
  expect((await ctl(`operations undo ${id} --dry-run`)).err).toContain(OPERATION_ERRORS.noStep.code);
  expect((await ctl(`operations cancel ${id} --dry-run --force`)).out).toContain('would cancel');
  expect((await ctl(`operations cancel ${id} --dry-run --abandon`)).err).toContain(OPERATION_ERRORS.stillRunning.code);
  expect(JSON.parse((await ctl('operations --json')).out)).toMatchObject([{ id, state: 'running' }]);
});

test('the list is printed as CSV, TSV and YAML, also when it is empty', async () => {
  const printed = async (format: string) => (await ctl(`operations -f ${format}`)).out;
  expect(await printed('csv')).toMatch(/^ID,Kind,State,.*$/);
  expect(parse(await printed('yaml'))).toEqual([]);
  const id = (await ended('dump', 'succeeded')).slice(-6);
  expect(await printed('csv')).toContain(`\n${id},dump,succeeded,pg1,alice,`);
  expect(await printed('tsv')).toContain(`\n${id}\tdump\tsucceeded\tpg1\talice\t`);
  expect(parse(await printed('yaml'))).toMatchObject([{ ID: id, Kind: 'dump', State: 'succeeded' }]);
  expect(await printed('json')).toBe((await ctl('operations --json')).out);
});
