import { describe, expect, test } from 'vitest';
import type { ApiCall, ApiReply } from '../../../src/api/client.ts';
import { divergence } from '../../../src/ctl/commands/divergence/divergence.ts';
import { reinit } from '../../../src/ctl/commands/reinit/reinit.ts';
import { aSession, BATMAN, type Scenario, failure } from './a-session.ts';
import { CTL_ERRORS } from '../../../src/errors/ctl.ts';

const ok = (body: string): ApiReply => ({ kind: 'answered', status: 200, body });
const refused = (body: string): ApiReply => ({ kind: 'answered', status: 503, body });
const session = (scenario: Scenario = {}) => aSession({ clusters: { batman: BATMAN }, ...scenario });

describe('reinit', () => {
  const NONE = { cluster: 'batman', members: [] };

  test('prompts for the member and for confirmation, then prints the result', async () => {
    const open = session({ answers: ['postgresql1', 'y'], api: () => ok('reinitialize started') });
    expect(await reinit({ ...NONE, fromLeader: true }, open)).toBe(0);
    expect(open.terminal.questions[0]).toBe('Which member do you want to reinitialize [postgresql1]? []: ');
    expect(open.calls).toMatchObject([{ method: 'POST', body: { force: false, from_leader: true } }]);
    expect(open.terminal.text).toContain('Success: reinitialize for member postgresql1');
  });

  test('does nothing with --force and no member names', async () => {
    const open = session();
    expect(await reinit({ ...NONE, force: true }, open)).toBe(0);
    expect(open.calls).toEqual([]);
  });

  test('refuses to reinitialize the leader', async () => {
    const given = { ...NONE, members: ['postgresql0'], force: true };
    await expect(reinit(given, session())).rejects.toThrow('No replica among provided members');
  });

  test('offers to cancel an operation in progress, and retries with force', async () => {
    const replies = [refused('clone already in progress'), ok('reinitialize started')];
    const open = session({ answers: ['y', 'y'], api: () => replies.shift() ?? ok('') });
    expect(await reinit({ ...NONE, members: ['postgresql1'] }, open)).toBe(0);
    expect(open.terminal.questions.at(-1)).toBe('Do you want to cancel it and reinitialize anyway? [y/N]: ');
    expect(open.calls.map(({ body }) => body)).toEqual([
      { force: false, from_leader: false },
      { force: true, from_leader: false },
    ]);
    expect(open.terminal.text).toContain(
      'Failed: reinitialize for member postgresql1, status code=503, (clone already in progress)',
    );
  });

  const WAITS = { ...NONE, members: ['postgresql1'], force: true, wait: true };
  const answering = (status: () => unknown, events: readonly unknown[] = []) =>
    session({
      api: ({ method, url }) =>
        ok(
          method === 'POST' ? 'reinitialize started' : JSON.stringify(url.endsWith('/explain') ? { events } : status()),
        ),
    });
  const copying = (tries: number, why: string) => ({
    state: 'creating replica',
    kornak: { healing: { try: tries, why } },
  });

  test.each([
    {
      name: 'a restarted agent runs on the old data',
      status: { state: 'running' },
      why: 'no record of a completed copy',
    },
    {
      name: 'the copy does not start',
      status: { state: 'start failed' },
      why: 'postgresql1 is in state "start failed"',
    },
    { name: 'the data cannot be moved', status: copying(1, '/data is a mount point'), why: '/data is a mount point' },
  ])('fails instead of waiting or reporting completion if $name', async ({ status, why }) => {
    await expect(
      reinit(
        WAITS,
        answering(() => status),
      ),
    ).rejects.toThrow(why);
  });

  const inProgress = (tries: number) => {
    const { state, kornak } = copying(tries, 'asked for');
    return { state, kornak: { ...kornak, job: { progress: 'copying' } } };
  };

  test('waits for a 30-minute copy, regardless of earlier failures', async () => {
    let left = 900;
    const status = () => ((left -= 1) > 0 ? inProgress(left > 890 ? 1 : 7) : { state: 'running' });
    expect(await reinit(WAITS, answering(status, [{ kind: 'member.cloned' }]))).toBe(0);
  });

  test('stops waiting if the copy fails repeatedly', async () => {
    let tries = 0;
    await expect(
      reinit(
        WAITS,
        answering(() => inProgress((tries += 1))),
      ),
    ).rejects.toMatchObject(failure(CTL_ERRORS.reinitStuck));
    expect(tries).toBe(4);
  });

  test('waits until the member leaves the state "creating replica"', async () => {
    const states = ['creating replica', 'creating replica', 'running'];
    const open = answering(() => ({ state: states.shift() }), [{ kind: 'member.cloned' }]);
    await reinit(WAITS, open);
    expect(open.terminal.outLines.slice(-2)).toEqual([
      'Waiting for reinitialize to complete on: postgresql1',
      'Reinitialize is completed on: postgresql1',
    ]);
    expect(states).toEqual([]);
  });
});

describe('divergence', () => {
  const LINE = {
    id: '20261126T041000',
    member: 'postgresql1',
    cause: 'rewind',
    timeline: 1,
    fork: { timeline: 1, lsn: '0/3000000' },
    end: '0/3000148',
    bytes: 328,
    transactions: { committed: 2, aborted: 0 },
    state: 'recorded',
  };
  const FULL_RECORD = { ...LINE, relations: [{ name: 'postgres: public.t', records: 7 }], notes: [], kept: null };
  const api = ({ url, method }: ApiCall): ApiReply => {
    if (method === 'DELETE') return ok('divergence 20261126T041000 is discarded');
    if (url.endsWith('/kornak/divergence/20261126T041000')) return ok(JSON.stringify(FULL_RECORD));
    return ok(JSON.stringify({ divergences: url.includes(':38009') ? [LINE] : [] }));
  };
  const ALL = { cluster: 'batman', member: undefined, id: undefined };

  test('lists the records of all members', async () => {
    const open = session({ api });
    expect(await divergence('list', ALL, open)).toBe(0);
    expect(open.terminal.text).toMatch(
      /postgresql1 \| 20261126T041000 \| rewind \|\s+1 \| 0\/3000000 \| 0\/3000148 \|\s+328/,
    );
    const json = session({ api });
    await divergence('list', { ...ALL, json: true }, json);
    expect(JSON.parse(json.terminal.text)).toEqual({ divergences: [LINE] });
  });

  test('names a member that does not answer, and exits with 1', async () => {
    const open = session({ api: () => ({ kind: 'unreachable', why: 'no connection' }) });
    await expect(divergence('show', ALL, open)).rejects.toMatchObject(failure(CTL_ERRORS.noDivergence));
    expect(open.terminal.talkLines).toContain('Could not list the divergences of postgresql0: no connection');
    expect(await divergence('list', ALL, open)).toBe(1);
  });

  test('shows the only record without an ID', async () => {
    const open = session({ api });
    expect(await divergence('show', ALL, open)).toBe(0);
    expect(open.terminal.text).toContain('postgres: public.t');
    expect(open.terminal.text).toContain('2 committed, 0 aborted');
  });

  test('requires an ID while a member does not answer', async () => {
    const oneUnreachable = (call: ApiCall): ApiReply =>
      call.url.includes(':38009') ? api(call) : { kind: 'unreachable', why: 'no connection' };
    const open = session({ api: oneUnreachable });
    await expect(divergence('discard', { ...ALL, force: true }, open)).rejects.toMatchObject(
      failure(CTL_ERRORS.ambiguousDivergence),
    );
    expect(open.calls.some(({ method }) => method === 'DELETE')).toBe(false);
  });

  test('notes that commits may have been acknowledged if the failover was forced', async () => {
    const open = session({ api });
    await divergence('show', ALL, open);
    expect(open.terminal.text).toMatch(/May be acknowledged: +only if the failover was forced.*canceled/);
  });

  test('names the data directory in the prompt before discarding it', async () => {
    const moved = (call: ApiCall): ApiReply =>
      call.url.endsWith(LINE.id) ? ok(JSON.stringify({ ...FULL_RECORD, setAside: '/data.diverged-1' })) : api(call);
    const open = session({ api: moved, answers: ['n'] });
    await divergence('discard', ALL, open);
    expect(open.terminal.questions.join()).toContain('the data directory /data.diverged-1');
  });

  test('names the directories that --force deletes', async () => {
    const record = { ...FULL_RECORD, setAside: '/data.diverged-1', kept: { directory: '/data.kornak/diverged/1' } };
    const open = session({
      api: (call) => (call.method === 'GET' && call.url.endsWith(LINE.id) ? ok(JSON.stringify(record)) : api(call)),
    });
    await divergence('discard', { ...ALL, force: true }, open);
    expect(open.terminal.talkLines.join()).toMatch(/\/data\.kornak\/diverged\/1 .* \/data\.diverged-1/);
    expect(open.calls.at(-1)?.method).toBe('DELETE');
  });

  test('a dry run discards nothing, even with --force', async () => {
    const open = session({ api });
    await divergence('discard', { ...ALL, force: true, dryRun: true }, open);
    expect(open.terminal.text).toContain(`would delete divergence ${LINE.id}`);
    expect(open.calls.some(({ method }) => method === 'DELETE')).toBe(false);
  });

  test('discards only after confirmation or with --force', async () => {
    const no = session({ api, answers: ['n'] });
    expect(await divergence('discard', ALL, no)).toBe(0);
    expect(no.calls.some(({ method }) => method === 'DELETE')).toBe(false);
    const yes = session({ api });
    await divergence('discard', { ...ALL, force: true, member: 'postgresql1', id: LINE.id }, yes);
    expect(yes.calls.at(-1)?.method).toBe('DELETE');
    expect(yes.calls.at(-1)?.url).toContain(`/kornak/divergence/${LINE.id}`);
    await expect(divergence('discard', { ...ALL, id: 'none' }, session({ api }))).rejects.toMatchObject(
      failure(CTL_ERRORS.noSuchDivergence),
    );
  });
});
