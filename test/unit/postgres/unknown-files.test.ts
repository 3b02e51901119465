// What counts as part of an interrupted copy, and what is kept.
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { SystemClock } from '../../../src/agent/system-clock.ts';
import {
  coverFiles,
  markKept,
  markMoving,
  markUnfinished,
  otherMarkedDirectory,
} from '../../../src/postgres/access/data/unfinished-mark.ts';
import { identityOf } from '../../../src/postgres/access/data/directory-identity.ts';
import { emptyTablespaces } from '../../../src/postgres/jobs/directories/clone-tablespaces.ts';
import { keepUnknownFiles } from '../../../src/postgres/jobs/directories/unknown-files.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';

const HALF_COPY = ['data/backup_label', 'data/base/5/1259', 'data/pg_wal/000000010000000000000002'];
const REFUSED = { problem: { code: 'KN5252' } };
const HOUR_MS = 3_600_000;

function member(more: object = {}) {
  const home = mkdtempSync(join(tmpdir(), 'kornak-unknown-'));
  onTestFinished(() => rmSync(home, { recursive: true }));
  const clock = new SystemClock();
  const dataDir = join(home, 'data');
  const stateDir = join(home, 'state');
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

test("files with a name that the source's data directory has are part of the copy", async () => {
  const { options, write, kept } = member();
  await markUnfinished(options, 'clone');
  const names = ['base', 'pglog', 'server.crt'];
  writeFileSync(join(options.stateDir, 'clone-entries.json'), JSON.stringify({ version: 1, names }));
  write(...HALF_COPY, 'data/pglog/old.log', 'data/server.crt', 'data/letter.txt');
  expect(await kept()).toEqual(['data/letter.txt']);
});

test.each([-HOUR_MS, HOUR_MS])('a copy is recognized although the clock has moved by %i ms', async (stepMs) => {
  const { options, date, write, kept } = member();
  await markUnfinished(options, 'clone');
  write(...HALF_COPY);
  for (const path of ['data/base', 'data/base/5/1259']) date(path, Date.now() + stepMs);
  expect(await kept()).toEqual([]);
});

test('a marker of an earlier release has no path, and covers the configured directory', async () => {
  const { options, write, kept } = member();
  write(...HALF_COPY, 'data/letter.txt', 'state/unfinished');
  writeFileSync(join(options.stateDir, 'unfinished'), 'clone\n');
  expect(await otherMarkedDirectory(options)).toBeUndefined();
  expect(await kept()).toEqual(['data/letter.txt']);
});

test('a marker covers its directory under another name too', async () => {
  const { home, options, write, kept } = member();
  write(...HALF_COPY);
  symlinkSync(options.dataDir, join(home, 'link'));
  await markUnfinished({ ...options, dataDir: join(home, 'link') }, 'clone');
  expect(await otherMarkedDirectory(options)).toBeUndefined();
  expect(await kept()).toEqual([]);
});

test('a marker covers its directory after that has moved behind a link', async () => {
  const { home, options, write, kept } = member();
  mkdirSync(options.dataDir);
  await markUnfinished(options, 'clone');
  write(...HALF_COPY);
  renameSync(options.dataDir, join(home, 'larger-disk'));
  symlinkSync(join(home, 'larger-disk'), options.dataDir);
  expect(await otherMarkedDirectory(options)).toBeUndefined();
  expect(await kept()).toEqual([]);
});

test('a marker does not cover an unrelated directory that is linked in place of its own', async () => {
  const { home, options, write, kept } = member();
  await markUnfinished(options, 'clone');
  write(...HALF_COPY, 'disk/logs/application.log', 'disk/pg_wal/segment');
  rmSync(options.dataDir, { recursive: true });
  symlinkSync(join(home, 'disk'), options.dataDir);
  await expect(kept()).rejects.toMatchObject(REFUSED);
  expect(readdirSync(options.dataDir)).toEqual(['logs', 'pg_wal']);
  expect(await otherMarkedDirectory(options)).toBe(options.dataDir);
});

/** Puts the directory `disk` at the path of another one, as a mount does. */
function swap(home: string, name: string): void {
  renameSync(join(home, name), join(home, 'hidden'));
  renameSync(join(home, 'disk'), join(home, name));
}

test.each(['clone', 'bootstrap', 'rewind'] as const)(
  'the marker of a %s does not cover another directory at its path',
  async (work) => {
    const { home, options, write, kept } = member();
    write(...HALF_COPY, 'disk/base/sunday.tar.gz', 'disk/pg_wal/segment');
    await markUnfinished(options, work);
    swap(home, 'data');
    await expect(kept()).rejects.toMatchObject(REFUSED);
    expect(readdirSync(options.dataDir)).toEqual(['base', 'pg_wal']);
  },
);

test('a directory with the same inode but another creation time is another one', async () => {
  const { options, write, kept } = member();
  write(...HALF_COPY);
  await markUnfinished(options, 'clone');
  const identity = await identityOf(options.dataDir);
  writeFileSync(join(options.stateDir, 'unfinished-identity'), identity.replace(/\d+$/, '1'));
  await vi.waitUntil(() => {
    utimesSync(options.dataDir, 0, 0);
    const { birthtimeMs, ctimeMs } = statSync(options.dataDir);
    return birthtimeMs !== ctimeMs;
  });
  await expect(kept()).rejects.toMatchObject(REFUSED);
});

test("a user's program may create the directory again", async () => {
  const { home, options, write, kept } = member();
  mkdirSync(options.dataDir);
  await markUnfinished(options, 'clone', { isByUserProgram: true });
  write('disk/base/5/1259');
  swap(home, 'data');
  expect(await kept()).toEqual([]);
});

test('a marker covers a directory that is created later, below a link', async () => {
  const { home, options, write } = member();
  symlinkSync(home, join(home, 'link'));
  const linked = { ...options, dataDir: join(home, 'link/data') };
  await markUnfinished(linked, 'bootstrap');
  write(...HALF_COPY);
  expect(await otherMarkedDirectory(linked)).toBeUndefined();
  rmSync(join(options.stateDir, 'unfinished-identity'));
  expect(await otherMarkedDirectory(linked)).toBeUndefined();
});

test('a cluster that has moved to another disk is recognized by its control file', async () => {
  const { home, options, write } = member();
  write('data/global/pg_control', 'disk/global/pg_control');
  await markUnfinished(options, 'rewind');
  swap(home, 'data');
  expect(await otherMarkedDirectory(options)).toBeUndefined();
});

test('a marker with a path but no identity covers the directory at that path', async () => {
  const { options, write, kept } = member();
  write(...HALF_COPY);
  await markUnfinished(options, 'clone');
  rmSync(join(options.stateDir, 'unfinished-identity'));
  expect(await kept()).toEqual([]);
});

test('a recorded WAL directory is not emptied once another one has its path', async () => {
  const { home, options, write } = member();
  const wal = join(home, 'wal');
  write('wal/000000010000000000000002', 'disk/000000010000000000000001', 'state/clone-tablespaces');
  writeFileSync(join(options.stateDir, 'clone-tablespaces'), wal);
  const entries = { version: 1, names: [], identities: { [wal]: await identityOf(wal) } };
  writeFileSync(join(options.stateDir, 'clone-entries.json'), JSON.stringify(entries));
  swap(home, 'wal');
  await emptyTablespaces(options as never);
  expect(readdirSync(wal)).toEqual(['000000010000000000000001']);
});

test('a marker for another data directory covers only the recorded tablespaces', async () => {
  const { home, options, write, kept } = member();
  await markUnfinished({ ...options, dataDir: join(home, 'former') }, 'clone');
  writeFileSync(join(options.stateDir, 'clone-tablespaces'), join(home, 'space'));
  write('space/PG_15_202209061/5/16385', 'space/exports/a.csv');
  expect(await otherMarkedDirectory(options)).toBe(join(home, 'former'));
  expect(await kept()).toEqual(['space/exports']);
});

test('the path of a marker that was removed by hand does not count', async () => {
  const { home, options } = member();
  await markUnfinished({ ...options, dataDir: join(home, 'former') }, 'clone');
  rmSync(join(options.stateDir, 'unfinished'));
  expect(await otherMarkedDirectory(options)).toBeUndefined();
});

test('a marker that is restored after a failed move has its own path again', async () => {
  const { home, options } = member();
  await markUnfinished({ ...options, dataDir: join(home, 'former') }, 'clone');
  const restore = await markMoving(options, '.diverged');
  await restore();
  expect(await otherMarkedDirectory(options)).toBe(join(home, 'former'));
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
