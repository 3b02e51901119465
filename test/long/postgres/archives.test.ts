// Standbys that take WAL from an archive.
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ServerSettings } from '../../../src/core/model/job.ts';
import { POSTGRES_ERRORS } from '../../../src/errors/postgres.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';
import { eventually } from '../../support/real-clock.ts';
import { REPLICATION_ERRORS } from '../../../src/errors/replication.ts';

const bench = new PostgresBench();
let a: PostgresMember;
let archive: string;

const withParameters = (more: ServerSettings['parameters']): ServerSettings => ({
  ...SETTINGS,
  parameters: { ...SETTINGS.parameters, ...more },
});

beforeAll(async () => {
  archive = bench.directory('archive');
  a = await bench.primary('a', withParameters({ archive_mode: 'on', archive_command: `cp %p ${archive}/%f` }));
});
afterAll(() => bench.close());

async function copyOf(name: string, settings: ServerSettings): Promise<PostgresMember> {
  const member = await bench.member(name);
  await member.done({ kind: 'clone', from: a.asTarget(undefined), settings });
  await member.done({ kind: 'startStandby', follow: undefined, settings });
  return member;
}

async function archived(statement: string): Promise<void> {
  const [row] = await a.sql(statement, 'SELECT pg_walfile_name(pg_switch_wal()) AS file');
  const last = 'SELECT last_archived_wal AS file FROM pg_stat_archiver';
  await eventually('it is archived', async () => (await a.sql(last))[0]?.['file'] === row?.['file']);
  expect(readdirSync(archive)).toContain(row?.['file']);
}

test.each([
  ['none', {}],
  ['another', { restore_command: 'false' }],
])('a promoted standby cluster first replays the whole remote archive (own restore_command: %s)', async (own, more) => {
  const settings = withParameters(more);
  const recovery = { restore_command: `cp ${archive}/%f %p`, recovery_min_apply_delay: '1h' };
  const member = await copyOf(own, { ...settings, recovery });
  await archived(`CREATE TABLE of_${own} (n int)`);
  await archived(`INSERT INTO of_${own} VALUES (1)`);
  // From here on, the configuration has no standby_cluster section.
  await member.server.applySettings(settings, 5_000);
  member.restartAgent();
  await member.done({ kind: 'cutOff', settings });
  await member.done({ kind: 'promote', term: 2, aboveTimeline: 1, settings });
  expect(await member.sql(`SELECT n FROM of_${own}`)).toEqual([{ n: 1 }]);
  await member.server.applySettings(settings, 5_000);
  await eventually('the remote restore_command is removed', async () => {
    return (await member.sql('SHOW restore_command'))[0]?.['restore_command'] === '';
  });
});

test('a promotion that times out on the remote archive keeps that archive for the next attempt', async () => {
  const slow = `${archive}/slow`;
  const restore_command = `while [ -e ${slow} ]; do sleep 0.1; done; cp '${archive}/%f' %p # the other site`;
  const member = await copyOf('late', { ...SETTINGS, recovery: { restore_command } });
  await member.done({ kind: 'cutOff', settings: SETTINGS });
  writeFileSync(slow, '');
  await archived('CREATE TABLE late AS SELECT 1 AS n');
  const promote = { kind: 'promote', term: 2, aboveTimeline: 1, settings: SETTINGS } as const;
  expect((await member.problem(promote, { withinMs: 2_000 })).code).toBe(POSTGRES_ERRORS.promotionTimedOut.code);
  rmSync(slow);
  await member.done({ kind: 'startStandby', follow: undefined, settings: SETTINGS });
  await member.done(promote);
  expect(await member.sql('SELECT n FROM late')).toEqual([{ n: 1 }]);
});

test('a remote restore_command that exits with 255 does not prevent a start', async () => {
  const member = await bench.member('lost');
  const settings = { ...SETTINGS, recovery: { restore_command: 'exit 255' } };
  await member.done({ kind: 'clone', from: a.asTarget(undefined), settings });
  await member.done({ kind: 'startStandby', follow: undefined, settings: SETTINGS });
  await member.done({ kind: 'promote', term: 2, aboveTimeline: 1, settings: SETTINGS });
  expect((await member.primaryStatus()).timeline).toBe(2);
});

test('a nostream member drops the remote restore_command at once', async () => {
  const member = await bench.member('nostream', { isNostream: true });
  const settings = { ...SETTINGS, recovery: { restore_command: 'false' } };
  await member.done({ kind: 'clone', from: a.asTarget(undefined), settings });
  await member.done({ kind: 'startStandby', follow: undefined, settings: SETTINGS });
  expect(await member.sql('SHOW restore_command')).toEqual([{ restore_command: '' }]);
});

test('a standby reports that it has replayed everything although its restore_command fails slowly', async () => {
  const settings = withParameters({ restore_command: 'sleep 0.3; false %f', wal_retrieve_retry_interval: '100ms' });
  const member = await copyOf('slow', settings);
  await eventually('all is replayed', async () => (await member.standbyStatus()).replayedAll);
  await member.done({ kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'a test' });
});

test('a standby reports that too if its restore_command is slow only for segments', async () => {
  const command = 'case %f in *.history) ;; *) sleep 1 ;; esac; false';
  const member = await copyOf(
    'patient',
    withParameters({ restore_command: command, wal_retrieve_retry_interval: '100ms' }),
  );
  await eventually('all is replayed', async () => (await member.standbyStatus()).replayedAll);
  await member.done({ kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'a test' });
});

test("another server's timeline is named, and the standby starts once the archive is rid of it", async () => {
  const settings = withParameters({ restore_command: `cp ${archive}/%f %p` });
  const member = await copyOf('misled', settings);
  await member.done({ kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'a test' });
  writeFileSync(`${archive}/00000002.history`, '1\t0/1000100\tno recovery target specified\n');
  member.server.noteLeaderTimeline(1);
  const start = { kind: 'startStandby', follow: a.asTarget(undefined), settings } as const;
  expect((await member.problem(start)).code).toBe(REPLICATION_ERRORS.foreignTimeline.code);
  rmSync(`${archive}/00000002.history`);
  await member.done(start);
  await member.streams();
});
