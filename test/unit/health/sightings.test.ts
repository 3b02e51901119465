import { expect, onTestFinished, test, vi } from 'vitest';
import { Sightings } from '../../../src/features/health/facts/sightings.ts';

test('an age survives one reading that misses it, but not two', () => {
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const sightings = new Sightings();
  const server = {};
  const ages = [['queue'], [], ['queue'], [], [], ['queue']].flatMap((keys) => {
    vi.advanceTimersByTime(5_000);
    return keys.map(sightings.note(server, keys));
  });
  expect(ages).toEqual([0, 10, 0]);
});
