import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { logFinding } from '../../../src/agent/log/log-problem.ts';
import { load } from '../../../src/config/load.ts';

const GUIDE = 'test/fixtures/guide/patroni.yml';

async function levelsFor(yaml: string): Promise<readonly string[]> {
  const { findings } = await load([], { PATRONI_CONFIGURATION: yaml });
  const levels: string[] = [];
  for (const found of findings) logFinding({ log: (level) => void levels.push(level) }, found);
  return levels;
}

test.each([GUIDE, 'test/fixtures/real-world/patroni-sample.yml'])('advice about %s is logged at INFO', async (path) => {
  expect(new Set(await levelsFor(readFileSync(path, 'utf8')))).toEqual(new Set(['INFO']));
});

test('synchronous_mode in the local file has no effect, which is a warning', async () => {
  expect(await levelsFor(`${readFileSync(GUIDE, 'utf8')}\nsynchronous_mode: true\n`)).toContain('WARNING');
});
