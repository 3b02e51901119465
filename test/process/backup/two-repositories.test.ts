// The archive_command and the restore_command for two repositories.
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, truncateSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { standbyMarkerOf } from '../../../src/config/features/backup-commands.ts';
import type { JsonRecord } from '../../../src/core/basics/json-record.ts';
import { isSuspended, resumeArchiving, shareSuspension } from '../../../src/features/backup/archive/suspension.ts';
import { RepositorySetup } from '../../../src/features/backup/member/repository-setup.ts';
import { startOnRequest } from '../../../src/features/backup/operations/start.ts';
import { changeState, putRecord } from '../../../src/features/backup/records.ts';
import { within } from '../../../src/system/deadline.ts';
import { segment, segments } from '../../unit/backup/a-catalog.ts';
import { ScriptedMember } from './a-member.ts';

const PUSH = `home=\${1#--config=}; home=\${home%/*}
[ -f "$home/pgbackrest.conf" ] && [ ! -f "$home/broken" ] || exit 103
for file; do :; done
mkdir -p "$home/spool/archive/shop/out" && : >"$home/spool/archive/shop/out/\${file##*/}.ok"`;

async function aPair(backup: JsonRecord = {}) {
  const pg1 = new ScriptedMember({ backlog_max: '3MB', second: { repository: { path: '/second' } }, ...backup });
  const setups = { first: pg1.setup, second: new RepositorySetup(pg1.setup.feature, pg1.setup.member, 'second') };
  await Promise.allSettled(Object.values(setups).map((setup) => setup.repository()));
  pg1.on('archive-push', PUSH);
  /** Asks for the first of this many segments. */
  const archive = (waiting: number): number | null => {
    for (const name of segments(1, 1, waiting)) {
      for (const file of [name, `archive_status/${name}.ready`]) writeFileSync(`${pg1.dir}/pg_wal/${file}`, '');
      truncateSync(`${pg1.dir}/pg_wal/${name}`, 2 ** 20);
    }
    return spawnSync('sh', ['./pgbackrest', 'archive-push', `pg_wal/${segment(1, 1)}`], { cwd: pg1.dir }).status;
  };
  return { pg1, ...setups, archive };
}

const fail = ({ context }: RepositorySetup): void => writeFileSync(`${context.dir}/broken`, '');
const stored = ({ context }: RepositorySetup): number => readdirSync(`${context.dir}/spool/archive/shop/out`).length;
const isMarked = ({ context }: RepositorySetup): boolean => existsSync(`${context.dir}/archive-suspended`);

test.each([
  ['first', 'second'],
  ['second', 'first'],
] as const)('while the %s fails, the %s gets all WAL, and the backlog is limited', async (bad, good) => {
  const pair = await aPair();
  fail(pair[bad]);
  expect([pair.archive(3), stored(pair[good]), isMarked(pair[bad])]).toEqual([1, 3, false]);
  expect([pair.archive(4), stored(pair[good]), isMarked(pair[bad])]).toEqual([0, 4, true]);
  for (const setup of [pair.first, pair.second]) await shareSuspension(setup, false);
  expect([isSuspended(pair[bad]), isSuspended(pair[good])]).toEqual([true, false]);
  expect(pair[bad].state.suspension?.first_missing).toBe(segment(1, 1));
});

/** The former primary suspended the second repository, and this member was promoted before it had copied that. */
async function aPromotedPair() {
  const pair = await aPair();
  const suspension = { since: '2024-01-01T00:00:00.000Z', first_missing: segment(1, 1) };
  await changeState(pair.second.context.keys, pair.second.id, { suspension });
  await shareSuspension(pair.second, false);
  return pair;
}

test('a new primary keeps no WAL for a repository that the former one suspended', async () => {
  const { first, second, archive } = await aPromotedPair();
  fail(second);
  expect([archive(1), stored(first), isMarked(second)]).toEqual([0, 1, true]);
});

test('a new primary gives up no WAL if only the suspended repository works, or neither', async () => {
  const { first, second, archive } = await aPromotedPair();
  fail(first);
  expect([archive(1), stored(second)]).toEqual([1, 1]);
  const other = await aPromotedPair();
  for (const setup of [other.first, other.second]) fail(setup);
  expect([other.archive(9), isMarked(other.second)]).toEqual([1, false]);
});

test.each([
  ['this member', resumeArchiving],
  [
    'another member',
    async (setup: RepositorySetup) => {
      await changeState(setup.context.keys, setup.id, { suspension: undefined });
      await shareSuspension(setup, true);
    },
  ],
])('a repository may fall behind again after %s has ended its suspension', async (_, end) => {
  const { second, archive } = await aPromotedPair();
  await end(second);
  fail(second);
  expect([archive(3), isMarked(second)]).toEqual([1, false]);
});

test('a slow etcd write during a resumption does not suspend the repository again', async () => {
  const { second, archive } = await aPromotedPair();
  const { keys } = second.context;
  const update = keys.update.bind(keys);
  let sharing = Promise.resolve();
  keys.update = async (key, change) => {
    sharing = shareSuspension(second, false);
    await within(sharing, second.deadline(300));
    await update(key, change);
  };
  await resumeArchiving(second);
  await sharing;
  fail(second);
  expect([isSuspended(second), archive(3), isMarked(second)]).toEqual([false, 1, false]);
});

test('WAL that no repository has is never given up', async () => {
  const { first, second, archive } = await aPair();
  for (const setup of [first, second]) fail(setup);
  expect([archive(9), isMarked(first), isMarked(second)]).toEqual([1, false, false]);
  await first.put('archive-suspended', '');
  expect([archive(9), isMarked(second)]).toEqual([1, false]);
  await second.put('archive-suspended', '');
  expect(archive(9)).toBe(1);
});

test('a repository is suspended before archive_queue_max drops WAL for both', async () => {
  const { first, second, archive } = await aPair({ backlog_max: '1GB', archive_queue_max: '4MB' });
  fail(second);
  expect([archive(3), stored(first), isMarked(second)]).toEqual([0, 3, true]);
});

test("the second gets WAL although the first one's passphrase is missing", async () => {
  const { first, second, archive } = await aPair({
    encrypt: true,
    second: { repository: { path: '/second' }, encrypt: false },
  });
  expect([first.problem?.code, archive(2), stored(second)]).toEqual(['KN0102', 1, 2]);
});

test('a promoted standby cluster stays out of the repository that it has not taken over', async () => {
  const { pg1, first, second, archive } = await aPair();
  writeFileSync(standbyMarkerOf(pg1.dir), '');
  await first.writeHoldFile();
  await putRecord(first.context.keys, 'standby', undefined);
  for (const setup of [first, second]) await setup.writeHoldFile();
  expect([archive(2), stored(first)]).toEqual([1, 2]);
  expect(pg1.calls('archive-push').join()).not.toContain('/second/');
});

test('a replica fetches WAL from either, and a promotion asks the second only once', async () => {
  const { pg1 } = await aPair();
  const fetch = (file: string) => spawnSync('sh', ['./restore-wal', file, 'target'], { cwd: pg1.dir }).status;
  pg1.on('archive-get', `case "$*" in */second/*${segment(1, 1)}*) exit 0 ;; esac; exit 1`);
  expect(fetch(segment(1, 1))).toBe(0);
  writeFileSync(`${pg1.dir}/postmaster.pid`, '');
  expect([segment(1, 2), '00000002.history', segment(1, 3)].map(fetch)).toEqual([1, 1, 1]);
  const asked = pg1
    .calls('archive-get')
    .filter((call) => call.includes('/second/'))
    .join();
  expect(asked).not.toMatch(new RegExp(`history|${segment(1, 3)}`));
});

test('an operation that hangs with its repository gives way to the other one', async () => {
  const { pg1, second } = await aPair();
  const { clock } = second.context;
  const fast = {
    bootMs: () => clock.bootMs() * 1000,
    after: (ms: number, run: () => void) => clock.after(ms / 1000, run),
  };
  Object.assign(second.context, { clock: fast });
  pg1.watcher.unreadSinceMs = 0;
  const hanging = await startOnRequest(
    { setup: second, watcher: pg1.watcher },
    'backup',
    undefined,
    () => new Promise(() => {}),
  );
  await expect(hanging.result).rejects.toMatchObject({ problem: { code: 'KN0120' } });
  expect(await (await startOnRequest(pg1, 'backup', undefined, () => Promise.resolve('done'))).result).toBe('done');
});

test('the second keeps its hold and its state when the first is removed', async () => {
  const { first, second, archive } = await aPair({ repository: null });
  await putRecord(second.context.keys, 'standby', {});
  await putRecord(second.context.keys, 'state', { repository: second.id, damaged: ['A'] });
  await first.writeHoldFile();
  expect([archive(1), first.state.damaged]).toEqual([1, ['A']]);
});
