import { expect, test } from 'vitest';
import type { ApiCall, ApiReply } from '../../../src/api/client.ts';
import { DUMP_ERRORS } from '../../../src/errors/features/dump.ts';
import { finishedTask, runCtl } from '../ctl/run-ctl.ts';

const PRIMARY = ':38008/';
const REPLICA = ':38009/';
const AT = '2030-01-01T00:00:00Z';
const SHOP = { name: 'shop', file: 'shop', bytes: 1, owner: 'ann', options: {} };
const DUMP = { id: '20300101T000000Z', member: 'postgresql1', started_at: AT, finished_at: AT, databases: [SHOP] };
const SILENT: ApiReply = { kind: 'late', why: 'no answer' };
const OF_PATRONI: ApiReply = { kind: 'answered', status: 200, body: '{}' };

async function restore(port: string, reply: ApiReply, ...flags: string[]) {
  const api = ({ method, url }: ApiCall): ApiReply => {
    if (url.includes(port)) return reply;
    if (method !== 'GET')
      return finishedTask('dump', { source: DUMP.id, database: 'a', table: null, created_roles: [] });
    return { kind: 'answered', status: 200, feature: 'dump', body: JSON.stringify({ directory: '/', dumps: [DUMP] }) };
  };
  const { code, session } = await runCtl(['dump', 'restore', '--json', ...flags], { api, isStrict: true });
  const isStarted = session.calls.some(({ method }) => method === 'POST');
  return { code, isStarted, printed: JSON.parse(session.terminal.text) as object };
}

test('without the list of the primary, a restore needs the id of the dump', async () => {
  expect(await restore(PRIMARY, SILENT)).toMatchObject({ code: 1, isStarted: false, printed: { code: 'KN0327' } });
  expect(await restore(PRIMARY, SILENT, '--dump', DUMP.id)).toMatchObject({ code: 0, isStarted: true });
  expect(await restore(PRIMARY, OF_PATRONI)).toMatchObject({ code: 0, isStarted: true });
});

test('another silent member does not prevent a restore, but the result names it', async () => {
  const notes = [expect.stringContaining('postgresql1')];
  expect(await restore(REPLICA, SILENT)).toMatchObject({ code: 0, printed: { notes } });
  expect((await restore(REPLICA, SILENT, '--dump', DUMP.id)).printed).not.toHaveProperty('notes');
});

test('a member without a directory for dumps has none, so it casts no doubt on the newest', async () => {
  const reply = { ...OF_PATRONI, status: 409, feature: 'dump', body: JSON.stringify(DUMP_ERRORS.notConfigured()) };
  for (const port of [PRIMARY, REPLICA]) {
    const { code, isStarted, printed } = await restore(port, reply);
    expect({ code, isStarted }).toEqual({ code: 0, isStarted: true });
    expect(printed).not.toHaveProperty('notes');
  }
});
