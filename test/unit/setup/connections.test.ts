import { expect, test } from 'vitest';
import { connectionNotes } from '../../../src/setup/plan/connection-notes.ts';
import type { Blueprint } from '../../../src/setup/render/blueprint.ts';
import { hostSetup } from '../../../src/setup/render/host-setup.ts';
import { bareHosts, blueprintOf, planFor, running, specOf, titlesOf } from './fixtures.ts';

const NEWER = { versions: new Map([['n1', new Map([['pgbouncer', '1.24.1']])]]) };
const NAMES = Array.from({ length: 12 }, (_, at) => `d${at}`);
const MANY = `databases: {${NAMES.map((name) => `${name}: {owner: shop}`).join(', ')}}`;

function rendered(file: string, more: Partial<Blueprint> = {}): string {
  const blueprint = { ...blueprintOf(specOf([1], file)), ...more };
  return blueprint.hosts.flatMap((host) => hostSetup(host, blueprint).files.map(({ content }) => content)).join('\n');
}

function limitOf(name: string, file: string, more: Partial<Blueprint> = {}): number | undefined {
  return Number(new RegExp(`^ *${name}[ =]+(\\d+)$`, 'm').exec(rendered(file, more))?.[1]) || undefined;
}

test.each([
  ['', 6_000, 7_000],
  ['proxy: {max_clients: 1000}', 1_000, 2_000],
  ['proxy: {pgbouncer: {max_client_conn: 9000}}', 9_000, 10_000],
  ['postgresql: {parameters: {max_connections: 3000}}', 6_000, 9_000],
])('both proxies are sized together: %s', (file, pooled, direct) => {
  expect([limitOf('max_client_conn', file), limitOf('setenv KORNAK_CLIENT_LIMIT', file)]).toEqual([pooled, direct]);
});

test('more clients need only a reload', () => {
  const after = specOf([1], 'proxy: {max_clients: 50000}');
  const plan = planFor(after, running(specOf([1]), after));
  expect(titlesOf(plan, /service/)).toEqual([
    'n1: reload kornak-haproxy.service',
    'n1: reload kornak-pgbouncer.service',
  ]);
  expect(plan.notes).toEqual([]);
  expect(() => specOf([1], 'proxy: {max_clients: 70000}')).toThrow('max_clients');
});

test.each<[string, Partial<Blueprint>, number | undefined]>([
  ['is set in a new cluster', NEWER, 160],
  ['needs a version that counts across databases', {}, undefined],
  ['is not added to an installed cluster', { ...NEWER, installedPool: '[pgbouncer]\n' }, undefined],
  ['is not lowered', { ...NEWER, installedPool: 'max_user_connections = 400\n' }, 400],
  ['grows with max_connections', { ...NEWER, installedPool: 'max_user_connections = 80\n' }, 160],
])("a user's limit %s", (_, more, limit) => {
  expect(limitOf('max_user_connections', '', more)).toBe(limit);
});

test("only the probe's idle pools keep a connection, unless the cluster file asks for more", () => {
  expect(rendered('').match(/^\S+(?=.*min_pool_size)/gm)).toEqual(['kornak_probe']);
  expect(limitOf('min_pool_size', 'proxy: {pgbouncer: {min_pool_size: 2}}')).toBe(2);
});

test('an entry from 0.6.0 loses its minimum, but stays for its clients', () => {
  const entry = 'app = host=127.0.0.1 port=5000';
  expect(rendered('', { installedPool: `${entry} min_pool_size=1\n` }).match(/^app = .*/gm)).toEqual([entry]);
});

test.each([
  ['', 40, 9],
  ['proxy: {connect_timeout: 1s}', 8, 9],
  ['pause_tolerance: 5s', 65, 14],
])("PgBouncer outlasts HAProxy's wait for a primary: %s", (file, attempts, seconds) => {
  expect([limitOf('retries', file), limitOf('server_connect_timeout', file)]).toEqual([attempts, seconds]);
});

test('the plan warns if the pools can exceed max_connections', () => {
  const spec = specOf([1], MANY);
  expect(planFor(spec, bareHosts(spec)).notes).toEqual([expect.stringMatching(/240 connections.*197/)]);
  expect([...connectionNotes({ ...blueprintOf(spec), ...NEWER }, undefined)]).toEqual([]);
});

test('the warning counts the databases and the setting of the running cluster', () => {
  const notesWith = (limit: number) => {
    const config = { postgresql: { parameters: { max_connections: limit } } };
    const catalog = { roles: {}, databases: NAMES, hasPoolerAccess: true };
    return [...connectionNotes(blueprintOf(specOf([1])), { members: [], config, catalog, dataBytes: 0 })];
  };
  expect([notesWith(200).length, notesWith(300).length]).toEqual([1, 0]);
});
