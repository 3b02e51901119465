import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { allEnded } from '../../../src/system/all-ended.ts';

test('results keep the order of the works', async () => {
  expect(await allEnded([nextTurn('late'), Promise.resolve(1)])).toEqual(['late', 1]);
});

test('a failure is told only when the other works have ended', async () => {
  const ended: string[] = [];
  const other = nextTurn().then(() => ended.push('other'));
  await expect(allEnded([Promise.reject(new Error('no space')), other])).rejects.toThrow('no space');
  expect(ended).toEqual(['other']);
});
