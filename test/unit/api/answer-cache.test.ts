import { expect, test } from 'vitest';
import { AnswerCache } from '../../../src/api/http/answer-cache.ts';

test('a response is reused only for the same snapshot, and only for a moment', () => {
  const cache = new AnswerCache();
  const snapshot = {};
  const answer = { status: 200, body: 'members' };
  cache.set('/cluster', { snapshot, atMs: 1_000, answer });
  expect(cache.get('/cluster', snapshot, 1_100)).toBe(answer);
  expect(cache.get('/config', snapshot, 1_100)).toBeUndefined();
  expect(cache.get('/cluster', {}, 1_100)).toBeUndefined();
  expect(cache.get('/cluster', snapshot, 1_250)).toBeUndefined();
});
