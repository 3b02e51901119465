// When a finding of lost files ends, on real directories.
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { DatabaseFiles } from '../../../src/postgres/observe/storage/database-files.ts';
import { look } from '../../../src/postgres/disk/look.ts';
import { standby } from '../../support/core-builders.ts';
import { SERVER, watched } from '../../support/watched-directory.ts';

const [AWAY, BACK] = ['mv base base.old', 'mv -T base.old base'];
const PATIENCE = { timeout: 10_000, interval: 10 };

async function lost(script = AWAY) {
  const it = await watched();
  const { found, notes, stateDir } = it;
  await it.shell(script);
  expect(await found()).toBeDefined();
  const file = join(stateDir, 'lost-files.json');
  /** The finding after the files that are back have been judged. */
  const verdict = (isRunning = false, by = it.watch) =>
    vi.waitFor(async () => {
      const finding = await found(isRunning, by);
      if (finding?.isReplaced !== true) expect(notes.join()).toContain('the lost files are back');
      return found(isRunning, by);
    }, PATIENCE);
  const restartAgent = async (recorded: string) => {
    await vi.waitFor(async () => expect(await readFile(file, 'utf8')).toContain(recorded), PATIENCE);
    it.watch.close();
    return it.newWatch();
  };
  return { ...it, file, verdict, restartAgent };
}

describe('after the kill', () => {
  test.for([
    [AWAY, BACK],
    [AWAY, 'ln -s base.old base'],
    ['mv global pg_xact ..', 'mv ../global ../pg_xact .'],
    ['mv global/pg_control global/control.old', 'mv global/control.old global/pg_control'],
    ['mkdir ../away; mv * ../away', 'mv ../away/* .'],
    ['mv $DATA $DATA.old', 'mv $DATA.old $DATA'],
    ['mv $DATA $DATA.old', 'ln -s $DATA.old $DATA'],
  ])('the finding ends when the same files are back: %s; %s', async ([away, back = '']) => {
    const { found, shell, verdict } = await lost(away);
    await found(false);
    await shell(back);
    expect(await found(false)).toMatchObject({ mayEnd: true });
    expect(await verdict()).toBeUndefined();
  });

  test('what the server wrote until then is no change', async () => {
    const { found, shell, verdict } = await lost();
    await shell('echo new | tee -a base.old/5/1 global/pg_control pg_xact/0001 pg_wal/0*');
    await found(false);
    await shell(BACK);
    expect(await verdict()).toBeUndefined();
  });

  test.for([
    'cp ../backup/base/5/1 base.old/5/1',
    'touch -r base.old/5/1 ../time; echo other >base.old/5/1; touch -r ../time base.old/5/1',
    'rm base.old/5/2',
    'rm pg_xact/0000',
    'rm -r pg_twophase',
    'mv ../space ../elsewhere',
    'cp -p ../backup/global/pg_control global',
    'echo other >pg_tblspc/9/PG_15/5/3',
    'cp ../backup/pg_wal/0* pg_wal',
  ])('the finding stays if a file was changed afterwards: %s', async (change) => {
    const { found, shell, verdict } = await lost();
    await found(false);
    await shell(`${change}; ${BACK}`);
    expect(await verdict()).toEqual({ detail: 'base is gone', isReplaced: false });
  });

  test.for(['cp -p ../backup/base/5/1 base.old/5/1', 'rm base.old/5/2', 'rm -r base.old/5'])(
    'the finding stays if a file was changed before the kill: %s',
    async (change) => {
      const { found, shell, verdict } = await lost();
      await shell(change);
      await found(false);
      await shell(BACK);
      expect(await verdict()).toBeDefined();
    },
  );

  test.for(['rm global/1262', 'cp -p ../backup/global/pg_control ../control'])(
    'the return of pg_control hides no change: %s',
    async (change) => {
      const { found, shell, verdict } = await lost('mv global/pg_control ../control');
      await found(false);
      await shell(`${change}; mv ../control global/pg_control`);
      expect(await verdict()).toBeDefined();
    },
  );

  test('the finding stays if other files stood in their place', async () => {
    const { found, shell } = await lost();
    await found(false);
    await shell('cp -a base.old base');
    await found(false);
    await shell(`rm -r base; ${BACK}`);
    expect(await found(false)).toEqual({ detail: 'base was replaced', isReplaced: true });
  });

  test('the finding stays if other files stood there between two looks', async () => {
    const { found, shell, verdict } = await lost();
    await shell('mkdir base; rmdir base');
    await found(false);
    await shell(BACK);
    expect(await verdict()).toBeDefined();
  });

  test('the finding stays if a checkpoint may have gone to another pg_control', async () => {
    const { found, shell } = await lost('mv global global.old');
    await shell('mv ../backup/global global');
    await found(false);
    await shell('rm -r global; mv global.old global');
    expect(await found(false)).toMatchObject({ isReplaced: true });
  });

  test('another pg_control among the old files is no other data directory', async () => {
    const { found, shell } = await lost('mv global global.old');
    await found(false);
    await shell('mv ../backup/global global');
    expect(await found(false)).toMatchObject({ isReplaced: true });
  });

  test('renamed files are awaited for ten seconds, and deleted ones are not', async () => {
    const [renamed, deleted] = [await lost(), await lost('rm -r base')];
    await vi.waitFor(async () => expect(await deleted.found(false)).not.toHaveProperty('mayEnd'), { timeout: 5_000 });
    expect(await renamed.found(false)).toHaveProperty('mayEnd');
    renamed.time.aheadMs = 10_000;
    expect(await renamed.found(false)).not.toHaveProperty('mayEnd');
  });
});

describe('while the server still runs', () => {
  test('the finding ends when the same files are back, and it is not killed during the check', async () => {
    const { found, shell, verdict } = await lost();
    await shell(`${BACK}; sleep 0.02; echo new >base/5/4`);
    expect(await found()).toBeUndefined();
    expect(await verdict(true)).toBeUndefined();
  });

  test.for(['cp -a base.old base', `cp -p ../backup/base/5/1 base.old/5; ${BACK}`])(
    'a name alone does not end it: %s',
    async (script) => {
      const { shell, verdict } = await lost();
      await shell(script);
      expect(await verdict(true)).toBeDefined();
    },
  );
});

describe('with a restart of the agent', () => {
  test.for(['base', 'global'])('%s may come back while no agent runs, but only unchanged', async (name) => {
    const outcomes = [];
    for (const change of ['true', 'echo other >base/5/1']) {
      const { found, shell, verdict, restartAgent } = await lost(`mv ${name} old`);
      await found(false);
      const next = await restartAgent('stoppedMs');
      await shell(`mv old ${name}; ${change}`);
      outcomes.push((await verdict(false, next))?.isReplaced);
    }
    expect(outcomes).toEqual([undefined, false]);
  });

  test('a running server may get its files back under the next agent', async () => {
    const { found, shell, verdict, restartAgent } = await lost();
    const next = await restartAgent('goneMs":{"base');
    await found(true, next);
    await shell(BACK);
    expect(await verdict(true, next)).toBeUndefined();
  });

  test('what happened to a running server unobserved counts unless crash recovery repeats its writes', async () => {
    const outcomes = [];
    for (const checkpoint of ['true', 'echo checkpoint >global/pg_control']) {
      const { shell, verdict, restartAgent, notes } = await lost();
      const next = await restartAgent('goneMs":{"base');
      await shell(`mkdir base; ${checkpoint}; rmdir base; ${BACK}`);
      expect(await verdict(true, next)).toBeDefined();
      notes.length = 0;
      outcomes.push((await verdict(false, next))?.isReplaced);
    }
    expect(outcomes).toEqual([undefined, false]);
  });

  test('a record of 0.10.0 counts, and holds no proof', async () => {
    const { dataDir, stateDir, newWatch, found } = await watched();
    const { controlFile } = await look(dataDir, stateDir);
    const finding = { detail: 'base is gone', isReplaced: false };
    const record = { version: 1, ...finding, postmaster: SERVER.postmaster, controlFile };
    for (const more of [{}, { originals: { version: 2 } }]) {
      await writeFile(join(stateDir, 'lost-files.json'), JSON.stringify({ ...record, ...more }));
      expect(await found(false, newWatch())).toEqual(finding);
    }
  });
});

test('a lost database counts after a restart of the server, until it is dropped or the same directory is back', async () => {
  const outcomes = [];
  const [original, gone] = [{ changed: '100' }, { changed: null }];
  const recreated = { ...gone, has_directory: true };
  for (const checks of [[[]], [[original]], [[{ changed: '200' }]], [[gone]], [[recreated], [original]]]) {
    const { dataDir, stateDir, watch, found, time } = await watched();
    const restarted = { pid: 77, startTicks: 77 };
    const check = (all: readonly object[], postmaster = SERVER.postmaster ?? restarted) => {
      const query = (text: string) =>
        Promise.resolve(text.includes('pg_locks') ? [] : all.map((row) => ({ oid: '7', datname: 'old', ...row })));
      time.aheadMs += 10_000;
      return watch.checkDatabases({ query } as never, postmaster, { clock: { bootMs: () => time.aheadMs } } as never);
    };
    await check([{ changed: '100' }]);
    await check([{ changed: null }]);
    expect(await found(false)).toMatchObject({ isOneDatabase: true });
    watch.noteLook(await look(dataDir, stateDir), restarted);
    watch.consider({ ...standby(), postmaster: restarted });
    expect(watch.found).toMatchObject({ isOneDatabase: true });
    for (const rows of checks) await check(rows, restarted);
    outcomes.push(watch.found?.isOneDatabase);
  }
  expect(outcomes).toEqual([undefined, undefined, true, true, true]);
});

test('dropping one of two lost databases does not end the finding, also after a restart of the agent', async () => {
  const files = new DatabaseFiles();
  const before = { detail: 'gone', isReplaced: false, isOneDatabase: true, database: { oid: '7' } } as const;
  let nowMs = 0;
  const lostOf = async (...oids: string[]) => {
    const rows = oids.map((oid) => ({ oid, datname: oid, changed: null }));
    const query = (text: string) => Promise.resolve(text.includes('pg_locks') ? [] : rows);
    const deadline = { clock: { bootMs: () => (nowMs += 10_000) } };
    return (await files.check({ query } as never, before, deadline as never))?.lost?.database?.oid;
  };
  expect([await lostOf('7', '8'), await lostOf('8'), await lostOf()]).toEqual(['7', '8', undefined]);
});
