// Every `kornakctl …` command and option that the docs show must exist.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { expect, test } from 'vitest';
import { ctlProgram } from '../../../src/cli/program.ts';
import { FakeTerminal } from '../ctl/a-session.ts';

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

const program = ctlProgram({
  terminal: new FakeTerminal(),
  ownVersion: () => '',
  open: () => Promise.reject(new Error('not to be run')),
  done: () => {},
});

/** Optional parts in brackets are checked too. */
function wordsOf(line: string): readonly string[] {
  return line
    .replaceAll(/[[\],]|\.\.\./g, ' ')
    .split(/[\s|]+/)
    .filter((word) => word !== '')
    .flatMap((word) =>
      /^-[A-Za-z]{2,}$/.test(word)
        ? word
            .slice(1)
            .split('')
            .map((letter) => `-${letter}`)
        : word,
    );
}

function unknownIn(line: string): readonly string[] {
  let command: Command = program;
  const unknown: string[] = [];
  const words = [...wordsOf(line)];
  for (let word = words.shift(); word !== undefined && word !== '--'; word = words.shift()) {
    const name = word.split('=')[0] ?? '';
    const option = [...command.options, ...program.options].find(({ long, short }) => long === name || short === name);
    const below: Command | undefined = command.commands.find((each) => each.name() === name);
    if (option !== undefined) {
      if (option.required && !word.includes('=')) words.shift();
    } else if (below !== undefined) command = below;
    else if (word.startsWith('-') || command.commands.length > 0) unknown.push(word);
  }
  return unknown;
}

test('the check finds commands, and reports unknown ones', () => {
  expect(SHOWN.length).toBeGreaterThan(40);
  expect(unknownIn('list --nonsense')).toEqual(['--nonsense']);
  expect(unknownIn('nonsense')).toEqual(['nonsense']);
});

test('every command and option that the manual shows exists', () => {
  expect(SHOWN.filter(([, line]) => unknownIn(line).length > 0)).toEqual([]);
});
