// The keys in etcd that belong to the whole cluster. etcd-keys.test.ts has those of a complete cluster.
import { describe, expect, test } from 'vitest';
import { featureSettingsOf } from '../../../src/config/features/feature-settings.ts';
import { decodeAlone } from '../../../src/core/layout/alone-key.ts';
import { decodeCluster } from '../../../src/core/layout/decode-cluster.ts';
import { decodeFailover } from '../../../src/core/layout/failover-key.ts';
import { keysFor } from '../../../src/core/layout/keys.ts';
import { encodeMember } from '../../../src/core/layout/member-key.ts';
import { decodeLast, decodeTerm, encodeLast } from '../../../src/core/layout/own-keys.ts';
import { decodeRestore } from '../../../src/core/layout/restore-key.ts';
import { decodeSlotRecord, encodeSlotRecord } from '../../../src/core/layout/slots-key.ts';
import { NO_SLOT_RECORD } from '../../../src/core/model/slot-record.ts';
import { operationsOf } from '../../../src/core/operations/record.ts';
import { type BreakerParts, SharedCrashBreaker } from '../../../src/features/host/crash-breaker.ts';
import { registeredProxies, type RoutingKeys } from '../../../src/features/routing/records.ts';
import { keysOf, storedBy } from './stored.ts';

describe('stored by 0.4.0', () => {
  const stored = storedBy('0.4.0');
  const at = (lsn: bigint) => ({ timeline: 2, lsn });

  test('the WAL positions of a term and of the last leader', () => {
    expect(decodeTerm(stored.term).value?.wal).toEqual({
      confirmed: at(4000n),
      expected: at(6000n),
      missed: at(7000n),
    });
    expect(decodeLast(stored.last).value).toMatchObject({ ...at(6000n), confirmed: at(4000n) });
  });
});

describe('stored by 0.5.0', () => {
  const stored = storedBy('0.5.0');

  test('the record of logical slots loses nothing when it is written again', () => {
    const record = decodeSlotRecord(stored.slots).value ?? NO_SLOT_RECORD;
    expect(JSON.parse(encodeSlotRecord(record))).toMatchObject(JSON.parse(stored.slots));
  });

  test('a slot whose consumer is away also counts as stalled', () => {
    expect(decodeSlotRecord(stored.slots).value?.slots).toMatchObject([
      { name: 'feed', waitsFor: ['b'], idleAt: undefined, stalledAt: undefined },
      { name: 'away', dropping: 'disk', idleAt: 900n, stalledAt: 900n },
    ]);
  });

  test('a restore that overwrites the data', () => {
    expect(decodeRestore(stored.restore).value?.run).toMatchObject({
      member: 'a',
      phase: 'starting',
      overwrites: true,
    });
  });
});

describe('stored by 0.6.0', () => {
  const stored = storedBy('0.6.0');

  test('a switchover to an asynchronous replica', () => {
    expect(decodeFailover(stored.failover).value).toMatchObject({ leader: 'a', candidate: 'b', allowsAsync: true });
  });

  test('a stalled slot whose consumer is connected', () => {
    expect(decodeSlotRecord(stored.slots).value?.slots).toMatchObject([{ idleAt: undefined, stalledAt: 900n }]);
  });
});

describe('stored by 0.7.0', () => {
  const stored = storedBy('0.7.0');

  test("an installed cluster's limits, member and proxies", () => {
    const all = Object.entries(stored.keys);
    const keys = all.map(([key, value]) => ({
      key: `/service/shop/${key}`,
      value,
      modRevision: 1,
      leaseId: undefined,
    }));
    const { config, members, nonsense } = decodeCluster(keys, 1, keysFor('service', 'shop'));
    expect([nonsense, config.value?.sessionMemoryLimit]).toEqual([[], 'auto']);
    expect(members.map(({ data }) => JSON.parse(encodeMember(data)))).toMatchObject([
      JSON.parse(stored.keys['members/pg1']),
    ]);
    expect(featureSettingsOf({ local: {}, shared: JSON.parse(stored.keys.config) }, 'disk')).toMatchObject({
      settings: { reserve: 'auto', dropsWal: true },
    });

    const routing = all.map(([key, text]) => ({
      key: key.replace('kornak/features/routing/', ''),
      value: JSON.parse(text),
      revision: 1,
    }));
    const list: RoutingKeys['list'] = (prefix) => routing.filter(({ key }) => key.startsWith(prefix));
    const prepared = { state: 'ok', preparedFor: '2b814178-be17-4de2-a99d-ba413b53576d' };
    expect(registeredProxies({ list })).toMatchObject([prepared, prepared]);
  });
});

describe('stored by 0.8.0', () => {
  const stored = storedBy('0.8.0');
  const WRITTEN_MS = Date.parse('2027-01-01T12:00:00Z');

  test("a leader's final position, which has no checkpoint", () => {
    const { value } = decodeLast(stored.last);
    expect(value).toMatchObject({ lsn: 6000n, final: true, checkpoint: undefined });
    expect(value && encodeLast(value)).toBe(stored.last);
  });

  test("a slot's gap that waits for a member, and one whose size is known", () => {
    const { value } = decodeSlotRecord(stored.slots);
    expect(value?.gaps).toMatchObject([{ awaits: { member: 'pg1', timeline: 2 } }, { lostBytes: 900 }]);
    expect(value && encodeSlotRecord(value)).toBe(stored.slots);
  });

  test('work that has crashed a server stays suspended', () => {
    const breaker = new SharedCrashBreaker({ keys: keysOf(stored.breaker) } as unknown as BreakerParts);
    const table = { oid: 16_400, name: 'public.orders' };
    expect(breaker.isSuspended({ task: 'ANALYZE', database: 'shop', table })).toBe(true);
    expect(breaker.list()).toMatchObject([{ member: 'pg1', at_ms: WRITTEN_MS }]);
  });
});

describe('stored by 0.9.0', () => {
  const stored = storedBy('0.9.0');

  test("a leader's final position, with the checkpoint before its WAL switch", () => {
    const { value } = decodeLast(stored.last);
    expect(value).toMatchObject({ lsn: 0x700_0000n, final: true, checkpoint: 0x600_0028n });
    expect(value && encodeLast(value)).toBe(stored.last);
  });

  test("the records of a change of marks, and of a switchover with its preparation's warnings", () => {
    const keys = Object.entries(stored.operations).map(([key, value]) => ({ key, value, modRevision: 1 }));
    const records = Object.values(stored.operations).map((text) => JSON.parse(text) as unknown);
    expect(operationsOf(keys as never, keysFor('service', 'batman'))).toEqual(records.toReversed());
  });
});

describe('stored by 0.13.0', () => {
  test("an operator's permission to commit without a standby", () => {
    expect(decodeAlone(storedBy('0.13.0').alone)).toEqual({ value: { member: 'pg1', reason: 'operator' } });
  });
});
