import { expect, it } from 'vitest';
import { csvText } from '../../../src/ctl/output/csv.ts';
import { shownSessions, statsTable } from '../../../src/features/dashboard/state/stats-tables.ts';
import { blockingTree, chosenSessions, type ServerSession } from '../../../src/features/monitor/sessions/sessions.ts';
import { sessionList, sessionRow as row, STARTED_AT } from '../../support/session-rows.ts';
import { runCtl } from '../ctl/run-ctl.ts';

function shape(...sessions: readonly ServerSession[]): readonly string[] {
  return blockingTree(sessions).map(({ pid, depth, blocking_count: count }) => `${' '.repeat(depth)}${pid}:${count}`);
}

async function ctl(
  line: string,
  more: Partial<ServerSession> = {},
  answers: readonly string[] = [],
  hasStopped = true,
) {
  const bodies = { list: sessionList(row(7, [], more), row(8, [7])), signal: { has_stopped: hasStopped } };
  const { code, session } = await runCtl(line.split(' '), {
    answers,
    api: ({ method }) => ({
      kind: 'answered',
      status: 200,
      feature: 'monitor',
      body: JSON.stringify(method === 'GET' ? bodies.list : bodies.signal),
    }),
  });
  const sent = session.calls.filter(({ method }) => method === 'POST').map(({ body }) => body);
  const urls = session.calls.map(({ url }) => url);
  return { code, sent, urls, out: session.terminal.text, talk: session.terminal.talkLines.join('\n') };
}

it('shows each session once, in a queue, behind two holders and in a deadlock', () => {
  expect(shape(row(9), row(4, [2, 3]), row(3, [2]), row(2, [1]), row(1))).toEqual([
    '1:3',
    ' 2:2',
    '  4:0',
    '  3:0',
    '9:0',
  ]);
  expect(shape(row(1), row(2), row(3, [1, 2]))).toEqual(['1:1', ' 3:0', '2:1']);
  expect(shape(row(1, [2]), row(2, [1]), row(3, [99]), row(4, [4]))).toEqual(['1:1', ' 2:0', '3:0', '4:0']);
});

it('keeps every blocker within the limit, even an idle one', () => {
  const queue = Array.from({ length: 500 }, (_, index) => row(100 + index, [1]));
  const tree = blockingTree([
    row(1),
    ...queue,
    row(2, [], { state: 'idle' }),
    row(3, [2]),
    row(4, [], { state: 'idle' }),
  ]);
  expect(chosenSessions(tree, { limit: 3 })).toMatchObject({
    rows: [{ pid: 1 }, { pid: 100 }, { pid: 2 }],
    omitted_count: 500,
  });
});

it('ends only the session that the operator has confirmed', async () => {
  expect(await ctl('sessions end --pid 7', {}, ['y'])).toMatchObject({
    code: 0,
    sent: [{ started_at: STARTED_AT, allow_unreplicated: false }],
  });
  expect(await ctl('sessions end --pid 7', {}, ['n'])).toMatchObject({ code: 1, sent: [] });
  expect(await ctl('sessions end --pid 7 --force --started 2020-01-01T00:00:00.000000Z')).toMatchObject({
    code: 1,
    sent: [],
  });
  expect(await ctl('sessions end --pid 7 --force', { backend_type: 'walsender' })).toMatchObject({ code: 1, sent: [] });
  expect(await ctl('sessions end --pid 7;1')).toMatchObject({ code: 2, sent: [] });
  expect(await ctl('sessions end --pid 7 --force', {}, [], false)).toMatchObject({ code: 1 });
});

it('binds the end of a session to the transaction that was shown, except with --force', async () => {
  const open = { transaction_started_at: STARTED_AT };
  expect((await ctl('sessions end --pid 7', open, ['y'])).urls.join()).toContain('?transaction=2026');
  expect((await ctl('sessions end --pid 7', { transaction_started_at: null }, ['y'])).urls.join()).toContain(
    '?transaction=none',
  );
  expect((await ctl('sessions end --pid 7 --force', open)).urls.join()).not.toContain('transaction');
});

it('releases a commit that waits for a standby only after a warning or with its own flag', async () => {
  const waits = { waits_for_standby: true };
  const allowed = { code: 0, sent: [{ allow_unreplicated: true }] };
  expect(await ctl('sessions cancel --pid 7 --force', waits)).toMatchObject({ code: 1, sent: [] });
  expect(await ctl('sessions cancel --pid 7 --force --allow-unreplicated', waits)).toMatchObject(allowed);
  const asked = await ctl('sessions end --pid 7', waits, ['y']);
  expect(asked).toMatchObject(allowed);
  expect(asked.talk).toContain('synchronous standby');
});

it.each(['sessions', 'sessions --json', 'sessions -f csv', 'sessions end --pid 7 --force'])(
  '%s prints no control characters',
  async (line) => {
    const text = 'x\u001B[2J\u009B\u202E';
    const { out } = await ctl(line, { query: text, user: text, database: text });
    expect(out).toContain(String.raw`x\u001b[2J`);
    expect(out).not.toMatch(/[^\P{Cc}\n]|\u202E/u);
  },
);

it('keeps formulas as text in CSV, and numbers as numbers', async () => {
  expect(csvText([['=1', '+1', '-1+1', '@a', ' =1', '-- note', '-1.5', 'a,"b"']])).toBe(
    `'=1,'+1,'-1+1,'@a,' =1,'-- note,-1.5,"a,""b"""`,
  );
  expect((await ctl('sessions -f csv', { application: '=A1', query: '@x' })).out.split('\n').slice(0, 2)).toEqual([
    'PID,Blocked by,Blocks,Application,User,Database,State,For (s),Transaction (s),Waits for,Query,Client',
    "7,,1,'=A1,app,shop,active,42,42,,'@x,10.0.0.21",
  ]);
});

it('shows the queries of all sessions to operators only', () => {
  expect(JSON.stringify(shownSessions(sessionList(row(1)), 'operator'))).toContain('ann@example.com');
  expect(JSON.stringify(shownSessions(sessionList(row(1)), 'viewer'))).not.toContain('ann@example.com');
});

it('shows the queries of a lock wait to a viewer without their values', () => {
  const waiter = { ...row(1), mode: 'ShareLock', target: 'transactionid 7' };
  const shown = (role: 'viewer' | 'operator', parsed: 'first' | 'none') =>
    statsTable('locks', { waiting_count: 1, rows: [{ ...waiter, parsed }] }, role).rows[0];
  expect(shown('operator', 'none')).toContain(waiter.query);
  expect(shown('viewer', 'first')).toContain('select * from orders where email = ?');
  expect(shown('viewer', 'none')).toContain('SELECT');
});

it.each(['end', 'cancel', 'end --force'])('"%s --dry-run" sends no signal', async (action) => {
  expect(await ctl(`sessions ${action} --pid 7 --dry-run`)).toMatchObject({
    code: 0,
    sent: [],
    out: expect.stringContaining('Dry run: would'),
  });
});
