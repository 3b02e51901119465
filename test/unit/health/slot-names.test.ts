// A dead member is reported once, under its own name and not that of its slot.
import { expect, test } from 'vitest';
import { EMPTY_LEDGER } from '../../../src/features/alerts/ledger/ledger.ts';
import { withSlotOwners } from '../../../src/features/alerts/ledger/roster.ts';
import type { Snapshot } from '../../../src/features/health/snapshot.ts';
import { verdictOf } from '../../../src/features/health/verdict.ts';
import { healthyView, probe, snapshotFor } from '../../support/alert-builders.ts';

const view = healthyView({ status: { ...healthyView().status, retainSlots: ['a', 'b', 'c', 'node_2'] } });
const running = [probe('a', { isPrimary: true }), probe('b'), probe('c')];
const URLS = { 'node-2': 'http://10.0.0.2:8008/patroni', 'long-gone': 'http://10.0.0.9:8008/patroni' };
const down = (snapshot: Snapshot): readonly string[] =>
  verdictOf(snapshot, ['member_down']).findings.map(({ member }) => member);

test('doctor names it by the member that did not answer, or by the addresses that the agents remember', () => {
  expect(down(snapshotFor({ view, members: [...running, probe('node-2', { isReachable: false })] }))).toEqual([
    'node-2',
  ]);
  expect(down({ ...snapshotFor({ view, members: running }), apiUrls: URLS })).toEqual(['node-2']);
});

test('without a roster, doctor names it by what the agents have seen, or by its events', () => {
  const snapshot = snapshotFor({ view, members: running });
  expect(down(snapshot)).toEqual(['node_2']);
  expect(down({ ...snapshot, recentMembers: ['a', 'node-2', 'long-gone'] })).toEqual(['node-2']);
  expect(down({ ...snapshot, events: [{ member: 'node-2' } as never] })).toEqual(['node-2']);
});

test('the alerts learn its name from the agent if they have never seen its key', () => {
  const ledger = withSlotOwners(EMPTY_LEDGER, view, URLS);
  expect(down({ ...snapshotFor({ view, members: running }), roster: ledger.roster })).toEqual(['node-2']);
  expect(withSlotOwners(ledger, view, URLS)).toBe(ledger);
});
