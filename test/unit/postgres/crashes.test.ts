import { appendFile, copyFile, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readCrashes } from '../../../src/postgres/observe/health/crash-record.ts';
import { CrashWatch } from '../../../src/postgres/observe/health/crash-watch.ts';

const KILLED = 'server process (PID 7) was terminated by signal 9: Killed';

/** Its log has a crash from before the agent's start. */
async function watched() {
  const dir = await mkdtemp(join(tmpdir(), 'kornak-crashes-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  const path = join(dir, 'postgres.log');
  const world = { nowMs: 0, oomKills: 4, fencedMs: -Infinity };
  const parts = { clock: { bootMs: () => world.nowMs }, log: { log: () => undefined }, fencedMs: () => world.fencedMs };
  const watch = new CrashWatch({ ...parts, dataDir: dir, stateDir: dir, runAs: undefined }, () => world.oomKills);
  const after = async (text: string, file = path) => {
    await appendFile(file, text);
    world.nowMs += 20_000;
    await watch.check();
    return readCrashes(dir);
  };
  await after(`LOG:  ${KILLED}\n`);
  return { dir, path, world, watch, after };
}

test.each([
  ['LOG:  client backend (PID 7) was terminated by signal 11: Segmentation fault', [{ signal: 11 }]],
  ['LOG:  background worker "parallel worker" (PID 7) was terminated by signal 6: Aborted', [{ signal: 6 }]],
  ['LOG:  00000: server process (PID 7) exited with exit code 2', [{ exit_code: 2 }]],
  ['СООБЩЕНИЕ:  процесс сервера (PID 7) был завершён по сигналу 9: Killed', [{ signal: 9 }]],
  ['LOG:  Serverprozess (PID 7) wurde von Signal 9 beendet: Killed', [{ signal: 9 }]],
  ['LOG:  background worker "logical replication launcher" (PID 7) exited with exit code 1', []],
  [`LOG:  statement: select '${KILLED}'`, []],
  [`LOG:  statement: select '\n\tLOG:  ${KILLED}'`, []],
  [`ERROR:  ${KILLED}`, []],
  [`LOG:  ${KILLED}\nDETAIL:  Failed process was running: select 'a\n\tb', 'cut`, [{ statement: 'SELECT' }]],
  [`LOG:  ${KILLED}\nLOG:  statement: select other`, [expect.not.objectContaining({ statement: expect.anything() })]],
])('%s', async (line, crashes) => {
  const { after } = await watched();
  expect(await after(`2026-01-01 00:00:00.000 UTC [1] ${line}\n`)).toMatchObject(crashes);
});

test.each([
  ['csvlog', `2026-01-01 00:00:00.000 UTC,,,1,,s,1,,t,,0,LOG,00000,"${KILLED}","Failed process: select\n1",,\n`],
  ['jsonlog', `${JSON.stringify({ error_severity: 'LOG', message: KILLED, detail: 'Failed process: select\n1' })}\n`],
])('a new %s file of the logging collector is read from its start', async (format, text) => {
  const { dir, after } = await watched();
  await writeFile(join(dir, 'current_logfiles'), `${format} collected\n`);
  expect(await after(text, join(dir, 'collected'))).toMatchObject([{ pid: 7, signal: 9, statement: 'SELECT' }]);
});

test('a crash counts once, in a flood, in a half-written line and across a rotation', async () => {
  const { path, after } = await watched();
  const flood = 'LOG:  statement: select 1\n'.repeat(50_000);
  expect(await after(`${flood}LOG:  ${KILLED}\n${flood}LOG:  ${KILLED}`)).toHaveLength(1);
  await appendFile(path, '\n');
  await copyFile(path, `${path}.1`);
  await writeFile(path, '');
  expect(await after(`LOG:  ${KILLED}\n`)).toHaveLength(3);
  expect(await after(flood)).toHaveLength(3);
});

test('memory ran out only if the kernel has just killed a process', async () => {
  const { world, after } = await watched();
  await after(`LOG:  ${KILLED}\n`);
  world.oomKills += 1;
  await after(`LOG:  ${KILLED}\n`);
  expect((await after(`LOG:  ${KILLED}\n`)).map((crash) => crash.is_out_of_memory)).toEqual([false, true, false]);
});

test('a postmaster that was fenced or shut down has not crashed', async () => {
  const { dir, world, watch, after } = await watched();
  world.fencedMs = world.nowMs;
  await watch.noteExit(7, 'SIGKILL');
  await after('');
  await watch.noteExit(8, undefined);
  await writeFile(join(dir, 'postmaster.pid'), '9\n');
  await watch.noteExit(9, undefined);
  expect(await after('')).toMatchObject([{ process: 'postmaster', pid: 9 }]);
});

test("a line in a client's name is no crash, even if the server is then restarted", async () => {
  const { dir, after } = await watched();
  await writeFile(join(dir, 'postgresql.conf'), "log_line_prefix = '%m [%p] %q%u@%d '\n");
  const start = '2026-01-01 00:00:00.000 UTC [1]';
  const name = 'x\nLOG:  server process (PID 8) exited with exit code 2\n';
  expect(await after(`${start} ${name}@shop FATAL:  password authentication failed\n`)).toEqual([]);
  expect(await after(`${start} LOG:  ${KILLED}\n`)).toMatchObject([{ pid: 7 }]);
});
