// A small data directory on the real file system, and the agent's watch over it. No server runs: a test says when one would.
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { runChecked } from '../../src/local/process/run.ts';
import type { PostgresOptions } from '../../src/postgres/access/base/options.ts';
import { look } from '../../src/postgres/disk/look.ts';
import { LostFilesWatch } from '../../src/postgres/observe/storage/lost-files-watch.ts';
import { primary } from './core-builders.ts';
import { realClock } from './real-clock.ts';

export const SERVER = primary();
const CREATE = `mkdir -p base/5 global pg_xact pg_multixact ../state
  echo old | tee base/5/1 global/pg_control
  cp -a . ../backup
  echo ${SERVER.postmaster?.pid} >postmaster.pid`;

export async function watched() {
  const root = await mkdtemp(join(tmpdir(), 'kornak-lost-files-'));
  const dataDir = join(root, 'data');
  const stateDir = join(root, 'state');
  const backup = join(root, 'backup');
  /** Runs in the data directory, which may have been renamed. */
  const shell = async (script: string): Promise<void> => {
    await runChecked(['bash', '-ec', `cd "$DATA" || cd "$DATA.old"\n${script}`], { env: { DATA: dataDir } });
  };
  await mkdir(dataDir);
  await shell(CREATE);
  const changes: string[] = [];
  const watches: LostFilesWatch[] = [];
  const newWatch = () => {
    const options = { dataDir, stateDir, clock: realClock } as PostgresOptions;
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
  return { dataDir, stateDir, backup, watch, newWatch, found, changes, shell };
}
