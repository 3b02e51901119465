import { expect, test } from 'vitest';
import { observeSurface, type Surface } from './observe-surface.ts';
import { released } from './released.ts';

const surface = await observeSurface({ withHidden: true });

test.each(['commands', 'routes', 'settings'] as const)('all %s of the previous release still exist', (part) => {
  const before = (released('surface') as Surface)[part];
  expect(before.filter((line) => !surface[part].includes(line))).toEqual([]);
});

test.each([
  ['kornakctl --dcs VALUE', 'a script for patronictl'],
  ['kornakctl switchover --primary VALUE', 'a script for patronictl'],
  ['kornakctl list --group VALUE', 'a script for patronictl'],
  ['kornakctl complete', 'an installed completion script'],
  ['kornakctl setup window --run', 'an installed kornak-update.service'],
])('the hidden "%s" still exists, because %s may use it', (line) => {
  expect(surface.commands).toContain(line);
});
