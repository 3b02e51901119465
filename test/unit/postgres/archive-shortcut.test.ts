import { execFileSync, spawn } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { lsn } from '../../../src/core/model/lsn.ts';
import { endArchiveRequest } from '../../../src/postgres/access/processes/startup-process.ts';
import type { PostgresOptions } from '../../../src/postgres/access/base/options.ts';
import { ArchiveShortcut } from '../../../src/postgres/access/wal/archive-shortcut.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';
import { isAlive, readProcess } from '../../../src/system/process-table.ts';
import type { Clock } from '../../../src/ports/clock.ts';

/** Runs ten times as fast as the real one. */
const clock = {
  bootMs: () => performance.now() * 10,
  after(ms: number, fire: () => void) {
    const timer = setTimeout(fire, ms / 10);
    return () => clearTimeout(timer);
  },
} as Clock;

function running(pid: number) {
  return readProcess(pid) ?? expect.unreachable(`process ${pid} has ended`);
}

function scratch() {
  const dir = mkdtempSync(`${tmpdir()}/kornak-shortcut-`);
  onTestFinished(() => rmSync(dir, { recursive: true }));
  return dir;
}

function standby() {
  const dir = scratch();
  const files = {
    script: `${dir}/restore-wal`,
    skip: `${dir}/skip`,
    timelines: `${dir}/timelines`,
    leader: `${dir}/leader`,
    foreign: `${dir}/foreign`,
  };
  writeFileSync(files.script, 'exit 1');
  const options = { clock, dataDir: dir, archiveFiles: files, archiving: () => ({ restore_command: 'own' }) };
  const settings = { restoreCommand: 'own', segmentBytes: 1n << 24n };
  const shortcut = new ArchiveShortcut(options as unknown as PostgresOptions, () => settings);
  // A process without a startup process, so that nothing is killed.
  const postmaster = running(process.ppid);
  const promotion = { postmaster, held: { timeline: 1, lsn: lsn(1n) }, above: 1 };
  const prepare = (holds?: 'allWal', on = clock) => shortcut.prepare({ ...promotion, holds }, deadlineIn(on, 60_000));
  return { files, prepare };
}

test('a promotion that needs the archive waits until a note that cannot be removed has expired', async () => {
  const { files, prepare } = standby();
  mkdirSync(files.skip);
  const firedMs: number[] = [];
  const recording: Clock = {
    ...clock,
    after: (ms, fire) =>
      clock.after(ms, () => {
        firedMs.push(ms);
        fire();
      }),
  };
  expect(await prepare(undefined, recording)).toBe(1);
  expect(firedMs).toContain(4_000);
});

test('a promotion continues as soon as a slow disk has removed the note', async () => {
  const { files, prepare } = standby();
  // Writing to a pipe blocks until it is read, and the removal waits for that write.
  execFileSync('mkfifo', [files.skip]);
  await prepare('allWal');
  const withoutExpiry: Clock = { ...clock, after: (ms, fire) => clock.after(ms, () => ms < 3_000 && fire()) };
  const prepared = prepare(undefined, withoutExpiry);
  await new Promise<void>((resolve) => clock.after(1_500, resolve));
  await readFile(files.skip);
  expect(await prepared).toBe(1);
  expect(existsSync(files.skip)).toBe(false);
});

test("PostgreSQL's account can read the note, whatever the agent's umask", async () => {
  const { files, prepare } = standby();
  const before = process.umask(0o077);
  await prepare('allWal').finally(() => process.umask(before));
  expect(statSync(files.skip).mode & 0o777).toBe(0o644);
});

test('ending a request also ends a pgBackRest that runs below a wrapper', async () => {
  const pidFile = `${scratch()}/pid`;
  const request = `timeout -s KILL 10 sh -c 'sleep 10 & echo $! >${pidFile}; wait'; true`;
  spawn('sh', ['-c', request], { argv0: 'postgres: startup', stdio: 'ignore' });
  await expect.poll(() => readFileSync(pidFile, 'utf8')).toMatch(/\n/);
  const download = running(Number(readFileSync(pidFile, 'utf8')));
  endArchiveRequest(running(process.pid));
  await expect.poll(() => isAlive(download)).toBe(false);
});
