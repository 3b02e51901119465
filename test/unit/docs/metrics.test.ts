import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const ROOT = join(import.meta.dirname, '../../..');
const read = (...path: readonly string[]): string => readFileSync(join(ROOT, ...path), 'utf8');

test('no feature builds a metric outside the catalog from which the reference is generated', () => {
  const builders = readdirSync(join(ROOT, 'src/features'), { recursive: true, encoding: 'utf8' }).filter(
    (file) => file.endsWith('.ts') && /(?<!readonly )\btype: .*'(?:gauge|counter)'/.test(read('src/features', file)),
  );
  expect(builders).toEqual(['metrics.ts']);
});
