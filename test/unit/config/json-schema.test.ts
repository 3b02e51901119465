import { expect, test } from 'vitest';
import { z } from 'zod';
import { LOCAL_DEFAULTS, SHARED_DEFAULTS } from '../../../src/config/settings/catalog.ts';
import { configJsonSchema, type JsonSchema } from '../../../src/config/settings/json-schema.ts';
import { type KeyTree, KNOWN_KEYS } from '../../../src/config/settings/known-keys.ts';
import { decodeDynamicConfig } from '../../../src/core/settings/dynamic-config.ts';
import { REAL_WORLD } from '../../support/real-world.ts';
import { mergePatch } from '../../../src/core/settings/merge-patch.ts';
import { decodeOver, decodeText } from './written-config.ts';

const OTHER_STORES = ['etcd', 'consul', 'zookeeper', 'exhibitor', 'kubernetes', 'raft', 'citus'];

const nested = (key: string, value: unknown): unknown =>
  key.split('.').reduceRight((inner, name) => ({ [name]: inner }), value);

function described({ properties = {} }: JsonSchema, above = ''): readonly string[] {
  return Object.entries(properties).flatMap(([key, inner]) => [
    ...(typeof inner['description'] === 'string' ? [above + key] : []),
    ...described(inner, `${above}${key}.`),
  ]);
}

function known(tree: KeyTree, above = ''): readonly string[] {
  const own = Object.entries(tree).filter(([key, { use }]) => use !== 'shared' && !OTHER_STORES.includes(above + key));
  return own.flatMap(([key, { inner = {} }]) => [above + key, ...known(inner, `${above}${key}.`)]);
}

test('the schema describes every key that is known, and no other', () => {
  expect(described(configJsonSchema()).toSorted()).toEqual(known(KNOWN_KEYS).toSorted());
});

/** The keys that an optional section needs before any of its defaults can be written. */
const REQUIRED = {
  kornak: {
    backup: { second: { drill: { directory: '/srv/drill' } } },
    routing: { haproxy: { socket: '/run/h.sock' }, pgbouncer: { host: '/run' } },
  },
};

test.each(Object.entries(LOCAL_DEFAULTS))('writing out the default of %s changes nothing', (key, value) => {
  const written = mergePatch(REQUIRED, nested(key, value)).value;
  const expected = decodeOver(JSON.stringify(REQUIRED)).config;
  expect(expected).toBeDefined();
  expect(decodeOver(JSON.stringify(written)).config).toEqual(expected);
});

test.each(Object.entries(SHARED_DEFAULTS))('writing out the shared default of %s changes nothing', (key, value) => {
  const { config, warnings } = decodeDynamicConfig(nested(key, value));
  expect([{ ...config, raw: {} }, warnings]).toEqual([decodeDynamicConfig({}).config, []]);
});

const editor = z.fromJSONSchema(
  JSON.parse(JSON.stringify(configJsonSchema())) as Parameters<typeof z.fromJSONSchema>[0],
);

test.each([...REAL_WORLD])('%s loads, names its source, and matches the schema', (_, text) => {
  const { findings, config, document } = decodeText(text);
  expect(findings.filter(({ severity }) => severity === 'error')).toEqual([]);
  expect(config).toBeDefined();
  expect(text).toMatch(/^# Shaped after /);
  expect(editor.safeParse(document.map).error?.issues).toBeUndefined();
});

test.each([
  ['bootstrap.dcs.ttl', 5],
  ['log.level', 'LOUD'],
  ['postgresql.pg_hba', 'one line'],
])('the schema rejects %s: %s', (key, value) => {
  expect(editor.safeParse(nested(key, value)).success).toBe(false);
});
