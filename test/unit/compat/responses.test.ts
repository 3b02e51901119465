import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { mismatchesOf, type RecordedResponse } from '../../support/feature-responses.ts';
import { PREVIOUS_RELEASE } from './released.ts';

test('the schemas of the feature routes accept the responses of the previous release', async () => {
  const file = new URL(`../../fixtures/release-${PREVIOUS_RELEASE}/responses.jsonl`, import.meta.url);
  const lines = readFileSync(file, 'utf8').trim().split('\n');
  expect(await mismatchesOf(lines.map((line) => JSON.parse(line) as RecordedResponse))).toEqual([]);
}, 60_000);
