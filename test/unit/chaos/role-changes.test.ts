import { describe, expect, test } from 'vitest';
import { eventsOf, explainRoles } from '../../long/chaos/checks/role-changes.ts';

const AT = '2026-11-26 08:00:00,000 INFO:';
const goes = (member: string, timeline: number): string =>
  `${AT} ${member} goes for the leader key: it was released event=leader.acquired rule=V12 previous=a manner=released timeline=${timeline} behindBytes=0`;
const promoted = `${AT} PostgreSQL left recovery event=postgres.promoted rule=P01`;

function description(lines: Readonly<Record<string, readonly string[]>>) {
  return Object.entries(lines).flatMap(([member, log]) => eventsOf(member, log.join('\n')));
}

describe('the cause of a change of roles', () => {
  test('names the member that acquired the lock, the rule and the reason', () => {
    const story = explainRoles(
      [2],
      description({ b: [goes('b', 2), promoted], c: [`${AT} nothing of note rule=R01`] }),
    );
    expect(story.unexplained).toEqual([]);
    expect(story.changes).toEqual([
      { timeline: 2, description: 'b by V12: b goes for the leader key: it was released (released)' },
    ]);
  });

  test('is unique even if another member competed for the lock and lost', () => {
    const story = explainRoles([2], description({ b: [goes('b', 2), promoted], c: [goes('c', 2)] }));
    expect(story.unexplained).toEqual([]);
  });

  test('is missing when no event names the timeline', () => {
    expect(explainRoles([3], description({ b: [goes('b', 2), promoted] })).unexplained).toEqual([
      'no event explains why timeline 3 began',
    ]);
  });

  test('is ambiguous when two members promoted to the same timeline', () => {
    const story = explainRoles([2], description({ b: [goes('b', 2), promoted], c: [goes('c', 2), promoted] }));
    expect(story.unexplained.join()).toMatch(/timeline 2 was started twice: b by V12: .* c by V12/);
  });

  test('is missing when a member promoted without acquiring the lock', () => {
    const story = explainRoles([2], description({ b: [goes('b', 2), promoted, promoted] }));
    expect(story.unexplained).toEqual(['b promoted without acquiring the leader lock']);
  });

  test('may belong to a timeline that no member followed', () => {
    const story = explainRoles([3], description({ b: [goes('b', 2), promoted], c: [goes('c', 3), promoted] }));
    expect(story.unexplained).toEqual([]);
    expect(story.changes.map(({ timeline }) => timeline)).toEqual([3]);
  });

  test('is invalid when timelines do not increase', () => {
    const story = explainRoles([4, 3], description({ b: [goes('b', 4), promoted], c: [goes('c', 3), promoted] }));
    expect(story.unexplained).toEqual(['timeline 3 is not higher than the previous one']);
  });
});
