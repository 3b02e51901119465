import { expect, test } from 'vitest';
import { etcdDcs } from '../../../src/client/etcd-dcs.ts';
import { exitCodeOf } from '../../../src/cli/run.ts';
import { Aborted } from '../../../src/ctl/terminal/terminal.ts';
import { Refusal } from '../../../src/system/refusal.ts';
import { aSession, failure } from './a-session.ts';
import { runCtl } from './run-ctl.ts';
import { Report } from '../../../src/ctl/output/report.ts';
import { CTL_ERRORS } from '../../../src/errors/ctl.ts';
import { formatProblem } from '../../../src/errors/problem.ts';
import { fakeStoreWith } from '../../support/operations-rig.ts';

const run = (...argv: readonly string[]) => runCtl(argv);

test('global options come before the command', async () => {
  const { code, opened, session } = await run(
    '-c',
    'f',
    '-d',
    'u',
    '-k',
    '--strict-exit',
    'list',
    'batman',
    '-f',
    'tsv',
  );
  expect(code).toBe(0);
  expect(opened).toMatchObject({ configFile: 'f', dcsUrl: 'u', insecure: true, strictExit: true });
  expect(session.terminal.text).toContain('batman\tpostgresql0');
});

test.each([
  { argv: ['list', '-f', 'json'], part: '"Member": "postgresql0"' },
  { argv: ['list', '-e', '-t'], part: 'Scheduled restart' },
  { argv: ['history', 'batman', '-f', 'yaml'], part: '[]' },
  { argv: ['show-config'], part: 'loop_wait: 10' },
  { argv: ['version'], part: 'kornakctl version 1.2.3' },
  { argv: ['explain'], part: 'Cluster batman: postgresql0 is the leader' },
  { argv: ['explain', 'last-failover', 'batman'], part: 'Cluster batman: postgresql0 is the leader' },
  { argv: ['explain', 'last-failover', 'x', '--format', 'json'], part: '"chain": null' },
  { argv: ['explain', 'x', '--json'], part: '"cluster": "x"' },
  { argv: ['switchover', '--force', '--leader', 'postgresql0'], part: 'falling back to DCS' },
  {
    argv: ['switchover', 'batman', '--primary', 'postgresql0', '--candidate', 'postgresql1', '--force'],
    part: 'falling back to DCS',
  },
  {
    argv: ['edit-config', 'batman', '-q', '-s', 'ttl=40', '-p', 'work_mem=8MB', '--force'],
    part: 'Configuration changed',
  },
  { argv: ['failover', '--candidate', 'postgresql1', '--force'], part: 'falling back to DCS' },
])('$argv runs', async ({ argv, part }) => {
  const { code, session } = await run(...argv);
  expect(session.terminal.text).toContain(part);
  expect(code).toBe(0);
});

test.each([
  { argv: ['nope'], code: 2 },
  { argv: ['list', '-x'], code: 2 },
  { argv: ['list', '-f', 'xml'], code: 2 },
  { argv: ['list', '-w', 'often'], code: 2 },
  { argv: ['bootstrap'], code: 2 },
  { argv: ['--help'], code: 0 },
  { argv: ['list', '--help'], code: 0 },
  { argv: ['switchover', '--leader', 'x', '--force'], code: 1 },
  { argv: ['switchover'], code: 1 },
  { argv: ['bootstrap', 'batman', '--member', 'x'], code: 1 },
])('$argv exits with $code', async ({ argv, code }) => {
  const ran = await run(...argv);
  expect(ran.code).toBe(code);
  expect(ran.session.calls).toEqual([]);
  expect(ran.session.written).toEqual([]);
});

test('flush rejects an unknown target', async () => {
  const { code, session } = await run('flush', 'batman', 'postgresql1', 'restrat');
  expect(code).toBe(2);
  expect(session.terminal.talkLines).toEqual([expect.stringMatching(/^error KN2002: .*restart or switchover/)]);
  expect(session.calls).toEqual([]);
});

test('an error is printed once, with its code and hint', () => {
  const { terminal } = aSession({});
  const refusal = CTL_ERRORS.noLeader();
  const noInput = CTL_ERRORS.noInput();
  expect(exitCodeOf(new Refusal(refusal), terminal)).toBe(1);
  expect(exitCodeOf(new Aborted(noInput), terminal)).toBe(1);
  expect(terminal.talkLines).toEqual([formatProblem(refusal), 'Aborted!', formatProblem(noInput)]);
});

test('an unexpected exception is reported as an internal error, followed by its stack trace', () => {
  const { terminal } = aSession({});
  const bug = new TypeError('a bug');
  expect(exitCodeOf(bug, terminal)).toBe(1);
  expect(terminal.talkLines).toEqual([formatProblem(CTL_ERRORS.internal({ detail: 'a bug' })), bug.stack]);
});

test("--json reports the code and hint of an error, or those of a member's refusal", async () => {
  const { terminal } = aSession({});
  terminal.divert = () => undefined;
  const report = new Report(terminal);
  const body = '{"code":"KN4999","hint":"wait"}';
  await report.noting(() => Promise.resolve({ kind: 'answered', status: 503, body }))({
    method: 'POST',
    url: 'x',
    budgetMs: 1,
  });
  const { message, code, hint } = CTL_ERRORS.notPaused();
  report.print(1, CTL_ERRORS.notPaused());
  report.print(1);
  report.print(0);
  expect(terminal.outLines.map((line): unknown => JSON.parse(line))).toMatchObject([
    { ok: false, error: message, code, hint },
    { ok: false, code: 'KN4999', hint: 'wait' },
    { ok: true, error: null, code: null, hint: null },
  ]);
});

test('a cluster is read with one range request, and /failover is written conditionally', async () => {
  const asked: unknown[] = [];
  const dcs = etcdDcs(
    fakeStoreWith({
      range(prefix) {
        asked.push(prefix);
        const keyValue = { key: '/service/batman/leader', value: 'a', createRevision: 1, modRevision: 5, leaseId: '7' };
        return Promise.resolve({ kind: 'ok', revision: 9, keyValues: [keyValue] });
      },
      txn(txn) {
        asked.push(txn);
        return Promise.resolve({ kind: 'done', revision: 10, reads: [], sentAtMs: 0 });
      },
    }),
    'service',
  );
  const { view, config } = await dcs.read('batman');
  expect(view.leader?.name).toBe('a');
  expect(config).toBeUndefined();
  await dcs.writeFailover('batman', { candidate: 'b' }, 3);
  const key = '/service/batman/failover';
  expect(asked).toEqual([
    '/service/batman/',
    { compares: [{ target: 'mod', key, revision: 3 }], success: [{ kind: 'put', key, value: '{"member":"b"}' }] },
  ]);
});

test.each([
  { outcome: { kind: 'refused', revision: 1, reads: [], sentAtMs: 0 } as const, error: CTL_ERRORS.failoverConflict },
  { outcome: { kind: 'notDone', why: 'x' } as const, error: CTL_ERRORS.writeFailed },
  { outcome: { kind: 'unknown', why: 'x' } as const, error: CTL_ERRORS.writeUnknown },
])('a write with the outcome $outcome.kind has its own error code', async ({ outcome, error }) => {
  const silent = {
    range: () => Promise.resolve({ kind: 'unanswered', why: 'refused' } as const),
    txn: () => Promise.resolve(outcome),
  };
  await expect(etcdDcs(fakeStoreWith(silent), 's').writeFailover('c', {}, 1)).rejects.toMatchObject(failure(error));
  await expect(etcdDcs(fakeStoreWith(silent), 's').read('c')).rejects.toMatchObject(
    failure(CTL_ERRORS.etcdUnreachable, 'refused'),
  );
});

test('the configuration is written only if its revision is unchanged', async () => {
  const outcome = { kind: 'refused', revision: 1, reads: [], sentAtMs: 0 } as const;
  const txns: unknown[] = [];
  const store = {
    range: () => Promise.resolve({ kind: 'unanswered', why: 'refused' } as const),
    txn(txn: unknown) {
      txns.push(txn);
      return Promise.resolve(outcome);
    },
  };
  const why = 'Config modification aborted due to concurrent changes';
  await expect(etcdDcs(fakeStoreWith(store), 's').writeConfig('c', { ttl: 40 }, 7)).rejects.toThrow(why);
  const key = '/s/c/config';
  expect(txns).toEqual([
    { compares: [{ target: 'mod', key, revision: 7 }], success: [{ kind: 'put', key, value: '{"ttl":40}' }] },
  ]);
});
