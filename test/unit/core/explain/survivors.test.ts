import { describe, expect, test } from 'vitest';
import { type Candidate, chooseLeader, lostPosition, possibleLoss } from '../../../../src/core/explain/survivors.ts';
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

describe('the node to continue from', () => {
  const intact = survivor('a', 2, 500);

  test('is not chosen while another has data that cannot even be identified', () => {
    const unknown = { name: 'b', tags: {}, systemId: undefined, why: 'I/O error' };
    expect(chooseLeader([intact, unknown], view())).toEqual(
      RECOVER_ERRORS.unreadable({ name: 'b', detail: 'I/O error' }),
    );
  });

  test('is on the newest timeline, wherever the older ones began', () => {
    expect(chooseLeader([survivor('b', 1, 900, { fork: at(0) }), intact], view())).toBe(intact);
  });
});

describe('the loss that a recovery reports', () => {
  const last = { name: 'a', term: 10, timeline: 2, lsn: at(900), final: false };
  const cluster = view({ last: { value: last, revision: 20 } });

  test('includes WAL that the node itself had published', () => {
    expect(['a', 'b'].map((name) => lostPosition(survivor(name, 2, 500), cluster))).toEqual([last, undefined]);
  });

  test('relies on the former primary only if its data is on the last timeline', () => {
    expect(possibleLoss(survivor('a', 2, 900), ['b'], cluster)).toContain('has every commit');
    expect(possibleLoss(survivor('a', 1, 900), ['b'], cluster)).not.toContain('has every commit');
  });
});
