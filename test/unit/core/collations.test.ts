// When another collation library requires a rebuild, and when it must not stop a cluster.
import { expect, test } from 'vitest';
import {
  type CollationContext,
  type CollationFindings,
  type CollationMemory,
  type CollationRole,
  judgeCollations,
  REBUILD_MARK,
} from '../../../src/core/model/collations.ts';

const OLD = '2.36';
const NEW = '2.41';
const ALONE: CollationContext = { isEnabled: true, hasSuccessor: false };

function on(actual: string, recorded?: string, more: Partial<CollationFindings> = {}): CollationFindings {
  const used = recorded === undefined ? [] : [{ provider: 'c', recorded, actual } as const];
  return { major: 15, libraries: { c: actual }, used, isComplete: true, ...more };
}

function under(c: string | undefined, state: 'matching' | 'mismatched' | 'closed' = 'matching'): CollationContext {
  return { ...ALONE, primary: { libraries: c === undefined ? undefined : { c }, state } };
}

const before = judgeCollations(undefined, on(OLD, OLD), under(OLD), 'standby');
const upgraded = judgeCollations(before, on(NEW, OLD), under(OLD), 'standby');
const rebuilt = judgeCollations(upgraded, on(NEW, NEW), ALONE, 'primary');
const NOTHING = { isAffected: false };
const unaffected = judgeCollations(before, on(NEW, OLD, NOTHING), under(OLD), 'standby');
const promoted = judgeCollations(unaffected, on(NEW, OLD, NOTHING), ALONE, 'primary');

type Case = [string, CollationMemory | undefined, CollationFindings, CollationContext, CollationRole];

test.each<Case>([
  ['an upgraded replica', before, on(NEW, OLD), under(OLD), 'standby'],
  ['the same under Patroni', before, on(NEW, OLD), under(undefined), 'standby'],
  ['a first index on text', unaffected, on(NEW, OLD, { isAffected: true }), under(OLD), 'standby'],
  ['the same after its primary has rebuilt it', unaffected, on(NEW, OLD), under(NEW), 'standby'],
  ['a closed primary, to record the versions', upgraded, on(NEW, OLD, NOTHING), ALONE, 'primary'],
  ['a restore of indexes that were dropped before the change', promoted, on(NEW, OLD), ALONE, 'primary'],
  ['a new clone', undefined, on(NEW, OLD), under(OLD), 'standby'],
  ['an upgraded primary', before, on(NEW, OLD), ALONE, 'primary'],
  ['an upgrade of data with an outdated version', before, on(NEW, '2.17'), under(OLD, 'mismatched'), 'standby'],
  ['an old replica that has not replayed the rebuild', before, on(OLD, OLD), under(NEW, 'closed'), 'standby'],
  ['a new replica that has not replayed it', upgraded, on(NEW, OLD), under(NEW), 'standby'],
  ['an unfinished rebuild', undefined, on(OLD, `${REBUILD_MARK}${NEW}`), ALONE, 'serving'],
  ['a restore to the time before it', rebuilt, on(NEW, OLD), ALONE, 'primary'],
  ['databases that were not read yet', upgraded, on(NEW, NEW, { isComplete: false }), ALONE, 'primary'],
])('a rebuild is needed for %s', (_, ...input) => {
  expect(judgeCollations(...input).needsReindex).toBe(true);
});

test.each<Case>([
  ['a replica with no affected object', upgraded, on(NEW, OLD, NOTHING), under(OLD), 'standby'],
  ['its promotion', unaffected, on(NEW, OLD, NOTHING), ALONE, 'primary'],
  ['an index that it then creates', promoted, on(NEW, OLD, { isAffected: true }), ALONE, 'serving'],
  ['C.UTF-8', before, on(NEW), under(OLD), 'standby'],
  ['a primary that is first seen with an outdated version', undefined, on(NEW, OLD), ALONE, 'primary'],
  ['its replicas', upgraded, on(NEW, OLD), under(undefined, 'mismatched'), 'standby'],
  ['a replica that notices an outdated version first', before, on(OLD, '2.17'), under(OLD), 'standby'],
  ['a primary that is serving', rebuilt, on(NEW, OLD), ALONE, 'serving'],
  ['an old replica before the rebuild begins', before, on(OLD, OLD), under(undefined, 'closed'), 'standby'],
  ['a new replica after it', upgraded, on(NEW, NEW), under(NEW), 'standby'],
  ['a later database from template0', rebuilt, on(NEW, OLD), under(NEW), 'standby'],
  ['a matching replica of a mismatched primary', before, on(OLD, OLD), under(NEW, 'mismatched'), 'standby'],
  ['a primary that was started by hand', before, on(NEW, OLD), { ...ALONE, isPaused: true }, 'primary'],
  ['a major upgrade', before, on(NEW, OLD, { major: 17 }), ALONE, 'primary'],
  ['a cluster that has turned it off', upgraded, on(NEW, OLD), { ...ALONE, isEnabled: false }, 'primary'],
])('none is needed for %s', (_, ...input) => {
  expect(judgeCollations(...input).needsReindex).toBe(false);
});
