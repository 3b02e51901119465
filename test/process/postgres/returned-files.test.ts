// When a finding of lost files ends, on real directories.
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { look } from '../../../src/postgres/disk/look.ts';
import type { LostFilesWatch } from '../../../src/postgres/observe/storage/lost-files-watch.ts';
import { SERVER, watched } from '../../support/watched-directory.ts';

const AWAY = 'mv base base.old';
const BACK = 'mv -T base.old base';
const FINDING = { detail: 'base is gone', isReplaced: false };

type Watched = Awaited<ReturnType<typeof watched>>;

async function lost(script = AWAY): Promise<Watched> {
  const it = await watched();
  await it.shell(script);
  expect(await it.found()).toBeDefined();
  return it;
}

/** The next agent finds the same server running. */
async function restartAgent({ stateDir, watch, newWatch, found }: Watched): Promise<LostFilesWatch> {
  await vi.waitFor(() => readFile(join(stateDir, 'lost-files.json')), { timeout: 10_000, interval: 10 });
  watch.close();
  const next = newWatch();
  await found(true, next);
  next.consider(SERVER);
  return next;
}

describe('after the kill', () => {
  test.for([
    ['mv global pg_xact ..', 'mv ../global ../pg_xact .'],
    ['mv global/pg_control global/control.old', 'mv global/control.old global/pg_control'],
    ['mkdir ../away; mv * ../away', 'mv ../away/* .'],
    ['mv $DATA $DATA.old', 'mv $DATA.old $DATA'],
    ['mv $DATA $DATA.old', 'mv $DATA.old $DATA; chmod -R go= $DATA'],
    ['mv $DATA $DATA.old', 'ln -s $DATA.old $DATA'],
  ])('the finding ends when pg_control is back: %s; %s', async ([away, back = '']) => {
    const { found, shell } = await lost(away);
    await found(false);
    await shell(back);
    expect(await found(false)).toBeUndefined();
  });

  test.for([BACK, 'ln -s base.old base', 'cp -a base.old base'])(
    'the finding stays if only base is back, but nothing is missing any more: %s',
    async (back) => {
      const { found, shell } = await lost();
      expect(await found(false)).toEqual({ ...FINDING, isIncomplete: true });
      await shell(back);
      expect(await found(false)).toEqual(FINDING);
    },
  );

  test('a start of the server ends the finding', async () => {
    const { dataDir, stateDir, watch, found, shell } = await lost();
    await found(false);
    await shell(BACK);
    watch.noteLook(await look(dataDir, stateDir), { pid: 77, startTicks: 77 });
    expect(watch.found).toBeUndefined();
  });

  test.for([
    ['0.10.0', {}],
    ['0.11.0', { database: { oid: '7' }, originals: { version: 1, completeMs: 1, entries: {}, goneMs: {} } }],
  ] as const)('a record of %s counts', async ([, more]) => {
    const { dataDir, stateDir, newWatch, found } = await watched();
    const { controlFile } = await look(dataDir, stateDir);
    const record = { version: 1, ...FINDING, postmaster: SERVER.postmaster, controlFile, ...more };
    await writeFile(join(stateDir, 'lost-files.json'), JSON.stringify(record));
    expect(await found(false, newWatch())).toEqual(FINDING);
  });

  test('a record of 0.11.0 that names no pg_control counts until that file is back', async () => {
    const { stateDir, watch, newWatch, found, shell } = await watched();
    watch.close();
    await shell('mv global global.old');
    const record = { version: 1, detail: 'global is gone', isReplaced: false, postmaster: SERVER.postmaster };
    await writeFile(join(stateDir, 'lost-files.json'), JSON.stringify({ ...record, originals: { version: 1 } }));
    const next = newWatch();
    expect(await found(false, next)).toMatchObject({ detail: 'global is gone' });
    await shell('mv global.old global');
    expect(await found(false, next)).toBeUndefined();
  });
});

describe('while the server still runs', () => {
  test('the finding ends when the files are back', async () => {
    const { found, shell } = await lost();
    await shell(BACK);
    expect(await found()).toBeUndefined();
  });

  test('a copy of base is a replacement', async () => {
    const { found, shell } = await lost();
    await shell('cp -a base.old base');
    expect(await found()).toMatchObject({ isReplaced: true });
  });

  test('the finding stays if another copy stood in their place', async () => {
    const { found, shell } = await lost('mv $DATA $DATA.old; mv ../backup $DATA');
    await shell('mv $DATA ../backup; mv $DATA.old $DATA');
    expect(await found()).toMatchObject({ isReplaced: true });
  });

  test('it may get its files back under the next agent', async () => {
    const it = await lost();
    const next = await restartAgent(it);
    expect(await it.found(true, next)).toMatchObject(FINDING);
    await it.shell(BACK);
    expect(await it.found(true, next)).toBeUndefined();
  });

  test.for([
    ['dropped', []],
    ['back', [{ oid: '7', is_missing: false }]],
  ] as const)('lost databases count under the next agent too, until the last one is %s', async ([, last]) => {
    const it = await watched();
    let nowMs = 0;
    const isLostAfter = async (watch: LostFilesWatch, rows: readonly object[]): Promise<boolean> => {
      const query = (text: string) => Promise.resolve(text.includes('pg_locks') ? [] : rows);
      const deadline = { clock: { bootMs: () => (nowMs += 10_000) } };
      await watch.checkDatabases({ query } as never, SERVER.postmaster as never, deadline as never);
      return (await it.found(true, watch))?.isOneDatabase === true;
    };
    const gone = ['7', '8'].map((oid) => ({ oid, is_missing: true }));
    expect(await isLostAfter(it.watch, [{ oid: '7', is_missing: false }])).toBe(false);
    expect(await isLostAfter(it.watch, gone)).toBe(true);
    const next = await restartAgent(it);
    expect(await isLostAfter(next, gone)).toBe(true);
    expect(await isLostAfter(next, gone.slice(0, 1))).toBe(true);
    expect(await isLostAfter(next, last)).toBe(false);
  });
});
