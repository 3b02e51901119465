import { execFileSync } from 'node:child_process';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { ProgressLine } from '../../../src/ctl/output/progress-line.ts';
import { install } from '../../../src/setup/apply/host-actions.ts';
import { StepRunner } from '../../../src/setup/apply/step-runner.ts';
import type { Shell } from '../../../src/setup/remote/shell.ts';
import { blueprintOf, specOf } from '../setup/fixtures.ts';

beforeEach(() => {
  vi.useFakeTimers({ now: 0 });
  vi.stubEnv('TERM', 'dumb');
  vi.spyOn(process, 'uptime').mockImplementation(() => Date.now() / 1000);
});

afterEach(() => {
  vi.useRealTimers().unstubAllEnvs().restoreAllMocks();
});

test('without a terminal, a slow command prints each phase and repeats it now and then', () => {
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  const line = new ProgressLine();
  line.set('quick');
  vi.advanceTimersByTime(1_000);
  line.set('copying', 0.25);
  vi.advanceTimersByTime(35_000);
  line.set('replaying');
  vi.advanceTimersByTime(5_000);
  line.set(undefined);
  vi.advanceTimersByTime(60_000);
  line.close();
  expect(write.mock.calls.flat()).toEqual(['[5 s] copying (25 %)\n', '[35 s] copying (25 %)\n', '[40 s] replaying\n']);
});

test.each([
  ['Get:12 https://token@apt.example.com bookworm/main amd64 haproxy [2 MB]\n', 'Downloading file 12'],
  ['Unpacking haproxy (2.6) ...\r\nSetting up haproxy (2.6) ...\r\nCreated symlink\r\n', 'Setting up haproxy'],
])('setup reports what apt is doing: %j', async (input, expected) => {
  const run: Shell['run'] = async (script) => {
    const isStatus = script.includes('set -- status');
    if (!isStatus) await new Promise((resolve) => setTimeout(resolve, 4_000));
    const stdout = isStatus
      ? execFileSync('sh', ['-c', script.replace(/\/var\/log\/\S+/, '')], { input, encoding: 'utf8' })
      : '';
    return { kind: 'exited', code: 0, stdout, stderr: '' };
  };
  const shell = { run, upload: vi.fn(), open: vi.fn(), close: vi.fn() };
  const context = { ...blueprintOf(specOf([1])), shellFor: () => shell, nodes: [], warn: vi.fn(), report: vi.fn() };
  const host = { name: 'n1', address: '10.0.0.1', roles: [] };
  const runner = new StepRunner(
    { kind: 'install', packages: [], packageFile: undefined, host },
    context,
    new AbortController().signal,
  );
  await Promise.all([install(runner, ['haproxy'], undefined), vi.advanceTimersByTimeAsync(5_000)]);
  expect(context.report).toHaveBeenCalledExactlyOnceWith(expected);
});
