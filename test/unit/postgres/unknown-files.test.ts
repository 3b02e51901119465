// What counts as part of an interrupted copy, and what is kept.
import { mkdirSync, mkdtempSync, readdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir, uptime } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { SystemClock } from '../../../src/agent/system-clock.ts';
import { coverFiles, markKept, markUnfinished } from '../../../src/postgres/access/data/unfinished-mark.ts';
import { keepUnknownFiles } from '../../../src/postgres/jobs/directories/unknown-files.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';

const HALF_COPY = ['data/backup_label', 'data/base/5/1259', 'data/pg_wal/000000010000000000000002'];
const HOUR_MS = 3_600_000;

function member(more: object = {}) {
  const home = mkdtempSync(join(tmpdir(), 'kornak-unknown-'));
  onTestFinished(() => rmSync(home, { recursive: true }));
  const clock = new SystemClock();
  const [dataDir, stateDir] = [join(home, 'data'), join(home, 'state')];
  const options = { dataDir, stateDir, runAs: undefined, clock, note: vi.fn(), ...more };
  const date = (path: string, ms: number) => utimesSync(join(home, path), new Date(ms), new Date(ms));
  const write = (...paths: string[]) => {
    for (const path of paths) {
      mkdirSync(dirname(join(home, path)), { recursive: true });
      writeFileSync(join(home, path), '');
    }
  };
  /** Returns the entries that were moved out, below the name of their directory. */
  const kept = async () => {
    await keepUnknownFiles({ options, deadline: deadlineIn(clock, 10_000) } as never);
    return readdirSync(home)
      .filter((name) => name.includes('.unknown-files-'))
      .flatMap((name) => readdirSync(join(home, name)).map((entry) => `${name.split('.')[0]}/${entry}`));
  };
  return { home, options, date, write, kept };
}

test("a copy's own files stay for the caller to remove", async () => {
  const { options, write, kept } = member();
  await markUnfinished(options, 'clone');
  write(...HALF_COPY, 'data/postgresql.base.conf', 'data/lost+found/1');
  expect(await kept()).toEqual([]);
  expect(options.note).not.toHaveBeenCalled();
});

test('files with other names are kept, also in a tablespace, and the log says where', async () => {
  const { home, options, write, kept } = member();
  await markUnfinished(options, 'clone');
  writeFileSync(join(options.stateDir, 'clone-tablespaces'), join(home, 'space'));
  write(...HALF_COPY, 'data/pg_dump.sql', 'data/.secret', 'space/PG_15_202209061/5/16385', 'space/exports/a.csv');
  expect(await kept()).toEqual(['data/.secret', 'data/pg_dump.sql', 'space/exports']);
  expect(readdirSync(options.dataDir)).toEqual(['backup_label', 'base', 'pg_wal']);
  expect(options.note).toHaveBeenCalledWith(expect.stringMatching(/exports.*space\.unknown-files-.*KN5250/), 'WARNING');
});

test("files with a name that the source's data directory has are part of the copy, unless they are older", async () => {
  const { options, date, write, kept } = member();
  await markUnfinished(options, 'clone');
  const names = ['base', 'pglog', 'server.crt'];
  writeFileSync(join(options.stateDir, 'clone-entries.json'), JSON.stringify({ version: 1, names }));
  write(...HALF_COPY, 'data/pglog/old.log', 'data/server.crt', 'data/letter.txt');
  date('data/server.crt', Date.now() - HOUR_MS);
  expect(await kept()).toEqual(['data/letter.txt', 'data/server.crt']);
});

test.each([
  ['pg_basebackup', ['basebackup'], ['data/base']],
  ['a method that may keep old times', [{ name: 'restore' }], []],
])('a half-unpacked backup with old times, after %s', async (_, replicaMethods, expected) => {
  const { options, date, write, kept } = member({ replicaMethods });
  await markUnfinished(options, 'clone');
  write(...HALF_COPY);
  date('data/base/5/1259', Date.now() - HOUR_MS);
  expect(await kept()).toEqual(expected);
});

test('files that are older than the marker are kept, whatever the method', async () => {
  const { options, date, write, kept } = member({ replicaMethods: [{ name: 'restore' }] });
  write('data/base/5/1259');
  await markUnfinished(options, 'clone');
  date('state/unfinished', Date.now() + HOUR_MS);
  expect(await kept()).toEqual(['data/base']);
});

test('files that were written after the boot are kept, if the copy began before it', async () => {
  const { options, date, write, kept } = member();
  await markUnfinished(options, 'clone');
  date('state/unfinished', Date.now() - uptime() * 1_000 - HOUR_MS);
  write('data/base/5/1259');
  expect(await kept()).toEqual(['data/base']);
});

test('old data that was given up is not kept, but a file that was added later is', async () => {
  const { options, date, write, kept } = member();
  write('data/global/pg_control', 'data/base/5/1259', 'data/server.key');
  date('data/base/5/1259', Date.now() - HOUR_MS);
  await markUnfinished(options, 'clone');
  rmSync(join(options.dataDir, 'global/pg_control'));
  expect(await kept()).toEqual([]);
  date('state/unfinished-control', Date.now() - HOUR_MS);
  expect(await kept()).toEqual(['data/server.key']);
});

test('a keep_data method that has failed finds all of its files again', async () => {
  const { options, date, write, kept } = member();
  await markKept(options, { work: 'clone' });
  date('state/unfinished-control', Date.now() - HOUR_MS);
  write(...HALF_COPY, 'data/progress.state');
  await coverFiles(options);
  expect(await kept()).toEqual([]);
});

test('an interrupted keep_data method does not get to overwrite other files', async () => {
  const { options, date, write, kept } = member();
  await markKept(options, { work: 'clone' });
  date('state/unfinished-control', Date.now() - HOUR_MS);
  write(...HALF_COPY, 'data/backup.manifest', 'data/letter.txt');
  expect(await kept()).toEqual(['data/letter.txt']);
});
