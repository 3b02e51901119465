import { describe, expect, test } from 'vitest';
import type { ApiCall, ApiReply } from '../../../src/api/client.ts';
import { divergence } from '../../../src/ctl/commands/divergence/divergence.ts';
import { reinit } from '../../../src/ctl/commands/reinit/reinit.ts';
import { aSession, BATMAN, type Told } from './a-session.ts';

const ok = (body: string): ApiReply => ({ kind: 'answered', status: 200, body });
const refused = (body: string): ApiReply => ({ kind: 'answered', status: 503, body });
const session = (told: Told = {}) => aSession({ clusters: { batman: BATMAN }, ...told });

describe('reinit', () => {
  const NONE = { cluster: 'batman', members: [], isForced: false, fromLeader: false, waits: false };

  test('asks which member, then whether, and tells what came of it', async () => {
    const open = session({ answers: ['postgresql1', 'y'], api: () => ok('reinitialize started') });
    expect(await reinit({ ...NONE, fromLeader: true }, open)).toBe(0);
    expect(open.terminal.questions[0]).toBe('Which member do you want to reinitialize [postgresql1]? []: ');
    expect(open.calls).toMatchObject([{ method: 'POST', body: { force: false, from_leader: true } }]);
    expect(open.terminal.text).toContain('Success: reinitialize for member postgresql1');
  });

  test('forced without members it does nothing', async () => {
    const open = session();
    expect(await reinit({ ...NONE, isForced: true }, open)).toBe(0);
    expect(open.calls).toEqual([]);
  });

  test('the leader is no replica', async () => {
    const given = { ...NONE, members: ['postgresql0'], isForced: true };
    await expect(reinit(given, session())).rejects.toThrow('No replica among provided members');
  });

  test('offers to cancel what is under way, and repeats with force', async () => {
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

  const WAITS = { ...NONE, members: ['postgresql1'], isForced: true, waits: true };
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
    { name: 'an agent that was restarted runs on the old data', status: { state: 'running' }, why: 'knows of no copy' },
    { name: 'the copy does not start', status: { state: 'start failed' }, why: 'postgresql1: start failed' },
    { name: 'the data cannot be moved', status: copying(1, '/data is a mount point'), why: '/data is a mount point' },
  ])('does not call it completed, nor wait for ever, where $name', async ({ status, why }) => {
    await expect(
      reinit(
        WAITS,
        answering(() => status),
      ),
    ).rejects.toThrow(why);
  });

  const atWork = (tries: number) => {
    const { state, kornak } = copying(tries, 'asked for');
    return { state, kornak: { ...kornak, job: { progress: 'copying' } } };
  };

  test('waits for a copy that takes half an hour, however many have failed before', async () => {
    let left = 900;
    const status = () => ((left -= 1) > 0 ? atWork(left > 890 ? 1 : 7) : { state: 'running' });
    expect(await reinit(WAITS, answering(status, [{ kind: 'member.cloned' }]))).toBe(0);
  });

  test('but not while copy after copy fails', async () => {
    let tries = 0;
    await expect(
      reinit(
        WAITS,
        answering(() => atWork((tries += 1))),
      ),
    ).rejects.toThrow('does not come to a copy');
    expect(tries).toBe(4);
  });

  test('waits until the member is no copy in the making any more', async () => {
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
  const WHOLE = { ...LINE, relations: [{ name: 'postgres: public.t', records: 7 }], notes: [], kept: null };
  const api = ({ url, method }: ApiCall): ApiReply => {
    if (method === 'DELETE') return ok('divergence 20261126T041000 is discarded');
    if (url.endsWith('/kornak/divergence/20261126T041000')) return ok(JSON.stringify(WHOLE));
    return ok(JSON.stringify({ divergences: url.includes(':38009') ? [LINE] : [] }));
  };
  const ALL = { cluster: 'batman', member: undefined, id: undefined, isJson: false, isForced: false };

  test('lists what every member has given up', async () => {
    const open = session({ api });
    expect(await divergence('list', ALL, open)).toBe(0);
    expect(open.terminal.text).toMatch(
      /postgresql1 \| 20261126T041000 \| rewind \|\s+1 \| 0\/3000000 \| 0\/3000148 \|\s+328/,
    );
    const json = session({ api });
    await divergence('list', { ...ALL, isJson: true }, json);
    expect(JSON.parse(json.terminal.text)).toEqual({ divergences: [LINE] });
  });

  test('says that a member does not tell, and ends with 1', async () => {
    const open = session({ api: () => ({ kind: 'unreachable', why: 'no connection' }) });
    await expect(divergence('show', ALL, open)).rejects.toThrow('nothing is recorded');
    expect(open.terminal.talkLines).toContain('postgresql0 does not tell: no connection');
    expect(await divergence('list', ALL, open)).toBe(1);
  });

  test('shows the only one without its being named', async () => {
    const open = session({ api });
    expect(await divergence('show', ALL, open)).toBe(0);
    expect(open.terminal.text).toContain('postgres: public.t');
    expect(open.terminal.text).toContain('2 committed, 0 aborted');
  });

  test('takes none for the only one while a member does not tell', async () => {
    const halfDeaf = (call: ApiCall): ApiReply =>
      call.url.includes(':38009') ? api(call) : { kind: 'unreachable', why: 'no connection' };
    const open = session({ api: halfDeaf });
    await expect(divergence('discard', { ...ALL, isForced: true }, open)).rejects.toThrow('say which one');
    expect(open.calls.some(({ method }) => method === 'DELETE')).toBe(false);
  });

  test('does not vouch that nothing of what parted was acknowledged: a failover may have been forced', async () => {
    const open = session({ api });
    await divergence('show', ALL, open);
    expect(open.terminal.text).toMatch(/May be acknowledged: +only if a failover was forced/);
  });

  test('names the data directory that goes with a record before it is discarded', async () => {
    const moved = (call: ApiCall): ApiReply =>
      call.url.endsWith(LINE.id) ? ok(JSON.stringify({ ...WHOLE, setAside: '/data.diverged-1' })) : api(call);
    const open = session({ api: moved, answers: ['n'] });
    await divergence('discard', ALL, open);
    expect(open.terminal.questions.join()).toContain('the data directory /data.diverged-1');
  });

  test('names the directories that --force deletes', async () => {
    const record = { ...WHOLE, setAside: '/data.diverged-1', kept: { directory: '/data.kornak/diverged/1' } };
    const open = session({
      api: (call) => (call.method === 'GET' && call.url.endsWith(LINE.id) ? ok(JSON.stringify(record)) : api(call)),
    });
    await divergence('discard', { ...ALL, isForced: true }, open);
    expect(open.terminal.talkLines.join()).toMatch(/\/data\.kornak\/diverged\/1 .* \/data\.diverged-1/);
    expect(open.calls.at(-1)?.method).toBe('DELETE');
  });

  test('discards only when told so', async () => {
    const no = session({ api, answers: ['n'] });
    expect(await divergence('discard', ALL, no)).toBe(0);
    expect(no.calls.some(({ method }) => method === 'DELETE')).toBe(false);
    const yes = session({ api });
    await divergence('discard', { ...ALL, isForced: true, member: 'postgresql1', id: LINE.id }, yes);
    expect(yes.calls.at(-1)?.method).toBe('DELETE');
    expect(yes.calls.at(-1)?.url).toContain(`/kornak/divergence/${LINE.id}`);
    await expect(divergence('discard', { ...ALL, id: 'none' }, session({ api }))).rejects.toThrow('no member has');
  });
});
