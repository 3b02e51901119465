// Every `kornakctl …` command and option that the docs show must exist.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { unknownIn } from '../../support/ctl-commands.ts';

const ROOT = join(import.meta.dirname, '../../..');
const FILES = [
  'README.md',
  ...readdirSync(join(ROOT, 'docs'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.md') && !name.startsWith('adr'))
    .map((name) => join('docs', name)),
];

/** Finds commands in code blocks and in inline code. */
function commandsIn(text: string): readonly string[] {
  const found = [...text.matchAll(/(?:^(?:\$|root@\w+#)? ?|`)kornakctl ([^`\n]*)/gm)].map(([, rest]) => rest ?? '');
  return found.map((rest) => rest.replace(/\s#.*$/, '').trim()).filter((rest) => rest !== '');
}

const SHOWN = FILES.flatMap((file) =>
  commandsIn(readFileSync(join(ROOT, file), 'utf8')).map((line) => [file, line] as const),
);

test('the check finds commands, and reports unknown ones', () => {
  expect(SHOWN.length).toBeGreaterThan(40);
  expect(unknownIn('list --nonsense')).toEqual(['--nonsense']);
  expect(unknownIn('nonsense')).toEqual(['nonsense']);
});

test('every command and option that the manual shows exists', () => {
  expect(SHOWN.filter(([, line]) => unknownIn(line).length > 0)).toEqual([]);
});
