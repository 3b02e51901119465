// What keeps the archive free of gaps, and a promoted standby cluster out of its source's stanza.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, symlinkSync, truncateSync, writeFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import type { ApiReply } from '../../../src/api/client.ts';
import { archivingCommands, backupDirOf, standbyMarkerOf } from '../../../src/config/features/backup-commands.ts';
import { BACKUP_ERRORS } from '../../../src/errors/features/backup.ts';
import { fill, pushHeldFiles } from '../../../src/features/backup/archive/fill.ts';
import { reviewHold, takeOverArchive } from '../../../src/features/backup/archive/takeover.ts';
import { Watcher } from '../../../src/features/backup/archive/watcher.ts';
import type { ServerFacts } from '../../../src/features/backup/member/server-facts.ts';
import { checkProgram } from '../../../src/features/repository/pgbackrest/run.ts';
import { changeState, putRecord } from '../../../src/features/backup/records.ts';
import { configKey, member, patroniMember } from '../../support/core-builders.ts';
import { eventually } from '../../support/real-clock.ts';
import { at, segment, SEGMENT_BYTES, segments } from '../../unit/backup/a-catalog.ts';
import { ScriptedMember } from './a-member.ts';

const FACTS = { segmentBytes: SEGMENT_BYTES, position: at(9), timeline: 3 } as ServerFacts;
const MISSING = segments(1, 3, 5);

const supplies = (files: readonly string[]): ApiReply => ({
  kind: 'answered',
  status: 200,
  feature: 'backup',
  body: JSON.stringify(files),
});

/** Runs archive_command while `waiting` segments are ready. pgBackRest itself exits with 45. */
async function archive(pg1: ScriptedMember, waiting: number): Promise<number | null> {
  await pg1.setup.repository();
  await pg1.setup.writeHoldFile();
  pg1.on('archive-push', 'exit 45');
  const file = `pg_wal/${segment(1, 1)}`;
  writeFileSync(`${pg1.dir}/${file}`, '');
  truncateSync(`${pg1.dir}/${file}`, 2 ** 20);
  for (const name of segments(1, 1, waiting)) writeFileSync(`${pg1.dir}/pg_wal/archive_status/${name}.ready`, '');
  return spawnSync('sh', ['./pgbackrest', 'archive-push', file], { cwd: pg1.dir }).status;
}

describe('filling a gap', () => {
  test('asks a replica until it has no more, and then never again', async () => {
    const pg1 = new ScriptedMember();
    const lacking = new Map<string, ReadonlySet<string>>();
    await putRecord(pg1.setup.context.keys, 'members/pg2', { problem: null });
    const answers = [MISSING.slice(0, 1), MISSING.slice(1, 2), []].map(supplies);
    pg1.reply = () => answers.shift() ?? { kind: 'answered', status: 403, body: '' };
    expect(await fill(pg1.setup, FACTS, MISSING, lacking)).toEqual({ filled: MISSING.slice(0, 2), unanswered: [] });
    expect(await fill(pg1.setup, FACTS, MISSING.slice(2), lacking)).toEqual({ filled: [], unanswered: [] });
  });

  test('a restarted replica does not deny having a segment that it has yet to replay', async () => {
    const pg1 = new ScriptedMember();
    const name = segment(1, 9);
    const header = Buffer.alloc(16);
    header.writeBigUInt64LE(at(9, 0), 8);
    writeFileSync(`${pg1.dir}/pg_wal/${name}`, header);
    pg1.on('archive-push', 'true');
    const push = (facts: Partial<ServerFacts>) => pushHeldFiles(pg1.setup, { ...FACTS, ...facts }, [name]);
    await expect(push({ isReplayingOwnWal: true })).rejects.toMatchObject({ problem: { code: 'KN0110' } });
    expect([await push({}), await push({ position: at(10) })]).toEqual([[], [name]]);
  });

  test.each([
    ['waits for a running replica that refuses', member('pg2'), ['KN0132']],
    ['does not wait for a stopped replica', member('pg2', { state: 'stopped' }), []],
    ['does not wait for Patroni', patroniMember('pg2'), []],
  ])('%s', async (_, replica, codes) => {
    const pg1 = new ScriptedMember();
    pg1.view = { ...pg1.view, members: [replica] };
    expect((await fill(pg1.setup, FACTS, MISSING, new Map())).unanswered.map(({ code }) => code)).toEqual(codes);
  });
});

test('wakes an archiver that has given up while the stanza was being created', async () => {
  const pg1 = new ScriptedMember();
  const statements = new Set<string>();
  const stanza = { cipher: 'none', db: [{ id: 1, 'system-id': 1, version: '15' }], backup: [] };
  pg1.on('info', `cat "$dir/stanza" || echo '[]'`);
  pg1.on('stanza-create', `echo '${JSON.stringify([stanza])}' > "$dir/stanza"`);
  pg1.on('repo-ls', `echo '{}'`);
  const settings = { archive_command: { value: archivingCommands(pg1.dir).archive_command } };
  const row = { system_id: '1', segment_bytes: SEGMENT_BYTES, segment: segment(1, 1), archive_mode: 'on', settings };
  const query = (text: string) => {
    statements.add(text);
    return Promise.resolve([{ ...row, failing: existsSync(`${pg1.dir}/stanza`) }]);
  };
  Object.assign(pg1.setup.member, {
    status: () => ({ state: 'running', isPrimary: true, isLeader: true }),
    sql: (_: unknown, work: (run: typeof query) => unknown) => work(query),
  });
  await new Watcher(pg1.setup).inspect();
  expect([...statements].join()).toContain('pg_switch_wal');
});

test('a dropped segment does not count as archived, and the next stored one does', async () => {
  const pg1 = new ScriptedMember({ archive_queue_max: '4MB' });
  expect(await archive(pg1, 5)).toBe(0);
  // In a member, the feature's directory is below the state directory.
  mkdirSync(`${pg1.dir}/features`);
  symlinkSync(pg1.dir, backupDirOf(pg1.dir));
  const settings = { archive_command: { value: archivingCommands(pg1.dir).archive_command } };
  const row = { system_id: '1', segment_bytes: SEGMENT_BYTES, segment: segment(1, 6), archive_mode: 'on', settings };
  const problemAfter = async (last: string): Promise<string | undefined> => {
    Object.assign(pg1.setup.member, {
      status: () => ({ state: 'running', isPrimary: true, isLeader: true }),
      sql: () => Promise.resolve([{ ...row, failing: false, last_archived_wal: last }]),
    });
    const watcher = new Watcher(pg1.setup);
    await watcher.readServer();
    return watcher.archiveProblem?.code;
  };
  expect(await problemAfter(segment(1, 1))).toBe(BACKUP_ERRORS.archivingFails.code);
  expect(await problemAfter(segment(1, 2))).toBeUndefined();
});

test('a segment that keeps failing is dropped only beyond archive_queue_max', async () => {
  const pg1 = new ScriptedMember({ archive_queue_max: '4MB' });
  expect([await archive(pg1, 0), await archive(pg1, 4), await archive(pg1, 5)]).toEqual([45, 45, 0]);
  expect(await archive(new ScriptedMember(), 5)).toBe(45);
});

test.each([
  ['2.53', 'rejected'],
  ['2.53.1', 'fulfilled'],
])('the check of pgBackRest %s for PostgreSQL 17 is %s', async (version, status) => {
  const pg1 = new ScriptedMember();
  pg1.on('version', `echo pgBackRest ${version}`);
  const check = checkProgram(await pg1.setup.repository(), 17, pg1.setup.deadline(10_000));
  expect(await Promise.allSettled([check])).toMatchObject([{ status }]);
});

describe('a promoted standby cluster', () => {
  interface Past {
    /** The newest timeline in the stanza, if there is one. */
    readonly archived?: number;
    /** The last timeline that this cluster archived there. */
    readonly own?: number;
    readonly wasSeen?: boolean;
  }

  async function promoted({ archived, own, wasSeen = archived !== undefined }: Past): Promise<ScriptedMember> {
    const pg1 = new ScriptedMember({ keep_unarchived_wal: '4MB' });
    const { view, setup } = pg1;
    const stanza = { cipher: 'none', db: [{ id: 1, 'system-id': 1, version: '15' }], backup: [] };
    const name = segment(archived ?? 1, 1);
    pg1.on('info', `echo '${JSON.stringify(archived === undefined ? [] : [stanza])}'`);
    pg1.on('repo-ls', `echo '{"${name.slice(0, 16)}":{"type":"path"}}'`);
    await changeState(setup.context.keys, setup.id, { has_backups: own !== undefined });
    await putRecord(setup.context.keys, 'archive', { timeline: own ?? 9, archived_lsn: '0/0', clone_from: null });
    Object.assign(pg1.watcher, { facts: FACTS, isInspected: wasSeen });
    pg1.view = {
      ...view,
      config: configKey({ standby_cluster: { host: 'source' } }),
      members: [member('pg1', { role: 'standby_leader' })],
    };
    await reviewHold(pg1);
    expect(await archive(pg1, 1)).toBe(1);
    pg1.view = view;
    void Promise.allSettled([reviewHold(pg1)]);
    await eventually('the stanza has been checked', () => setup.holdProblem?.code !== 'KN0110');
    return pg1;
  }

  test.each([true, false])(
    'holds its WAL if backups are turned on only afterwards (on the leader: %s)',
    async (isPrimary) => {
      const pg1 = Object.assign(new ScriptedMember({ keep_unarchived_wal: 0 }), { isPrimary });
      writeFileSync(standbyMarkerOf(pg1.dir), '');
      expect([await archive(pg1, 1), await archive(pg1, 2)]).toEqual([1, 1]);
      expect(pg1.setup.context.keys.get('standby') !== undefined).toBe(isPrimary);
    },
  );

  test.each([
    ['a new stanza', {}],
    ['the stanza that it used last', { archived: 1, own: 1 }],
  ])('archives into %s without being asked', async (_, past) => {
    expect(await archive(await promoted(past), 1)).toBe(45);
  });

  test.each([
    ["its source's", { archived: 1 }],
    ['one that another cluster has continued', { archived: 2, own: 1 }],
  ])('holds its WAL within the limit until it takes over a stanza that is %s', async (_, past) => {
    const pg1 = await promoted(past);
    expect([pg1.setup.holdProblem?.code, await archive(pg1, 4), await archive(pg1, 5)]).toEqual(['KN0113', 1, 0]);
    expect(pg1.calls('archive-push')).toEqual([]);
    expect(await takeOverArchive(pg1)).toMatchObject({ was_held: true });
    expect(await archive(pg1, 5)).toBe(45);
  });

  test.each([
    ['has its timeline already', { archived: 3 }, 'KN0114'],
    ['has disappeared', { wasSeen: true }, 'KN0124'],
  ])('cannot take over a stanza that %s', async (_, past, code) => {
    const pg1 = await promoted(past);
    await expect(takeOverArchive(pg1)).rejects.toMatchObject({ problem: { code } });
    expect(await archive(pg1, 1)).toBe(1);
  });
});
