import { describe, expect, test } from 'vitest';
import type { ApiReply } from '../../../src/api/client.ts';
import { flushRestart } from '../../../src/ctl/commands/flush/flush-restart.ts';
import { reload } from '../../../src/ctl/commands/reload/reload.ts';
import { restart } from '../../../src/ctl/commands/restart/restart.ts';
import { aSession, BATMAN, type FakeSession, member, STREAMS, type Scenario } from './a-session.ts';
import type { RestartOptions } from '../../../src/ctl/commands/restart/command.ts';

const NONE: RestartOptions = {
  cluster: 'batman',
  members: [],
  role: 'any',
  prepare: false,
};
const FORCED = { ...NONE, force: true };
const DONE: ApiReply = { kind: 'answered', status: 200, body: 'restarted successfully' };
const answered = (status: number, body: string): ApiReply => ({ kind: 'answered', status, body });
const session = (scenario: Scenario = {}): FakeSession =>
  aSession({ clusters: { batman: BATMAN }, api: () => DONE, ...scenario });
const said = (open: FakeSession): readonly string[] => open.terminal.outLines.slice(1);
const PLANNED = {
  ...BATMAN,
  'members/postgresql1': member(
    35431,
    'replica',
    `${STREAMS},"scheduled_restart":{"schedule":"2030-01-01T00:00:00+00:00"},"pending_restart":true`,
  ),
};

test('restart shows the cluster, prompts in order and sends a request to each member', async () => {
  const open = session({ answers: ['', 'y', ''] });
  expect(await restart(NONE, open)).toBe(0);
  expect(open.terminal.questions).toEqual([
    'When should the restart take place (e.g. 2026-11-23T07:38)  [now]: ',
    'Are you sure you want to restart members postgresql0, postgresql1? [y/N]: ',
    'Restart if the PostgreSQL version is less than provided (e.g. 9.5.2)  []: ',
  ]);
  expect(open.calls.map(({ method, url, body }) => [method, url, body])).toEqual([
    ['POST', 'http://127.0.0.1:38008/restart', {}],
    ['POST', 'http://127.0.0.1:38009/restart', {}],
  ]);
  expect(said(open)).toEqual(['Success: restart on member postgresql0', 'Success: restart on member postgresql1']);
});

test('the leader key determines the roles', async () => {
  const open = session();
  await restart({ ...FORCED, role: 'replica', timeout: '10' }, open);
  expect(open.calls).toMatchObject([{ url: 'http://127.0.0.1:38009/restart', body: { timeout: '10' } }]);
  await expect(restart({ ...FORCED, role: 'replica', members: ['postgresql0'] }, open)).rejects.toThrow(
    'No replica among provided members',
  );
});

test('--pending selects only members with a pending restart', async () => {
  const open = session({ clusters: { batman: PLANNED } });
  await restart({ ...FORCED, pending: true }, open);
  expect(open.calls).toMatchObject([{ url: 'http://127.0.0.1:38009/restart', body: { restart_pending: true } }]);
});

describe('--pending right after a change', () => {
  const PENDING = { ...FORCED, pending: true };
  const OLD = 1;
  const NEW = 1_000;
  const own = (revision: number) => `,"kornak":{"protocol":1,"can":[],"settings":{"revision":${revision}}}`;
  const clusterWith = (leader: string) => ({
    ...BATMAN,
    'members/postgresql0': member(35430, 'primary', leader),
    'members/postgresql1': member(35431, 'replica', `${STREAMS},"pending_restart":true${own(NEW)}`),
  });
  /** `leaderAt` gives the end of the leader's key, and its status document, by the seconds since the start. */
  function changing(leaderAt: (seconds: number) => { key: string; status?: object }): FakeSession {
    const now = () => leaderAt((open.terminal.nowMs - startMs) / 1_000);
    const open = session({
      isStrict: true,
      clusters: {
        get batman() {
          return clusterWith(now().key);
        },
      },
      api: ({ method, url }) =>
        method === 'GET'
          ? answered(200, JSON.stringify({ state: 'running', ...(url.includes(':38008') && now().status) }))
          : DONE,
    });
    const startMs = open.terminal.nowMs;
    return open;
  }
  const BOTH = ['Success: restart on member postgresql0', 'Success: restart on member postgresql1'];

  test('waits for a member that tests /config, and whose restart shows a moment later', async () => {
    const open = changing((s) => ({
      key: own(s < 20 ? OLD : NEW) + (s < 21 ? '' : ',"pending_restart":true'),
      status: { kornak: { testing_settings: s >= 20 && s < 21 } },
    }));
    expect(await restart(PENDING, open)).toBe(0);
    expect(said(open)).toEqual(BOTH);
  });

  test('waits for a member that tests its own file', async () => {
    const open = changing((s) => ({
      key: own(NEW),
      status: s < 5 ? { kornak: { testing_settings: true } } : { pending_restart: true },
    }));
    expect(await restart(PENDING, open)).toBe(0);
    expect(said(open)).toEqual(BOTH);
  });

  test('leaves a member alone whose test shows that it needs no restart', async () => {
    const open = changing((s) => ({ key: own(s < 5 ? OLD : NEW) }));
    expect(await restart(PENDING, open)).toBe(0);
    expect(said(open)).toEqual(BOTH.slice(1));
  });

  test('reports a member whose test does not end, and restarts the others', async () => {
    const open = changing(() => ({ key: own(OLD) }));
    expect(await restart(PENDING, open)).toBe(1);
    expect(said(open)).toEqual([expect.stringMatching(/^Failed: restart for member postgresql0, /), BOTH[1]]);
    expect(open.terminal.talkLines.join()).toContain('KN2293');
  });

  test.each<[string, Partial<RestartOptions>, number]>([
    ['if no member is testing', {}, NEW],
    ['for a member that was not chosen', { role: 'replica' }, OLD],
    ['with a schedule', { scheduled: '2030-02-01T00:00+00:00' }, OLD],
  ])('does not wait %s', async (_, options, revision) => {
    const open = changing(() => ({ key: own(revision) }));
    const before = open.terminal.nowMs;
    expect(await restart({ ...PENDING, ...options }, open)).toBe(0);
    expect(open.terminal.nowMs).toBe(before);
  });
});

test('--any restarts one member', async () => {
  const open = session();
  await restart({ ...FORCED, any: true }, open);
  expect(open.calls).toHaveLength(1);
});

test('--scheduled with --force cancels the existing schedule first', async () => {
  const open = session({
    clusters: { batman: PLANNED },
    api: ({ method }) => answered(method === 'POST' ? 202 : 200, ''),
  });
  await restart({ ...FORCED, members: ['postgresql1'], scheduled: '2030-02-01T00:00+00:00' }, open);
  expect(open.calls.map(({ method }) => method)).toEqual(['DELETE', 'POST']);
  expect(open.calls[1]?.body).toEqual({ schedule: '2030-02-01T00:00:00+00:00' });
  expect(said(open)).toEqual(['Success: restart scheduled on member postgresql1']);
});

test.each<[ApiReply, string]>([
  [answered(409, 'x'), 'Failed: another restart is already scheduled on member postgresql1'],
  [answered(503, 'restart failed'), 'Failed: restart for member postgresql1, status code=503, (restart failed)'],
  [{ kind: 'unreachable', why: 'refused', isUnsent: true }, 'Failed: restart for member postgresql1, refused'],
  [
    { kind: 'unreachable', why: 'socket hang up' },
    'Failed: restart for member postgresql1, socket hang up; the result is unknown',
  ],
  [
    { kind: 'late', why: 'no answer within 600 seconds' },
    'Failed: restart for member postgresql1, no answer within 600 seconds; the result is unknown',
  ],
])('%j', async (reply, line) => {
  const open = session({ api: () => reply, isStrict: true });
  expect(await restart({ ...FORCED, members: ['postgresql1'] }, open)).toBe(1);
  expect(said(open)).toEqual([line]);
});

test('a restart fails if it is scheduled while paused, or is declined', async () => {
  const paused = session({ clusters: { batman: { ...BATMAN, config: '{"pause":true}' } } });
  await expect(restart({ ...FORCED, scheduled: '2030-01-01T00:00Z' }, paused)).rejects.toThrow(
    "Can't schedule restart in the paused state",
  );
  await expect(restart({ ...NONE, scheduled: 'now' }, session({ answers: ['n'] }))).rejects.toThrow('Aborted restart');
});

test('reload sends a request to each member and shows when it will be processed', async () => {
  const open = session({ answers: ['y'], api: () => answered(202, 'reload scheduled') });
  expect(await reload({ cluster: 'batman', members: [], role: 'leader', force: false }, open)).toBe(0);
  expect(open.calls).toMatchObject([{ method: 'POST', url: 'http://127.0.0.1:38008/reload' }]);
  expect(said(open)).toEqual([
    'Reload request received for member postgresql0 and will be processed within 10 seconds',
  ]);
});

test('flush cancels scheduled restarts and names the members that have none', async () => {
  const open = session({ clusters: { batman: PLANNED } });
  expect(await flushRestart({ cluster: 'batman', members: [], role: 'any', force: true }, open)).toBe(0);
  expect(open.calls.map(({ method, url }) => [method, url])).toEqual([['DELETE', 'http://127.0.0.1:38009/restart']]);
  expect(said(open)).toEqual([
    'No scheduled restart for member postgresql0',
    'Success: flush scheduled restart for member postgresql1',
  ]);
});

test('restart leaves out a standby whose spare stays behind, and restarts the others', async () => {
  const replication = [1, 2].map((index) => ({ application_name: `postgresql${index}`, state: 'streaming' }));
  const statuses: Record<string, object> = {
    38008: { role: 'primary', xlog: { location: 1e9 }, replication },
    38009: { role: 'replica', xlog: { received_location: 1e9 } },
    38010: { role: 'replica', xlog: { received_location: 1e8 } },
  };
  const batman = {
    ...BATMAN,
    config: '{"synchronous_mode":true}',
    'members/postgresql2': member(35432, 'replica', STREAMS),
  };
  const open = session({
    clusters: { batman },
    isStrict: true,
    api: ({ method, url }) =>
      method === 'GET' ? answered(200, JSON.stringify({ state: 'running', ...statuses[new URL(url).port] })) : DONE,
  });
  expect(await restart({ ...FORCED, role: 'replica' }, open)).toBe(1);
  expect(open.calls.filter(({ method }) => method === 'POST')).toMatchObject([
    { url: 'http://127.0.0.1:38010/restart' },
  ]);
  expect(open.terminal.talkLines.join()).toContain('KN2291');
});

describe('a restart of three members, of which the first fails', () => {
  const THREE = { ...BATMAN, 'members/postgresql2': member(35432, 'replica', STREAMS) };
  const HUNG_UP: ApiReply = { kind: 'unreachable', why: 'socket hang up' };
  const FAILED = answered(503, 'restart failed');
  const status = (state: string): ApiReply => answered(200, JSON.stringify({ state, role: 'primary' }));
  const failing = (reply: ApiReply, after: ApiReply, more: Scenario = {}): FakeSession =>
    session({
      clusters: { batman: THREE },
      api: ({ method, url }) => (url.includes(':38008/') ? (method === 'GET' ? after : reply) : DONE),
      ...more,
    });
  const requests = ({ calls }: FakeSession): number => calls.filter(({ method }) => method === 'POST').length;

  test.each([true, false])('stops there, and names the others; strict: %s', async (isStrict) => {
    const open = failing(FAILED, HUNG_UP, { isStrict });
    expect(await restart(FORCED, open)).toBe(isStrict ? 1 : 0);
    expect(said(open)).toEqual(['Failed: restart for member postgresql0, status code=503, (restart failed)']);
    expect(open.terminal.talkLines.join('\n')).toMatch(/KN2292[^]*restart batman postgresql1 postgresql2/);
  });

  test.each<[string, ApiReply, ApiReply, number]>([
    ['it is still starting', answered(503, 'postgres is still starting'), status('starting'), 1],
    ['its agent has vanished', HUNG_UP, HUNG_UP, 1],
    ['it is still restarting when the request times out', { kind: 'late', why: 'late' }, status('restarting'), 1],
    ['the answer was lost, but it runs', HUNG_UP, status('running'), 3],
    ['it never got the request', { kind: 'unreachable', why: 'refused', isUnsent: true }, HUNG_UP, 3],
    ['it has refused', answered(503, 'restart conditions are not satisfied'), HUNG_UP, 3],
  ])('%s', async (_, reply, after, count) => {
    const open = failing(reply, after);
    await restart(FORCED, open);
    expect(requests(open)).toBe(count);
  });

  test.each([
    ['start failed', FAILED, 3],
    ['starting', answered(503, 'postgres is still starting'), 3],
    ['starting', FAILED, 1],
  ])('its state was "%s" before, and it answers %j', async (state, reply, count) => {
    const first = JSON.stringify({ ...JSON.parse(THREE['members/postgresql0'] ?? ''), state });
    const open = failing(reply, HUNG_UP, { clusters: { batman: { ...THREE, 'members/postgresql0': first } } });
    await restart(FORCED, open);
    expect(requests(open)).toBe(count);
  });

  test('a request to schedule a restart stops no server, so the others get theirs', async () => {
    const open = failing(HUNG_UP, HUNG_UP);
    await restart({ ...FORCED, scheduled: '2030-02-01T00:00+00:00' }, open);
    expect(requests(open)).toBe(3);
  });

  test('nothing is reported as skipped after the last member', async () => {
    const open = failing(FAILED, HUNG_UP);
    await restart({ ...FORCED, members: ['postgresql0'] }, open);
    expect(open.terminal.talkLines.join()).not.toContain('KN2292');
  });
});
