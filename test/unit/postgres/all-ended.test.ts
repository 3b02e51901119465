import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { allEnded } from '../../../src/system/all-ended.ts';

test('results keep the order of the promises', async () => {
  expect(await allEnded([nextTurn('late'), Promise.resolve(1)])).toEqual(['late', 1]);
});

test('a failure is reported only after the other promises have settled', async () => {
  const ended: string[] = [];
  const other = nextTurn().then(() => ended.push('other'));
  await expect(allEnded([Promise.reject(new Error('no space')), other])).rejects.toThrow('no space');
  expect(ended).toEqual(['other']);
});
