import { expect, test } from 'vitest';
import { z } from 'zod';
import type { CallApi } from '../../../src/api/client.ts';
import { endpointsOf } from '../../../src/client/endpoint.ts';
import { awaitTask, callFeature } from '../../../src/client/feature-client.ts';
import { awaitLeaderTask } from '../../../src/client/leader-task.ts';
import { memberAt } from '../../../src/client/members/find.ts';
import { BACKUP_ERRORS } from '../../../src/errors/features/backup.ts';
import { HOST_ERRORS } from '../../../src/errors/features/host.ts';
import { MockCluster } from '../../support/mock-cluster.ts';

const member = memberAt('pg1', 'http://127.0.0.1:8008/patroni');
const { endpoint, task } = endpointsOf('dump');
const ITEM = z.object({ state: z.enum(['ok', 'damaged']), bytes: z.number().optional() });
const READ = endpoint('GET', '/items/:id', z.object({ item: ITEM.nullable() }));
const invalid = (text: string) => ({
  problem: { code: HOST_ERRORS.invalidResponse.code, message: expect.stringContaining(text) as string },
});

function answering(body: string) {
  const urls: string[] = [];
  const callApi: CallApi = ({ url }) => {
    urls.push(url);
    return Promise.resolve({ kind: 'answered', status: 200, feature: 'dump', body });
  };
  return { callApi, urls };
}

test("a newer member's fields and values are kept", async () => {
  const body = { item: { state: 'archived', tier: 2 }, more: [] };
  expect(await callFeature(answering(JSON.stringify(body)), member, READ)).toEqual(body);
});

test.each([
  ['{"item": {"state": "archived", "bytes": "1"}}', 'item.bytes'],
  ['{"item": {}}', 'item.state'],
  ['{"item"', 'body'],
])('the response %s is refused', async (body, field) => {
  await expect(callFeature(answering(body), member, READ)).rejects.toMatchObject(invalid(field));
});

test('parameters stay text in the path and the query', async () => {
  const client = answering('{"item": null}');
  await callFeature(client, member, { ...READ, params: { id: 'a/b?', name: 'x&y', limit: undefined } });
  expect(client.urls).toEqual(['http://127.0.0.1:8008/kornak/dump/items/a%2Fb%3F?name=x%26y']);
});

test("a task's result is checked", async () => {
  const started = { version: 1, id: '1', kind: 'dump', member: 'pg1', state: 'running', started_at: '' } as const;
  const observer = { progress() {}, sleep: () => Promise.resolve(), now: () => new Date() };
  const follow = (result: unknown) =>
    awaitTask(
      answering(JSON.stringify({ ...started, version: 2, state: 'succeeded', result })),
      { member, endpoint: task('/items', ITEM), started },
      observer,
    );
  expect(await follow({ state: 'ok' })).toEqual({ state: 'ok' });
  await expect(follow({ state: 1 })).rejects.toMatchObject(invalid('state'));
});

test.each([
  ['pg2', BACKUP_ERRORS.leaderChanged.code],
  ['pg1', HOST_ERRORS.taskLost.code],
  [undefined, HOST_ERRORS.taskLost.code],
])("with the leader lock on %s, the wait for a silent primary's task ends with %s", async (leader, code) => {
  const session = Object.assign(new MockCluster(), { leader }).session();
  const started = { version: 1, id: '1', kind: 'backup', member: 'pg1', state: 'running', started_at: '' } as const;
  const wait = awaitLeaderTask('shop', session, { member, endpoint: task('/items', ITEM), started }, session.terminal);
  await expect(wait).rejects.toMatchObject({ problem: { code } });
});
