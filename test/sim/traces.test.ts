import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { replayTrace } from './trace-script.ts';

const TRACES = join(import.meta.dirname, 'traces');

test.each(readdirSync(TRACES).filter((name) => name.endsWith('.txt')))('the members decide as in %s', async (name) => {
  const file = join(TRACES, name);
  await expect(await replayTrace(readFileSync(file, 'utf8'))).toMatchFileSnapshot(file);
});
