import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { fitnessLabels } from '../../../src/client/members/trouble.ts';
import { isLastResort } from '../../../src/core/model/fitness.ts';
import { updateMarkerText, UpdateMarkerWatch } from '../../../src/postgres/observe/fitness/update-marker.ts';
import { member } from '../../support/core-builders.ts';

it.each([
  ['is removed', undefined],
  ['is over an hour old', updateMarkerText(7, Date.now() - 3_600_001)],
  ['has another version', updateMarkerText(7, Date.now()).replace('"version":1', '"version":2')],
  ['is cut short', '{"version":1'],
])('the marker of an update is a concern for one postmaster, until it %s', async (_, text) => {
  const dir = await mkdtemp(join(tmpdir(), 'kornak-marker-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  const path = join(dir, 'marker');
  const onChange = vi.fn();
  const watch = new UpdateMarkerWatch(onChange, path);
  await writeFile(path, updateMarkerText(7, Date.now()));
  await expect.poll(() => watch.consider(7), { timeout: 5_000 }).not.toEqual([]);
  const { data } = member('a', { kornak: { protocol: 1, can: [], concerns: watch.consider(7) } });
  expect([isLastResort(data), fitnessLabels(data)]).toEqual([true, ['being updated']]);
  expect([watch.consider(8), watch.consider(undefined)]).toEqual([[], []]);
  await (text === undefined ? rm(path) : writeFile(path, text));
  await expect.poll(() => watch.consider(7), { timeout: 5_000 }).toEqual([]);
  expect(onChange).toHaveBeenCalledTimes(2);
});
