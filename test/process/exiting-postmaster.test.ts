import { spawn } from 'node:child_process';
import { expect, onTestFinished, test } from 'vitest';
import { isOnlyArchiving } from '../../src/postgres/jobs/archiving/last-archiving.ts';
import { PROCESS_CLOCK } from '../../src/system/process-clock.ts';

test.each([
  { wasPrimary: true, state: 'shut down', isDone: true },
  { wasPrimary: true, state: 'in production', isDone: false },
  // A server that has just been started looks the same.
  { wasPrimary: false, state: 'shut down', isDone: false },
])('a postmaster without children: %o', async ({ wasPrimary, state, isDone }) => {
  const postmaster = spawn('sleep', ['60']);
  onTestFinished(() => void postmaster.kill());
  const directory = { control: () => Promise.resolve({ control: { state } }) };
  const context = { directory, binaries: {}, deadline: { clock: PROCESS_CLOCK } };
  expect(await isOnlyArchiving(context as never, { pid: postmaster.pid } as never, wasPrimary)).toBe(isDone);
});
