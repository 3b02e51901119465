import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { deadlineIn } from '../../../src/system/deadline.ts';
import { PROCESS_CLOCK } from '../../../src/system/process-clock.ts';
import { childrenOf, isAlive, readProcess } from '../../../src/system/process-table.ts';
import { WaitingShells } from '../../../src/system/waiting-shells.ts';

const PATIENCE = { timeout: 20_000 };
const deadline = (signal?: AbortSignal) => deadlineIn(PROCESS_CLOCK, 60_000, signal);
const waiting = () =>
  childrenOf(readProcess(process.pid), (title) => title.startsWith('sh -s under-test')).map(({ pid }) => pid);

async function start(count: number) {
  const dir = mkdtempSync(`${tmpdir()}/kornak-shells-`);
  const shells = new WaitingShells('under-test', undefined);
  onTestFinished(async () => {
    shells.close();
    rmSync(dir, { recursive: true });
    await expect.poll(waiting, PATIENCE).toEqual([]);
  });
  shells.fill(count);
  await expect.poll(waiting, PATIENCE).toHaveLength(count);
  return { shells, file: `${dir}/file` };
}

test('a command runs in a process that was already waiting, with its arguments unchanged', async () => {
  const { shells, file } = await start(1);
  const [pid] = waiting();
  const text = 'it\'s "$HOME" `id`;\nexit 1';
  expect(await shells.succeeds(['sh', '-c', 'printf %s "$$ $1" >"$0"', file, text], deadline())).toBe(true);
  expect(readFileSync(file, 'utf8')).toBe(`${pid} ${text}`);
});

test('more commands than shells run together, and each gets its own result', async () => {
  const { shells, file } = await start(1);
  const commands = [
    ['sh', '-c', 'until [ -e "$0" ]; do sleep 0.05; done', file],
    ['false'],
    ['/missing'],
    ['touch', file],
  ];
  const results = await Promise.all(commands.map((command) => shells.succeeds(command, deadline())));
  expect(results).toEqual([true, false, false, true]);
});

test('a shell that was killed is not used', async () => {
  const { shells } = await start(1);
  const [pid] = waiting();
  process.kill(pid, 'SIGKILL');
  await expect.poll(() => existsSync(`/proc/${pid}`), PATIENCE).toBe(false);
  expect(await shells.succeeds(['true'], deadline())).toBe(true);
});

test('a command that outlasts its deadline fails, and is killed with its children', async () => {
  const { shells, file } = await start(1);
  const abort = new AbortController();
  const result = shells.succeeds(['sh', '-c', 'sleep 600 & echo $! >"$0"; wait', file], deadline(abort.signal));
  await expect.poll(() => readFileSync(file, 'utf8'), PATIENCE).toMatch(/\n/);
  const child = readProcess(Number(readFileSync(file, 'utf8')));
  abort.abort();
  expect(await result).toBe(false);
  await expect.poll(() => isAlive(child), PATIENCE).toBe(false);
});

test('filling again starts no further shell', async () => {
  const { shells } = await start(2);
  const before = waiting();
  shells.fill(2);
  expect(await shells.succeeds(['true'], deadline())).toBe(true);
  expect(waiting()).toHaveLength(1);
  expect(before).toContainEqual(waiting()[0]);
});
