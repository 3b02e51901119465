// A small data directory on the real file system, and the agent's watch over it. No server runs: a test says when one would.
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { runChecked } from '../../src/local/process/run.ts';
import type { Clock } from '../../src/ports/clock.ts';
import type { PostgresOptions } from '../../src/postgres/access/base/options.ts';
import { look } from '../../src/postgres/disk/look.ts';
import { LostFilesWatch } from '../../src/postgres/observe/storage/lost-files-watch.ts';
import { primary } from './core-builders.ts';
import { realClock, sleep } from './real-clock.ts';

export const SERVER = primary();
/** File times advance in ticks of up to 10 ms. */
const TICK_MS = 12;
/** The watch lets files settle for this long. */
const SETTLE_MS = 1_000;
const CREATE = `mkdir -p base/5 global pg_xact pg_multixact/members pg_commit_ts pg_twophase pg_tblspc pg_wal ../space/PG_15/5 ../state
  ln -s ../../space pg_tblspc/9
  for file in base/5/{1,2} global/{1262,pg_control} pg_xact/0000 pg_tblspc/9/PG_15/5/3 pg_wal/000000010000000000000001
  do echo old >$file; done
  cp -a . ../backup; find ../backup -type f -exec touch -d '1 hour ago' {} +
  echo ${SERVER.postmaster?.pid} >postmaster.pid`;

export async function watched() {
  const root = await mkdtemp(join(tmpdir(), 'kornak-lost-files-'));
  const [dataDir, stateDir, backup] = [join(root, 'data'), join(root, 'state'), join(root, 'backup')];
  /** Runs in the data directory, which may have been renamed. */
  const shell = async (script: string): Promise<void> => {
    await sleep(TICK_MS);
    await runChecked(['bash', '-ec', `cd "$DATA" || cd "$DATA.old"\n${script}`], { env: { DATA: dataDir } });
    await sleep(TICK_MS);
  };
  await mkdir(dataDir);
  await shell(CREATE);
  const [changes, notes, watches]: [string[], string[], LostFilesWatch[]] = [[], [], []];
  const time = { aheadMs: 0 };
  const clock: Clock = {
    ...realClock,
    bootMs: () => realClock.bootMs() + time.aheadMs,
    after: (delayMs, fire) => realClock.after(delayMs === SETTLE_MS ? 20 : delayMs, fire),
  };
  const newWatch = () => {
    const options = { dataDir, stateDir, clock, note: (text: string) => void notes.push(text) } as PostgresOptions;
    const made = new LostFilesWatch(options, (what) => changes.push(what));
    watches.push(made);
    return made;
  };
  onTestFinished(async () => {
    for (const each of watches) each.close();
    await rm(root, { recursive: true, force: true, maxRetries: 3 });
  });
  const watch = newWatch();
  const found = async (isRunning = true, by = watch) => {
    await by.load();
    by.noteLook(await look(dataDir, stateDir), isRunning ? SERVER.postmaster : undefined);
    return by.found;
  };
  await found();
  watch.consider(SERVER);
  return { dataDir, stateDir, backup, watch, newWatch, found, changes, notes, shell, time };
}
