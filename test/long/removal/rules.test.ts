// Checks that some unit test of the core fails without each rule.
// This file runs those tests, and repeats each one without the rules that matched during it, one at a time.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, TestRunner } from 'vitest';
import type { Rule } from '../../../src/core/decide/context/ruling.ts';
import { FALLBACK, RULES } from '../../../src/core/decide/rules/priority.ts';

const CORE_TESTS = join(import.meta.dirname, '../../unit/core');
const files = readdirSync(CORE_TESTS, { recursive: true, encoding: 'utf8' }).filter((it) => it.endsWith('.test.ts'));
// The rule for a major upgrade is tested with that feature.
files.push('../upgrade/recovery.test.ts');

const uncaught = new Set(RULES.filter((rule) => rule !== FALLBACK));
const matched = new Set<Rule>();
let removed: Rule | undefined;

function makeRemovable(rule: Rule): void {
  const original = rule.match;
  const match: Rule['match'] = (ctx) => {
    const ruling = rule === removed ? undefined : original(ctx);
    if (ruling !== undefined) matched.add(rule);
    return ruling;
  };
  Object.assign(rule, { match });
}

async function passes(body: () => unknown, without?: Rule): Promise<boolean> {
  removed = without;
  try {
    await body();
    return true;
  } catch {
    return false;
  } finally {
    removed = undefined;
  }
}

for (const rule of RULES) makeRemovable(rule);

describe.each(files)('%s', async (file) => {
  beforeEach(() => matched.clear());
  afterEach(async ({ task }) => {
    const body = TestRunner.getTestFn(task);
    for (const rule of [...matched].filter((each) => uncaught.has(each)))
      // A test that cannot be repeated fails with the rule too, and proves nothing.
      if (!(await passes(body, rule)) && (await passes(body))) uncaught.delete(rule);
  });
  await import(join(CORE_TESTS, file));
});

test('each rule has a test that calls decide in its body, and fails without the rule', () => {
  expect([...uncaught].map(({ id, title }) => `${id} ${title}`)).toEqual([]);
});
