import { expect, test } from 'vitest';
import { RestartLoop } from '../../../src/agent/features/restart-loop.ts';

test.each([
  ['two exits are no loop', [0, 1], 1, undefined],
  ['a host that lives for minutes can be in one', [0, 8, 16], 17, 'exit 16'],
  ['rare exits do not add up', [0, 60, 120], 120, undefined],
  ['ten quiet minutes end it', [0, 1, 2], 12, undefined],
])('%s', (_, minutes, now, reason) => {
  const loop = new RestartLoop();
  for (const minute of minutes) loop.noteExit(`exit ${minute}`, minute * 60_000);
  expect(loop.reasonAt(now * 60_000)).toBe(reason);
});
