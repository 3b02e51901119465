// Standbys that take WAL from an archive.
import { readdirSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ServerSettings } from '../../../src/core/model/job.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';
import { eventually } from '../../support/real-clock.ts';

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
])(
  'a standby cluster that is promoted first takes all from the other’s archive, its own being %s',
  async (own, more) => {
    const settings = withParameters(more);
    const recovery = { restore_command: `cp ${archive}/%f %p`, recovery_min_apply_delay: '1h' };
    const member = await copyOf(own, { ...settings, recovery });
    await archived(`CREATE TABLE of_${own} (n int)`);
    await archived(`INSERT INTO of_${own} VALUES (1)`);
    // The section is gone from the configuration from here on.
    await member.server.applySettings(settings, 5_000);
    member.restartAgent();
    await member.done({ kind: 'cutOff', settings });
    await member.done({ kind: 'promote', reign: 2, aboveTimeline: 1, settings });
    expect(await member.sql(`SELECT n FROM of_${own}`)).toEqual([{ n: 1 }]);
    await member.server.applySettings(settings, 5_000);
    await eventually('the other’s archive is forgotten', async () => {
      return (await member.sql('SHOW restore_command'))[0]?.['restore_command'] === '';
    });
  },
);

test('a standby is known to have replayed all though its archive fails too slowly for it ever to rest', async () => {
  const settings = withParameters({ restore_command: 'sleep 0.3; false %f', wal_retrieve_retry_interval: '100ms' });
  const member = await copyOf('slow', settings);
  await eventually('all is replayed', async () => (await member.standbyStatus()).replayedAll);
});
