import { expect, test } from 'vitest';
import { inOrder } from '../../../src/core/decide/rules.ts';

const rule = (id) => ({ id, title: id, match: () => undefined });

test('the list decides the priority, not the order of the definitions', () => {
  const sorted = inOrder([rule('B10'), rule('C10'), rule('D10')], ['D10', 'B10', 'C10']);
  expect(sorted.map(({ id }) => id)).toEqual(['D10', 'B10', 'C10']);
});

test.each([
  { name: 'not listed', defined: ['B10', 'C10'], order: ['B10'] },
  { name: 'not defined', defined: ['B10'], order: ['B10', 'C10'] },
  { name: 'listed twice', defined: ['B10', 'C10'], order: ['C10', 'B10', 'C10'] },
  { name: 'defined twice', defined: ['B10', 'C10', 'C10'], order: ['B10', 'C10'] },
])('the error names a rule that is $name', ({ defined, order }) => {
  expect(() => inOrder(defined.map(rule), order)).toThrow(/: C10$/);
});
