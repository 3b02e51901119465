// The checkers rely on the ledger, so a wrong entry there makes them judge the invariants wrongly.
import { expect, test } from 'vitest';
import { keysBelow } from '../../src/core/layout/keys.ts';
import type { GrantRequest } from '../../src/ports/peers.ts';
import { Ledger } from '../../sim/check/ledger.ts';

const LEADER = 'ada';
const TERM = 7;
const keys = keysBelow('/service/sim/');

function put(ledger: Ledger, key: string, value: string, revision = TERM): void {
  const keyValue = { key, value, createRevision: revision, modRevision: revision, leaseId: undefined };
  ledger.note({ revision, events: [{ kind: 'put', keyValue }], txn: undefined }, 0);
}

function asked(grantMs: number): GrantRequest {
  const own = { scope: 'sim', to: 'bob', grantMs, term: TERM, number: 1 };
  return { name: LEADER, connUrl: undefined, apiUrl: undefined, slots: {}, own };
}

function ledWithFailsafe(): Ledger {
  const ledger = new Ledger(keys, new Map(), () => 1);
  put(ledger, keys.failsafe, JSON.stringify({ ada: 'http://ada:8008/patroni', bob: 'http://bob:8008/patroni' }));
  put(ledger, keys.leader, LEADER);
  return ledger;
}

test('grants from all members in /failsafe let the leader write for five sixths of their duration', () => {
  const ledger = ledWithFailsafe();
  ledger.noteGrant('bob', asked(6_000), 1_000);
  expect(ledger.current?.grantedUntilMs).toBe(6_000);
});

test('grants cover a leader that does not know yet that its key was re-created (soak seed 104976)', () => {
  const ledger = ledWithFailsafe();
  put(ledger, keys.leader, LEADER, TERM + 1);
  ledger.noteGrant('bob', asked(6_000), 1_000);
  expect(ledger.current?.grantedUntilMs).toBe(6_000);
});

test('grants do not extend across the term of another leader', () => {
  const ledger = ledWithFailsafe();
  put(ledger, keys.leader, 'bob', TERM + 1);
  put(ledger, keys.leader, LEADER, TERM + 2);
  ledger.noteGrant('bob', asked(6_000), 1_000);
  expect(ledger.current?.grantedUntilMs).toBe(Number.NEGATIVE_INFINITY);
});

test('an invalid value in /failsafe does not end the grants', () => {
  const ledger = ledWithFailsafe();
  put(ledger, keys.failsafe, '{"leader":7}', TERM + 1);
  ledger.noteGrant('bob', asked(6_000), 1_000);
  expect(ledger.failsafe).toEqual(['ada', 'bob']);
  expect(ledger.current?.grantedUntilMs).toBe(6_000);
});

test('grants do not count if /failsafe is empty or does not list the leader', () => {
  for (const text of ['{"bob":"http://bob:8008/patroni"}', '{}']) {
    const ledger = ledWithFailsafe();
    put(ledger, keys.failsafe, text, TERM + 1);
    ledger.noteGrant('bob', asked(6_000), 1_000);
    expect(ledger.current?.grantedUntilMs).toBe(Number.NEGATIVE_INFINITY);
  }
});
