import { expect, test } from 'vitest';
import type { ApiCall, ApiReply } from '../../../src/api/client.ts';
import type { LeaderAction } from '../../../src/core/operations/leader-change.ts';
import { type ManualFailoverOptions, manualFailover } from '../../../src/ctl/commands/failover/manual-failover.ts';
import { futureTime } from '../../../src/ctl/time-options.ts';
import { CTL_ERRORS } from '../../../src/errors/ctl.ts';
import { failure, aSession, BATMAN, member, STREAMS, type Scenario, ETCD_DOWN } from './a-session.ts';
import { runCtl } from './run-ctl.ts';

const NONE = { cluster: 'batman', force: false };
const FORCED = { ...NONE, force: true };
const DONE: ApiReply = { kind: 'answered', status: 200, body: 'Successfully switched over to "postgresql1"' };
const STAMP = '2026-11-23 06:38:49.68300';

const SWITCHED = { ...BATMAN, leader: 'postgresql1', 'members/postgresql1': member(35431, 'primary') };
const PENDING = { ...BATMAN, failover: '{"leader":"postgresql0"}' };

/** The cluster has the keys of `after` once the request is sent. Only etcd tells the outcome, unless `etcdDownFrom` is set. */
function session({ api = () => DONE, ...scenario }: Scenario = {}, after: Record<string, string> = SWITCHED) {
  const clusters = { batman: BATMAN, ...scenario.clusters };
  const open = aSession({
    ...scenario,
    clusters,
    api(call) {
      clusters.batman = after;
      return api(call);
    },
  });
  const callApi: typeof open.callApi = (call) =>
    call.method === 'GET' && scenario.etcdDownFrom === undefined
      ? Promise.resolve({ kind: 'unreachable', why: 'refused' })
      : open.callApi(call);
  return { ...open, callApi };
}

const { leader: _, ...LEADERLESS } = BATMAN;

test('a switchover prompts in order, sends one request and shows the cluster before and after', async () => {
  const open = session({ answers: ['', 'postgresql1', '', 'y'] });
  expect(await manualFailover('switchover', NONE, open)).toBe(0);
  expect(open.terminal.questions).toEqual([
    'Primary [postgresql0]: ',
    "Candidate ['postgresql1'] []: ",
    'When should the switchover take place (e.g. 2026-11-23T07:38 )  [now]: ',
    'Are you sure you want to perform switchover in cluster batman, demoting current leader postgresql0? [y/N]: ',
  ]);
  expect(open.calls).toMatchObject([
    {
      method: 'POST',
      url: 'http://127.0.0.1:38008/switchover',
      body: { candidate: 'postgresql1', leader: 'postgresql0', scheduled_at: undefined },
    },
  ]);
  expect(open.terminal.outLines).toHaveLength(4);
  expect(open.terminal.outLines[0]).toBe('Current cluster topology');
  expect(open.terminal.outLines[2]).toBe('2026-11-23 06:38:50.68300 Successfully switched over to "postgresql1"');
  expect(open.terminal.outLines[3]).toMatch(/postgresql1 .* Leader/);
  expect(open.written).toEqual([]);
});

test.each([true, false])('another new leader than the candidate is a failure, if strict: %s', async (isStrict) => {
  const clusters = { batman: { ...BATMAN, 'members/postgresql2': BATMAN['members/postgresql1'] ?? '' } };
  const open = session({ clusters, isStrict });
  expect(await manualFailover('switchover', { ...FORCED, candidate: 'postgresql2' }, open)).toBe(Number(isStrict));
  expect(open.terminal.text).toContain('Switched over to "postgresql1" instead of "postgresql2"');
});

test('--force skips all prompts', async () => {
  const open = session();
  expect(await manualFailover('switchover', FORCED, open)).toBe(0);
  expect(open.terminal.questions).toEqual([]);
  expect(open.calls[0]?.body).toEqual({ candidate: null, leader: 'postgresql0', scheduled_at: undefined });
});

test('a failover is sent to the candidate if the cluster has no leader', async () => {
  const open = session({ clusters: { batman: LEADERLESS }, answers: ['y'] });
  expect(await manualFailover('failover', { ...NONE, candidate: 'postgresql1' }, open)).toBe(0);
  expect(open.terminal.questions).toEqual(['Are you sure you want to perform failover in cluster batman? [y/N]: ']);
  expect(open.calls).toMatchObject([{ url: 'http://127.0.0.1:38009/failover', body: { candidate: 'postgresql1' } }]);
});

interface Refused {
  readonly action?: LeaderAction;
  readonly values?: Readonly<Record<string, string>>;
  readonly options: Partial<ManualFailoverOptions>;
  readonly answers?: readonly string[];
  readonly why: string;
}

const SYNC = { ...BATMAN, config: '{"synchronous_mode":true}', sync: '{"leader":"postgresql0","sync_standby":null}' };

test.each<Refused>([
  { values: LEADERLESS, options: {}, why: 'This cluster has no leader' },
  { options: { leader: 'postgresql1' }, why: 'Member postgresql1 is not the leader of cluster batman' },
  {
    values: { ...BATMAN, 'members/postgresql1': member(35431, 'replica', `${STREAMS},"tags":{"nofailover":true}`) },
    options: {},
    why: 'No candidates found to switchover to',
  },
  { options: { candidate: 'x' }, why: 'Member x does not exist in cluster batman or is tagged as nofailover' },
  { options: { candidate: 'postgresql0' }, why: 'Member postgresql0 is already the leader of cluster batman' },
  { action: 'failover', options: {}, why: 'Failover could be performed only to a specific candidate' },
  {
    action: 'failover',
    options: { force: false },
    answers: [''],
    why: 'Failover could be performed only to a specific candidate',
  },
  {
    options: { scheduled: 'soon' },
    why: 'Unable to parse scheduled timestamp (soon). It should be in an unambiguous format (e.g. ISO 8601)',
  },
  {
    values: { ...BATMAN, config: '{"pause":true}' },
    options: { scheduled: '2030-01-01T00:00Z' },
    why: "Can't schedule switchover in the paused state",
  },
  {
    options: { force: false, leader: 'postgresql0', candidate: 'postgresql1', scheduled: 'now' },
    answers: ['n'],
    why: 'Aborting switchover',
  },
  {
    action: 'failover',
    values: SYNC,
    options: { force: false, candidate: 'postgresql1' },
    answers: ['n'],
    why: 'Aborting failover',
  },
])('refused: $why', async ({ action = 'switchover', values = BATMAN, options, answers = [], why }) => {
  const open = session({ clusters: { batman: values }, answers });
  await expect(manualFailover(action, { ...FORCED, ...options }, open)).rejects.toThrow(why);
  expect(open.calls).toEqual([]);
  expect(open.written).toEqual([]);
});

test('an unanswered prompt aborts without sending a request', async () => {
  const open = session({ answers: ['postgresql0'] });
  await expect(manualFailover('switchover', NONE, open)).rejects.toThrow();
  expect(open.calls).toEqual([]);
});

test('a failover to an asynchronous replica needs extra confirmation', async () => {
  const open = session({ clusters: { batman: SYNC }, answers: ['y', 'y'] });
  await manualFailover('failover', { ...NONE, candidate: 'postgresql1' }, open);
  expect(open.terminal.questions[0]).toBe(
    'Are you sure you want to failover to the asynchronous node postgresql1? [y/N]: ',
  );
});

test('a scheduled switchover sends the time with its zone', async () => {
  const open = session({
    answers: ['y'],
    api: () => ({ kind: 'answered', status: 202, body: 'Switchover scheduled' }),
  });
  const options = { ...NONE, leader: 'postgresql0', candidate: 'postgresql1', scheduled: '2030-01-01T00:00:00+00:00' };
  expect(await manualFailover('switchover', options, open)).toBe(0);
  expect(open.terminal.questions).toEqual([
    'Are you sure you want to schedule switchover of cluster batman at 2030-01-01T00:00:00+00:00, demoting current leader postgresql0? [y/N]: ',
  ]);
  expect(open.calls[0]?.body).toMatchObject({ scheduled_at: '2030-01-01T00:00:00+00:00' });
});

test.each<{ readonly reply: ApiReply; readonly line: string }>([
  {
    reply: { kind: 'answered', status: 412, body: 'leader name does not match' },
    line: 'Switchover failed, details: 412, leader name does not match',
  },
  {
    reply: { kind: 'answered', status: 503, body: 'Switchover status unknown after 20 seconds; x' },
    line: 'Switchover result unknown, details: 503, Switchover status unknown after 20 seconds; x',
  },
  {
    reply: { kind: 'late', why: 'no answer within 180 seconds' },
    line: 'Switchover result unknown, details: no answer within 180 seconds',
  },
])('a refusal is printed, and exits with 0 unless --strict-exit is given: $line', async ({ reply, line }) => {
  const open = session({ api: () => reply }, PENDING);
  expect(await manualFailover('switchover', FORCED, open)).toBe(0);
  expect(open.terminal.outLines.at(-1)).toBe(line);
  expect(await manualFailover('switchover', FORCED, session({ api: () => reply, isStrict: true }, PENDING))).toBe(1);
  expect(open.written).toEqual([]);
});

test('a new leader that never accepts writes is an error, and no success is printed', async () => {
  const open = session({}, { ...BATMAN, leader: 'postgresql1' });
  await expect(manualFailover('switchover', FORCED, open)).rejects.toMatchObject(failure(CTL_ERRORS.leaderUnconfirmed));
  expect(open.terminal.text).not.toContain('Success');
});

test("the leader's reason for a refusal is printed", async () => {
  const cause = { code: 'KN7303', message: 'replay is blocked', hint: 'end the query' } as const;
  const open = session({
    api: () => ({ kind: 'answered', status: 503, body: 'Switchover failed', code: 'KN4315', cause }),
  });
  await manualFailover('switchover', FORCED, open);
  expect(open.terminal.outLines.at(-1)).toBe('Switchover failed, details: 503, Switchover failed');
  expect(open.terminal.talkLines.join()).toMatch(/KN7303.*replay is blocked/);
});

test('the request is written to etcd if the REST API is unreachable', async () => {
  const open = session({ api: () => ({ kind: 'unreachable', why: 'refused' }) });
  expect(await manualFailover('switchover', { ...FORCED, candidate: 'postgresql1' }, open)).toBe(0);
  expect(open.terminal.outLines[2]).toBe(`${STAMP} Could not switchover using Patroni api, falling back to DCS`);
  expect(open.written).toEqual([
    { cluster: 'batman', request: { leader: 'postgresql0', candidate: 'postgresql1' }, revision: 0 },
  ]);
});

test('a request in etcd that the cluster drops is not blamed on the REST API alone', async () => {
  const open = session({ api: () => ({ kind: 'unreachable', why: 'refused' }) }, BATMAN);
  await manualFailover('switchover', FORCED, open);
  expect(open.terminal.talkLines.join()).toContain(CTL_ERRORS.leaderUnchanged.code);
});

test('a completed switchover succeeds even if etcd is unreachable afterwards', async () => {
  const open = session({ etcdDownFrom: 2 });
  expect(await manualFailover('switchover', FORCED, open)).toBe(0);
  expect(open.terminal.talkLines).toEqual([expect.stringContaining(ETCD_DOWN.message)]);
});

test('falls back to /failover for a member that does not support /switchover', async () => {
  const api = ({ url }: ApiCall): ApiReply =>
    url.endsWith('/switchover')
      ? { kind: 'answered', status: 501, body: 'x Server does not support this operation x' }
      : DONE;
  const open = session({ api });
  expect(await manualFailover('switchover', FORCED, open)).toBe(0);
  expect(open.calls.map(({ url }) => new URL(url).pathname)).toEqual(['/switchover', '/failover']);
});

test.each([
  { typed: '2030-01-01T00:00:00+00:00', at: '2030-01-01T00:00:00+00:00' },
  { typed: '2030-01-01 01:02', at: /^2030-01-01T01:02:00[+-]\d\d:\d\d$/ },
  { typed: '2030-01-01T01:02Z', at: '2030-01-01T01:02:00+00:00' },
  { typed: '2030-01-01T01:02+0530', at: '2030-01-01T01:02:00+05:30' },
  { typed: '2030-01-01T01:02-03', at: '2030-01-01T01:02:00-03:00' },
  { typed: 'tomorrow', at: undefined },
  { typed: '2030-13-01T00:00', at: undefined },
])('$typed is $at', ({ typed, at }) => {
  if (at instanceof RegExp) expect(futureTime(typed, new Date())).toMatch(at);
  else expect(futureTime(typed, new Date())).toBe(at);
});

test.each([
  { program: 'kornakctl', agent: 'Kornak', isAllowed: true },
  { program: 'patronictl', agent: 'Kornak', isAllowed: false },
  { program: 'kornakctl', agent: 'Patroni', isAllowed: false },
])(
  '$program, with a leader that runs $agent, allows an asynchronous candidate: $isAllowed',
  async ({ program, agent, isAllowed }) => {
    const leader = member(35430, 'primary', agent === 'Kornak' ? ',"kornak":{"protocol":1,"can":[]}' : '');
    const scenario: Scenario = {
      clusters: { batman: { ...SYNC, 'members/postgresql0': leader } },
      api: () => ({ kind: 'answered', status: 412, body: 'refused' }),
    };
    const run = (flag: string) => runCtl(['switchover', '--candidate', 'postgresql1', flag], scenario, program);
    const preview = await run('--dry-run');
    expect([preview.code === 0, preview.session.terminal.talkLines.join().includes('KN4307')]).toEqual([
      isAllowed,
      !isAllowed,
    ]);
    const { calls } = (await run('--force')).session;
    expect(calls.find(({ url }) => url.endsWith('/switchover'))?.body).toMatchObject({
      allow_async: isAllowed || undefined,
    });
  },
);
