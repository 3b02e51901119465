import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { mismatchesOf, type RecordedResponse } from '../../support/feature-responses.ts';
import { LATER_RELEASES } from './released.ts';

test.each(LATER_RELEASES)(
  'the schemas of the feature routes accept the responses of release %s',
  async (version) => {
    const text = readFileSync(new URL(`../../fixtures/release-${version}/responses.jsonl`, import.meta.url), 'utf8');
    expect(
      await mismatchesOf(
        text
          .trim()
          .split('\n')
          .map((line) => JSON.parse(line) as RecordedResponse),
      ),
    ).toEqual([]);
  },
  60_000,
);
