import { describe, expect, test } from 'vitest';
import { namesOfNewTerm, namesToRestartWith } from '../../../../src/core/sync/first-names.ts';
import { syncOf } from '../../../support/core-builders.ts';

const PRIORITY = { mode: 'on', strict: false } as const;
const QUORUM = { mode: 'quorum', strict: false } as const;

describe('from its first commit, a new term waits', () => {
  test('for enough standbys that every quorum includes one', () => {
    expect(namesOfNewTerm(['a', 'c'], 0, PRIORITY)).toBe('2 (a,c)');
    expect(namesOfNewTerm(['a', 'c'], 0, QUORUM)).toBe('ANY 2 (a,c)');
    expect(namesOfNewTerm(['a', 'c', 'd'], 1, QUORUM)).toBe('ANY 2 (a,c,d)');
    expect(namesOfNewTerm(['postgres-0'], 0, QUORUM)).toBe('ANY 1 ("postgres-0")');
  });
  test('by quorum, even if priority mode has been configured since', () => {
    expect(namesOfNewTerm(['a', 'c'], 1, PRIORITY)).toBe('ANY 1 (a,c)');
  });
  test('for no standby if there is none, or for the placeholder', () => {
    expect(namesOfNewTerm([], 0, PRIORITY)).toBeUndefined();
    expect(namesOfNewTerm([], 0, { mode: 'quorum', strict: true })).toBe(
      'ANY 1 (__patroni_strict_sync_replica_placeholder__)',
    );
    expect(namesOfNewTerm([], 0, { mode: 'off', strict: true })).toBeUndefined();
  });
});

describe('a primary that restarts within its term waits', () => {
  test('for the same standbys as before', () => {
    expect(namesToRestartWith(syncOf('a', ['b', 'c'], 1), 'ANY 1 (b,c)', QUORUM)).toBe('ANY 1 (b,c)');
    expect(namesToRestartWith(syncOf('a', ['b']), 'b', PRIORITY)).toBe('b');
  });
  test('for as many standbys as a pending write of a lower quorum requires', () => {
    expect(namesToRestartWith(syncOf('a', ['b', 'c'], 1), 'ANY 2 (b,c)', QUORUM)).toBe('ANY 2 (b,c)');
  });
  test('also for a voter that was not in the last setting', () => {
    expect(namesToRestartWith(syncOf('a', ['b', 'c'], 0), 'ANY 1 (b)', QUORUM)).toBe('ANY 2 (b,c)');
  });
  test('for all voters if a previous agent’s setting is unknown', () => {
    expect(namesToRestartWith(syncOf('a', ['b', 'c'], 1), undefined, QUORUM)).toBe('ANY 2 (b,c)');
  });
});
