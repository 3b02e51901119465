import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { decodeDynamicConfig } from '../../src/core/settings/dynamic-config.ts';
import { leaderLeaseMs } from '../../src/core/settings/leader-lease.ts';
import { mergePatch } from '../../src/core/settings/merge-patch.ts';
import { serverParameters } from '../../src/core/settings/server-parameters.ts';
import { fuzzConfigurations } from '../support/config-fuzz.ts';
import { cases, runs } from './runs.ts';

test('a mutated configuration is applied completely, or refused with the name of a key', () => {
  const count = cases(300);
  const refusedShare = fuzzConfigurations(count, 1) / count;
  expect(refusedShare).toBeGreaterThan(0.2);
  expect(refusedShare).toBeLessThan(0.8);
});

const DYNAMIC_KEYS =
  'ttl loop_wait retry_timeout maximum_lag_on_failover synchronous_mode synchronous_node_count pause primary_start_timeout postgresql kornak __proto__';
const dynamicKey = fc.constantFrom(...DYNAMIC_KEYS.split(' '));

const dynamicDocument = fc.oneof(fc.anything(), fc.dictionary(dynamicKey, fc.anything()));

test('any dynamic configuration gives timings that fit each other', () => {
  fc.assert(
    fc.property(dynamicDocument, (document) => {
      const { config } = decodeDynamicConfig(document);
      expect(config.loopWaitMs + 2 * config.retryTimeoutMs).toBeLessThanOrEqual(config.ttlMs);
      expect(config.loopWaitMs).toBeGreaterThanOrEqual(1000);
      expect(config.retryTimeoutMs).toBeGreaterThanOrEqual(3000);
      expect(config.ttlMs).toBeGreaterThanOrEqual(20_000);
      expect(leaderLeaseMs(config)).toBeGreaterThanOrEqual(2000);
      expect(config.synchronousNodeCount).toBeGreaterThanOrEqual(1);
    }),
    runs(300),
  );
});

test('timings that fit already are left alone', () => {
  const seconds = fc.tuple(fc.integer({ min: 1, max: 100 }), fc.integer({ min: 3, max: 100 }), fc.nat(100));
  fc.assert(
    fc.property(seconds, ([loopWait, retryTimeout, spare]) => {
      const ttl = Math.max(20, loopWait + 2 * retryTimeout + spare);
      const { config, warnings } = decodeDynamicConfig({ ttl, loop_wait: loopWait, retry_timeout: retryTimeout });
      expect([config.ttlMs, config.loopWaitMs, config.retryTimeoutMs]).toEqual(
        [ttl, loopWait, retryTimeout].map((s) => s * 1000),
      );
      expect(warnings).toEqual([]);
    }),
    runs(),
  );
});

test('no parameter puts a line break or an invalid name into postgresql.conf', () => {
  const parameters = fc.dictionary(fc.string(), fc.anything());
  const fixed = { listenAddresses: '*', port: 5432, clusterName: 'c', majorVersion: 15 };
  fc.assert(
    fc.property(parameters, parameters, (local, dynamic) => {
      for (const { name, text } of serverParameters(local, { parameters: dynamic }, fixed).parameters.values()) {
        expect(name).toMatch(/^[A-Za-z_][\w$.]*$/);
        expect(text).not.toMatch(/[\n\r\0]/);
      }
    }),
    runs(200),
  );
});

test('a patch applied twice changes nothing the second time', () => {
  const document = fc.dictionary(fc.string({ maxLength: 2 }), fc.jsonValue({ maxDepth: 2 }));
  fc.assert(
    fc.property(document, document, (target, patch) => {
      const once = mergePatch(target, patch).value;
      const nullsBelow = JSON.stringify(patch).includes('null');
      if (!nullsBelow) expect(mergePatch(once, patch)).toEqual({ value: once, changed: false });
    }),
    runs(),
  );
});
