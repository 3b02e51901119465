import { describe, expect, test } from 'vitest';
import { type Candidate, chooseLeader } from '../../../../src/core/explain/survivors.ts';
import { RECOVER_ERRORS } from '../../../../src/errors/features/recover.ts';
import { at, SYSTEM_ID, view } from '../../../support/core-builders.ts';

function survivor(name: string, timeline: number, end: number, more: Partial<Candidate> = {}): Candidate {
  const position = { timeline, lsn: at(end) };
  return { name, tags: {}, systemId: SYSTEM_ID, position, applied: position, fork: at(16), wasPrimary: false, ...more };
}

describe('a recovery after a restore', () => {
  const restored = { systemId: SYSTEM_ID, timeline: 5 };
  const cluster = view({ restore: { value: { run: undefined, restored }, revision: 9 } });
  const outdated = survivor('a', 4, 900, { wasPrimary: true });

  test('does not continue from the data that the restore replaced, even if nothing else is left', () => {
    expect(chooseLeader([outdated], view())).toBe(outdated);
    expect(chooseLeader([outdated], cluster)).toEqual(RECOVER_ERRORS.noData());
  });

  test('continues from the restored timeline', () => {
    const current = survivor('b', 5, 100);
    expect(chooseLeader([outdated, current], cluster)).toBe(current);
  });

  test('reports restored data whose WAL is unreadable as damaged, not as absent', () => {
    const damaged = survivor('b', 4, 50, { applied: { timeline: 5, lsn: at(100) } });
    expect(chooseLeader([outdated, damaged], cluster)).toMatchObject({ code: 'KN2616' });
  });
});
