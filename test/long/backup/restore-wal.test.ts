// The restore_command of a replica, with a stand-in for pgBackRest.
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir, uptime } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { archivingCommands } from '../../../src/config/features/backup-commands.ts';
import { restoreWalScript } from '../../../src/features/backup/member/scripts.ts';
import { run } from '../../../src/local/process/run.ts';
import { PLACEHOLDER } from '../../../src/postgres/access/formats/history-file.ts';

const SEGMENT = '000000010000000000000007';

async function replicaWith(behavior: string | undefined) {
  const root = await mkdtemp(join(tmpdir(), 'kornak-test-'));
  onTestFinished(() => rm(root, { recursive: true }));
  const dir = join(root, "it's 100%f $odd");
  await mkdir(join(dir, 'spool/archive/demo/in'), { recursive: true });
  await writeFile(join(dir, 'postmaster.pid'), '4711\n');
  await writeFile(join(dir, 'pgbackrest'), `echo "$*" >> ${root}/calls\n${behavior}\n`);
  if (behavior !== undefined)
    await writeFile(join(dir, 'restore-wal'), restoreWalScript({ program: 'pgbackrest', dir, stanza: 'demo' }, dir));
  const fetch = async (file: string): Promise<number> => {
    const values: Readonly<Record<string, string>> = { '%%': '%', '%f': file, '%p': join(root, 'target') };
    return (
      await run(['sh', '-c', archivingCommands(dir).restore_command.replaceAll(/%./g, (each) => values[each] ?? each)])
    ).code;
  };
  return { root, dir, fetch, calls: async () => (await readFile(join(root, 'calls'), 'utf8')).trim().split('\n') };
}

test.each(['sleep 600', 'exit 49', 'kill -9 $$'])(
  'after "%s", the rest of a promotion skips the repository',
  async (behavior) => {
    const { fetch, calls } = await replicaWith(behavior);
    for (const file of [SEGMENT, '00000002.history', SEGMENT, '00000001.history']) expect(await fetch(file)).toBe(1);
    expect(await calls()).toHaveLength(1);
  },
);

test('a segment that arrived after the timeout is used at once', async () => {
  const { dir, fetch } = await replicaWith(`[ -f "$(dirname "$0")/spool/archive/demo/in/${SEGMENT}" ] || sleep 600`);
  expect(await fetch(SEGMENT)).toBe(1);
  await writeFile(join(dir, 'spool/archive/demo/in', SEGMENT), '');
  expect(await fetch(SEGMENT)).toBe(0);
});

test('a replica at the end of the archive stops prefetching', async () => {
  const { fetch, calls } = await replicaWith('exit 1');
  expect([await fetch(SEGMENT), await fetch(SEGMENT)]).toEqual([1, 1]);
  expect((await calls()).map((call) => call.includes('--no-archive-async'))).toEqual([false, true]);
});

test.each([
  { name: 'a new note for this server', note: (now) => `1 4711 ${now}`, calls: 1 },
  { name: 'an old note', note: (now) => `1 4711 ${now - 5}`, calls: 2 },
  { name: 'a note from before a reboot', note: (now) => `1 4711 ${now + 600}`, calls: 2 },
  { name: 'a note for an earlier server', note: (now) => `1 4710 ${now}`, calls: 2 },
  { name: 'a note of another version', note: (now) => `2 4711 ${now}`, calls: 2 },
  { name: 'an empty note', note: () => '', calls: 2 },
])('after $name, the repository has had $calls of 2 requests', async ({ note, calls: count }) => {
  const { dir, fetch, calls } = await replicaWith('exit 1');
  await fetch(SEGMENT);
  await writeFile(join(dir, 'restore-wal.skip'), `${note(Math.floor(uptime()))}\n`);
  expect(await fetch(SEGMENT)).toBe(1);
  expect(await calls()).toHaveLength(count);
});

test('before the script exists, the command fails in a way that PostgreSQL survives', async () => {
  expect(await (await replicaWith(undefined)).fetch(SEGMENT)).toBe(1);
});

test.each([
  { name: 'above the leader, at a start', note: `1 ${process.pid} 9`, phase: 'starting', gets: undefined },
  { name: 'above the leader, in a promotion', note: `1 ${process.pid} 9`, phase: 'ready   ', gets: PLACEHOLDER },
  { name: 'of the leader', note: `1 ${process.pid} 10`, phase: 'starting', gets: 'real\n' },
  { name: 'without a leader', note: '', phase: 'starting', gets: 'real\n' },
  { name: 'after the agent has died', note: '1 0 9', phase: 'starting', gets: 'real\n' },
])('a timeline $name', async ({ note, phase, gets }) => {
  const { root, dir, fetch } = await replicaWith('for last; do :; done; echo real >"$last"');
  const delivered = async () =>
    (await fetch('0000000A.history')) === 0 ? readFile(join(root, 'target'), 'utf8') : undefined;
  await writeFile(join(dir, 'postmaster.pid'), `4711\n${phase}\n`);
  await writeFile(join(dir, 'restore-wal.leader'), `${note}\n`);
  expect(await delivered()).toBe(gets);
  await rm(join(dir, 'restore-wal.leader'));
  expect(await delivered()).toBe(gets);
});
