import { spawn } from 'node:child_process';
import { expect, onTestFinished, test } from 'vitest';
import { succeeded } from '../../src/core/basics/result.ts';
import { isOnlyArchiving } from '../../src/postgres/jobs/archiving/last-archiving.ts';
import { PROCESS_CLOCK } from '../../src/system/process-clock.ts';
import { childPids, title } from '../../src/system/process-table.ts';

test.each([
  { wasPrimary: true, state: 'shut down', isDone: true },
  { wasPrimary: true, state: 'in production', isDone: false },
  // A server that has just been started looks the same.
  { wasPrimary: false, state: 'shut down', isDone: false },
])('a postmaster without children: %o', async ({ wasPrimary, state, isDone }) => {
  const postmaster = spawn('sleep', ['60']);
  onTestFinished(() => void postmaster.kill());
  const directory = { control: () => Promise.resolve(succeeded({ control: { state } })) };
  const context = { directory, binaries: {}, deadline: { clock: PROCESS_CLOCK } };
  expect(await isOnlyArchiving(context as never, { pid: postmaster.pid } as never, wasPrimary)).toBe(isDone);
});

test.for([
  { title: 'archiver', state: 'shut down', isDone: true },
  { title: 'archiver', state: 'shutting down', isDone: false },
  { title: 'walsender replicator 10.0.0.2(1) streaming 0/1', state: 'shut down', isDone: false },
])('a postmaster that is rejecting a login: %o', async ({ title: text, state, isDone }) => {
  // The subshell keeps its parent's title, as the process of a rejected login does.
  const postmaster = spawn('bash', ['-c', '(read -r _) <&0 & (exec -a "postgres: $0" cat) <&0 & wait', text]);
  onTestFinished(() => void postmaster.stdin.end());
  await expect.poll(() => childPids(postmaster).map(title), { timeout: 10_000 }).toContain(`postgres: ${text}`);
  const directory = { control: () => Promise.resolve(succeeded({ control: { state } })) };
  const context = { directory, binaries: {}, deadline: { clock: PROCESS_CLOCK } };
  expect(await isOnlyArchiving(context, postmaster, true)).toBe(isDone);
});
