import { expect, onTestFinished, test, vi } from 'vitest';
import type { ApiCall, ApiReply } from '../../../src/api/client.ts';
import { STEP_MS, UNPREPARED } from '../../../src/client/operations/preparation-api.ts';
import { prepareStop } from '../../../src/client/operations/preparation.ts';
import { CACHE_ERRORS } from '../../../src/errors/features/cache.ts';
import { aSession, BATMAN, failure, member, readingOf, STREAMS } from './a-session.ts';
import { runCtl } from './run-ctl.ts';

const KORNAK = ',"kornak":{"protocol":1,"can":[]}';
const DAMAGE = ',"concerns":[{"kind":"damage","detail":"a page"}]}';
const KEYS = {
  ...BATMAN,
  'members/postgresql0': member(35430, 'primary', KORNAK),
  'members/postgresql1': member(35431, 'replica', STREAMS + KORNAK),
};
const SWITCHED = { ...KEYS, leader: 'postgresql1', 'members/postgresql1': member(35431, 'primary', KORNAK) };
const answer = (body: object): ApiReply => ({
  kind: 'answered',
  status: 200,
  feature: 'cache',
  body: JSON.stringify(body),
});

/** `posts` has the last digit of each member's port, and the last word of the path. */
async function run(
  command: string,
  { keys = KEYS, step = (_clusters: { batman: object }) => answer({ state: 'done' }) } = {},
) {
  const [name, ...args] = command.split(' ');
  const clusters = { batman: keys };
  const api = ({ url }: ApiCall): ApiReply => {
    if (url.includes('/preparation/')) return step(clusters);
    if (/(switch|fail)over$/.test(url)) clusters.batman = SWITCHED;
    return { kind: 'answered', status: command.includes('--scheduled') ? 202 : 200, body: '{}' };
  };
  const { code, session } = await runCtl([...args, '--force'], { clusters, api }, name);
  const posts = session.calls
    .filter(({ method }) => method === 'POST')
    .map(({ url }) => url.replace(/.*:3800(\d).*\//, '$1 '));
  const { talkLines } = session.terminal;
  return { code, posts, talkLines, warnings: talkLines.filter((line) => line.includes(UNPREPARED)) };
}

test.each([
  ['kornakctl switchover', ['9 warming', '8 checkpoints', '8 switchover']],
  ['kornakctl switchover --no-prepare', ['8 switchover']],
  ['kornakctl switchover --scheduled 2030-01-01T00:00', ['8 switchover']],
  ['kornakctl switchover --dry-run', []],
  ['kornakctl failover --candidate postgresql1', ['8 failover']],
  ['kornakctl restart batman postgresql0', ['8 checkpoints', '8 restart']],
  ['kornakctl restart batman postgresql0 --no-prepare', ['8 restart']],
  ['kornakctl restart batman postgresql1', ['9 restart']],
  ['patronictl switchover', ['8 switchover']],
  ['patronictl restart batman postgresql0', ['8 restart']],
])('%s sends %j', async (command, posts) => {
  expect(await run(command)).toMatchObject({ code: 0, posts, warnings: [] });
});

test('the environment can turn the preparation off', async () => {
  vi.stubEnv('KORNAK_NO_PREPARE', '1');
  onTestFinished(() => void vi.unstubAllEnvs());
  expect((await run('kornakctl switchover')).posts).toEqual(['8 switchover']);
});

test.each([
  ['a Patroni leader', { 'members/postgresql0': member(35430, 'primary') }],
  [
    'an unfit leader',
    {
      'members/postgresql0': member(35430, 'primary', KORNAK.replace('}', ',"unfit":"stalled"}')),
    },
  ],
  ['a candidate that does not stream', { 'members/postgresql1': member(35431, 'replica', KORNAK) }],
])('nothing waits with %s', async (_, change) => {
  expect((await run('kornakctl switchover', { keys: { ...KEYS, ...change } })).posts).toEqual(['8 switchover']);
});

test.each([
  answer({ state: 'done', shortfall: 'too slow' }),
  answer({ state: 'stopped' }),
  { kind: 'late', why: 'no answer' } as const,
])('the switchover warns and continues after %j', async (reply) => {
  const { code, posts, warnings } = await run('kornakctl switchover', { step: () => reply });
  expect([code, posts.at(-1), warnings.length]).toEqual([0, '8 switchover', 2]);
});

test.each([
  ['a failover', SWITCHED],
  ['maintenance mode', { ...KEYS, config: '{"pause":true}' }],
  [
    'damage on the successor',
    { ...KEYS, 'members/postgresql1': member(35431, 'replica', STREAMS + KORNAK.replace('}', DAMAGE)) },
  ],
  ['a lost replica', { ...KEYS, 'members/postgresql1': member(35431, 'replica', KORNAK) }],
])('%s during the preparation ends the command without a request', async (_, keys) => {
  const step = (clusters: { batman: object }) => {
    clusters.batman = keys;
    return answer({ state: 'running' });
  };
  const { code, posts, talkLines } = await run('kornakctl switchover', { step });
  expect([code, posts]).toEqual([1, ['9 warming']]);
  expect(talkLines.join()).toContain(CACHE_ERRORS.overtaken.code);
});

const NOFAILOVER = ',"tags":{"nofailover":true}';

test.each([
  ['a reporting replica reconnects', { 'members/postgresql2': member(35432, 'replica', NOFAILOVER) }],
  [
    'the leader becomes unfit, and loses a replica',
    {
      'members/postgresql0': member(35430, 'primary', KORNAK.replace('}', ',"unfit":"stalled"}')),
      'members/postgresql1': member(35431, 'replica', KORNAK),
    },
  ],
])('the switchover is still requested if %s', async (_, change) => {
  const keys = { ...KEYS, 'members/postgresql2': member(35432, 'replica', STREAMS + NOFAILOVER) };
  const states = ['running'];
  const step = (clusters: { batman: object }) => {
    clusters.batman = { ...keys, ...change };
    return answer({ state: states.pop() ?? 'done' });
  };
  const { posts } = await run('kornakctl switchover --candidate postgresql1', { keys, step });
  expect(posts.at(-1)).toBe('8 switchover');
});

test.each([{ state: 'interrupted' }, { state: 'running', cancelled_by: 'root' }])(
  'a preparation ends with the setup command that runs it: %j',
  async (record) => {
    vi.stubEnv('KORNAK_PARENT_OPERATION', 'parent');
    onTestFinished(() => void vi.unstubAllEnvs());
    const session = aSession({ api: () => answer({ state: 'running' }) });
    const reading = { ...readingOf(KEYS), operations: () => [{ id: 'parent', kind: 'setup', ...record }] as never };
    const client = { ...session, dcs: { ...session.dcs, read: () => Promise.resolve(reading) } };
    await expect(
      prepareStop({ cluster: 'batman', view: reading.view }, client, { observer: session.terminal }),
    ).rejects.toMatchObject(failure(CACHE_ERRORS.overtaken));
  },
);

test('a step shows its progress, and ends at its limit', async () => {
  const api = () => {
    session.terminal.nowMs += STEP_MS / 4;
    return answer({ state: 'running', progress: 'checkpoint 2', fraction: 0.5 });
  };
  const session = aSession({ clusters: { batman: KEYS }, api });
  const onWarning = vi.fn<() => void>();
  await prepareStop({ cluster: 'batman', view: readingOf(KEYS).view }, session, {
    observer: session.terminal,
    onWarning,
  });
  expect([session.calls.length, onWarning.mock.calls.length]).toEqual([4, 1]);
  expect(session.terminal.progressed).toContainEqual([expect.stringContaining('checkpoint 2'), 0.5]);
});
