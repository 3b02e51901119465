import { expect, onTestFinished, test, vi } from 'vitest';
import { majorVersionFromText } from '../../../src/postgres/access/programs/binaries.ts';
import { toolEnvironment, userEnvironment } from '../../../src/system/child-environment.ts';
import { serverEnvironment } from '../../../src/postgres/access/programs/server-environment.ts';
import { Redacted } from '../../../src/core/model/redacted.ts';
import { asAccount } from '../../../src/system/as-account.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';
import { percentFromText } from '../../../src/postgres/jobs/bootstrap/clone.ts';
import { fileTime } from '../../../src/system/file-time.ts';
import { runHook } from '../../../src/postgres/jobs/context/hook.ts';
import { title } from '../../../src/system/process-table.ts';
import { programFailure, runProgram } from '../../../src/system/run-program.ts';
import { eventually, realClock } from '../../support/real-clock.ts';

const KEPT = { PATH: '/bin', HOME: '/root', PGPASSWORD: 'x', PGHOST: 'h', LANG: 'ru_RU', KUBERNETES_PORT: '1' };
const OWN = { ...KEPT, PATRONI_X: 'x', KORNAK_Y: 'y', NOTIFY_SOCKET: '/run/notify' };

test('an internal tool gets neither the agent’s settings nor libpq’s variables, and answers in English', () => {
  expect(toolEnvironment({ ...OWN, LC_MESSAGES: 'ru_RU', LANGUAGE: 'ru' }, undefined)).toEqual({
    PATH: '/bin',
    HOME: '/root',
    LANG: 'ru_RU',
    LC_ALL: 'C.UTF-8',
  });
});

test('a user’s program gets everything except the agent’s settings, with the login of its account', () => {
  expect(userEnvironment(OWN, undefined)).toEqual(KEPT);
  expect(userEnvironment({ ...OWN, MAIL: '/mail' }, { user: 'pg', uid: 1, gid: 1, home: '/pg' })).toEqual({
    ...KEPT,
    HOME: '/pg',
    USER: 'pg',
    LOGNAME: 'pg',
  });
});

test.each([
  [{}, 'C.UTF-8'],
  [{ LANG: 'POSIX' }, 'C.UTF-8'],
  [{ LC_ALL: 'C' }, undefined],
  [{ LANG: 'C', LC_CTYPE: 'de_DE' }, 'de_DE'],
])('the locale %j gives LC_CTYPE %s', (own, type) => {
  expect(userEnvironment(own, undefined)['LC_CTYPE']).toBe(type);
});

test('the server gets PGPASSWORD unless it would override the replication password', () => {
  const withPassword = (password: string) =>
    serverEnvironment(
      { ...OWN, PG_MALLOC_ARENA_MAX: '2' },
      { replication: { username: 'r', password: new Redacted(password) } },
    );
  expect(withPassword('x')).toEqual({ ...KEPT, MALLOC_ARENA_MAX: '2' });
  expect(withPassword('other')).not.toHaveProperty('PGPASSWORD');
});

test('a hook runs in the agent’s working directory and sees PGDATA', async () => {
  vi.stubEnv('PGDATA', '/some/data');
  onTestFinished(() => void vi.unstubAllEnvs());
  const words = ['/bin/sh', '-c', 'echo "$(pwd -P) $PGDATA"; exit 1'];
  const why = await runHook('hook', { words, timeoutMs: 10_000 }, deadlineIn(realClock, 10_000));
  expect(why).toContain(`${process.cwd()} /some/data`);
});

test('switching the user keeps its supplementary groups', () => {
  expect(asAccount(undefined, 'p', ['x'])).toEqual(['p', ['x']]);
  const [program, args] = asAccount({ user: 'postgres', uid: 101, gid: 102 }, 'p', ['x']);
  expect([program, ...args]).toEqual(['setpriv', '--reuid=101', '--regid=102', '--init-groups', '--', 'p', 'x']);
});

test('a program that times out is killed with its children', async () => {
  const deadline = deadlineIn(realClock, 1_500);
  const run = { program: '/bin/sh', args: ['-c', 'echo begun >&2; sleep 60 & sleep 60'], runAs: undefined, deadline };
  const result = await runProgram(run);
  expect(result).toMatchObject({ kind: 'timedOut', stderr: 'begun\n' });
  expect(programFailure('sh', result)).toContain('timed out');
});

test('a child that ignores SIGTERM and holds no pipe is killed too', async () => {
  const cancel = new AbortController();
  const child = `(trap '' TERM; sh -c 'echo $$; exec sleep 60 >/dev/null 2>&1' & exec >/dev/null 2>&1; wait) & wait`;
  const { stdout } = await runProgram({
    program: '/bin/sh',
    args: ['-c', child],
    runAs: undefined,
    deadline: deadlineIn(realClock, 15_000, cancel.signal),
    onStdout: () => cancel.abort(),
  });
  expect(Number(stdout)).toBeGreaterThan(1);
  await eventually('it has ended', () => title(Number(stdout)) === '', 5_000);
});

test('a hook that no signal reaches is not waited for', async () => {
  const kill = vi.spyOn(process, 'kill').mockReturnValue(true);
  onTestFinished(() => {
    const [group] = kill.mock.lastCall ?? [];
    kill.mockRestore();
    if (group !== undefined) process.kill(group, 'SIGKILL');
  });
  const hook = { words: ['sleep', '60'], timeoutMs: 50 };
  expect(await runHook('pre_promote', hook, deadlineIn(realClock, 60_000))).toContain('could not be killed');
});

test('a program counts as exited while its background process keeps running', async () => {
  const deadline = deadlineIn(realClock, 15_000);
  const args = ['-c', 'sleep 20 & echo $!; echo said >&2; exit 3'];
  const result = await runProgram({ program: '/bin/sh', args, runAs: undefined, deadline });
  expect(result).toMatchObject({ kind: 'exited', code: 3, stderr: 'said\n' });
  expect(process.kill(Number(result.stdout), 'SIGKILL')).toBe(true);
});

test('a program counts as exited even if its background process never stops writing', async () => {
  const args = ['-c', 'timeout 60 sh -c "while sleep 0.01; do echo more; done" >&2 & echo $!'];
  const result = await runProgram({
    program: '/bin/sh',
    args,
    runAs: undefined,
    deadline: deadlineIn(realClock, 15_000),
  });
  expect(result).toMatchObject({ kind: 'exited', code: 0 });
  expect(process.kill(Number(result.stdout), 'SIGTERM')).toBe(true);
});

test('missing, unstartable and failing programs are described', async () => {
  const deadline = deadlineIn(realClock, 2_000);
  const long = ['x'.repeat(300_000)];
  const refused = await runProgram({ program: '/bin/true', args: long, runAs: undefined, deadline });
  expect(programFailure('true', refused)).toContain('true could not be started');
  const absent = await runProgram({ program: '/nowhere/initdb', args: [], runAs: undefined, deadline });
  expect(programFailure('initdb', absent)).toContain('could not be started');
  const args = ['-c', 'read word; echo "got $word" >&2; exit 3'];
  const failed = await runProgram({ program: '/bin/sh', args, runAs: undefined, deadline, input: 'it\n' });
  expect(programFailure('sh', failed)).toBe('sh failed (exit code 3): got it');
});

test.each([
  ['postgres (PostgreSQL) 15.18 (Debian 15.18-0+deb12u1)', 15],
  ['postgres (PostgreSQL) 16beta1', 16],
  ['postgres (PostgreSQL) 9.6.24', 9],
  ['mysql 8', undefined],
])('the major version of %s is %s', (text, version) => expect(majorVersionFromText(text)).toBe(version));

test('the progress of pg_basebackup is parsed', () => {
  expect(percentFromText('  1234/45678 kB (2%), 0/1 tablespace\r 40000/45678 kB (87%), 0/1 tablespace\r')).toBe(87);
  expect(percentFromText('waiting for checkpoint')).toBeUndefined();
});

test('a timestamp is formatted for a file name', () => {
  expect(fileTime('2026-11-24T03:25:23.983Z')).toBe('2026-11-24T032523');
  expect(fileTime('2026-11-24T03:25:23+02:00')).toBe('2026-11-24T032523');
});
