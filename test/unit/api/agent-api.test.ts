import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import type { z } from 'zod';
import { AGENT_API, type AgentRoute } from '../../../src/api/agent-api.ts';
import type { ApiCall, ApiReply } from '../../../src/api/client.ts';
import { callAgent, decodeResponse } from '../../../src/client/call-agent.ts';
import { PREVIOUS_RELEASE } from '../compat/released.ts';
import { DIVERGENCE, SCENARIOS, withApi } from './scenarios.ts';

const RECORDING = new URL(`../../fixtures/release-${PREVIOUS_RELEASE}/agent-responses.jsonl`, import.meta.url);
const RECORDED = readFileSync(RECORDING, 'utf8')
  .trim()
  .split('\n')
  .map((line) => JSON.parse(line) as [route: AgentRoute, body: unknown]);

const schemaOf = (route: AgentRoute) => (AGENT_API[route].answers as Record<number, unknown>)[200] as z.ZodType;

/** The body once for each of its fields, at any depth, with that field replaced. */
function variantsOf(body: unknown, replacement: unknown): unknown[] {
  if (typeof body !== 'object' || body === null) return [];
  return Object.entries(body).flatMap(([key, inner]) =>
    [...(Array.isArray(body) ? [] : [replacement]), ...variantsOf(inner, replacement)].map((value) =>
      Array.isArray(body) ? body.with(Number(key), value) : { ...body, [key]: value },
    ),
  );
}

test('the responses of the previous release match the schemas, and decode without a change', () => {
  expect(RECORDED.map(([route]) => route)).toContain('GET /kornak/explain');
  for (const [route, body] of RECORDED) {
    expect(schemaOf(route).parse(body), route).toEqual(body);
    expect(decodeResponse(route, body), route).toEqual(body);
  }
});

test('a response without any one of its fields keeps all the others', () => {
  for (const [route, body] of RECORDED)
    for (const variant of variantsOf(body, undefined))
      expect(JSON.stringify(decodeResponse(route, JSON.parse(JSON.stringify(variant))))).toBe(JSON.stringify(variant));
});

test('keeps the fields and enumeration values of a newer agent', () => {
  const servers = [{ host: 'db1', port: 5432, state: 'resting', zone: 'a' }];
  expect(decodeResponse('GET /kornak/source', servers)).toEqual(servers);
  const explanation = { why: 'leading', timers: { new_ms: 1 }, events: [{ kind: 'new.kind' }], added: [1] };
  expect(decodeResponse('GET /kornak/explain', explanation)).toEqual(explanation);
});

test('leaves out only the values of the wrong type', () => {
  const explanation = {
    why: 'leading',
    rule: 7,
    job: { kind: 'clone', percent: 'half' },
    healing: null,
    events: [null, { kind: 'member.cloned', text: {} }, 'text'],
  };
  expect(decodeResponse('GET /kornak/explain', explanation)).toEqual({
    why: 'leading',
    job: { kind: 'clone' },
    events: [{ kind: 'member.cloned' }],
  });
});

test.each([-1, 1.5, 2 ** 60, '0/4000060'])('leaves out the WAL position %j, which it cannot compare exactly', (lsn) => {
  expect(decodeResponse('GET /kornak/recovery', { member: 'pg1', lsn })).toEqual({ member: 'pg1' });
});

test.each(Object.entries(SCENARIOS))('the routes with a body or an ID match their schemas on %s', async (_, state) => {
  await withApi(state(), async (send) => {
    for (const [route, path, request] of [
      ['GET /kornak/divergence/:id', `/kornak/divergence/${DIVERGENCE.id}`, undefined],
      ['POST /kornak/trial', '/kornak/trial', { ttl: 30 }],
      ['POST /kornak/reinitialize-check', '/kornak/reinitialize-check', {}],
    ] as const) {
      const body: unknown = JSON.parse((await send(request === undefined ? 'GET' : 'POST', path, request)).text);
      expect(schemaOf(route).parse(body), route).toEqual(body);
    }
  });
});

describe('callAgent', () => {
  const API_URL = 'http://127.0.0.1:8008/patroni';

  test.each<[string, ApiReply]>([
    ["Patroni's status document", { kind: 'answered', status: 200, body: '{"state": "running"}' }],
    ['an error', { kind: 'answered', status: 503, body: '[]' }],
    ['text that is not JSON', { kind: 'answered', status: 200, body: '<html>' }],
    ['a timeout', { kind: 'late', why: 'no answer' }],
  ])('returns no list for %s', async (_, reply) => {
    const client = { callApi: () => Promise.resolve(reply) };
    expect(await callAgent(client, API_URL, 'GET /kornak/config', { budgetMs: 1 })).toEqual({ reply, body: undefined });
  });

  test('escapes the ID in the path', async () => {
    const calls: ApiCall[] = [];
    const callApi = (call: ApiCall): Promise<ApiReply> => {
      calls.push(call);
      return Promise.resolve({ kind: 'answered', status: 200, body: 'discarded' });
    };
    await callAgent({ callApi }, API_URL, 'DELETE /kornak/divergence/:id', { id: 'a b/$&', budgetMs: 1 });
    expect(calls).toEqual([
      { method: 'DELETE', url: 'http://127.0.0.1:8008/kornak/divergence/a%20b%2F%24%26', budgetMs: 1 },
    ]);
  });
});
