// Every kornakctl command and option that Kornak advises must exist.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { ERROR_AREAS } from '../../../src/errors/catalog.ts';
import { type Problem, replaceHints } from '../../../src/errors/problem.ts';
import { SETUP_HINTS } from '../../../src/errors/setup-hints.ts';
import { adviceFor } from '../../../src/features/health/advice.ts';
import { CONDITION_NAMES, CONDITIONS } from '../../../src/features/health/catalog.ts';
import { withSecondHint } from '../../../src/features/repository/second-texts.ts';
import { ANY_WORDS, unknownIn } from '../../support/ctl-commands.ts';
import { CAUSES, snapshotAfter } from '../../support/health-cases.ts';

const ROOT = join(import.meta.dirname, '../../..');

/** What follows `kornakctl` in quotes, after a colon, or in a text that is a command. */
function commandsIn(text: string): readonly string[] {
  const quoted = text.matchAll(/"kornakctl (?!\()([^"\n]*)/g);
  const bare = text.matchAll(/(?:^|`|: |<code>|\)" )kornakctl (?!\()([^`<\\\n]*)/g);
  return [...quoted, ...bare].map(([, line = '']) => line.replaceAll(/'[^']*'/g, 'TEXT').replace(/'.*/, ''));
}

function wrongIn(lines: readonly string[]): readonly string[] {
  return [...new Set(lines)].filter((line) => unknownIn(line).length > 0);
}

function everyProblem(): readonly Problem[] {
  return ERROR_AREAS.flatMap(({ errors }) => Object.values(errors)).map((error) => {
    const { message, hint } = error.template;
    const names = [...`${message} ${hint}`.matchAll(/\{(\w+)\}/g)].map(([, name]) => [name, ANY_WORDS]);
    return (error as unknown as (values: object) => Problem)(Object.fromEntries(names));
  });
}

test('a command or an option that does not exist is found', () => {
  const text = 'run "kornakctl list", "kornakctl database explode" or "kornakctl list --all-of-it"';
  expect(wrongIn(commandsIn(text))).toEqual(['database explode', 'list --all-of-it']);
});

describe.each([
  ['by hand', false],
  ['from setup', true],
])('on a cluster %s', (_, isFromSetup) => {
  test('the hints of errors, for either backup repository', () => {
    replaceHints(isFromSetup ? SETUP_HINTS : {});
    onTestFinished(() => replaceHints({}));
    const problems = everyProblem();
    const texts = [...problems, ...problems.map(withSecondHint)].flatMap(({ message, hint }) => [message, hint]);
    expect(texts.filter((text) => /\{\w+\}/.test(text))).toEqual([]);
    expect(texts.flatMap(commandsIn).length).toBeGreaterThan(300);
    expect(wrongIn(texts.flatMap(commandsIn))).toEqual([]);
  });

  test.each(CONDITION_NAMES)('the advice for %s', (name) => {
    const snapshot = { ...snapshotAfter(CAUSES[name]), isFromSetup };
    const found = CONDITIONS[name].detect(snapshot).flatMap(({ symptoms }) => symptoms);
    // A symptom without a fix gets the condition's hint.
    const advice = [{}, ...found].map((symptom) => adviceFor(name, symptom, snapshot.cluster));
    expect(wrongIn(advice.flatMap(({ fix, commands }) => [fix, ...commands]).flatMap(commandsIn))).toEqual([]);
  });
});

/** Without comments, and with `ANY_WORDS` for each value that is put into a text. */
function textsOf(source: string): string {
  return source
    .replaceAll(/^\s*(\/\/|\/?\*|#).*$/gm, '')
    .replaceAll(/\$?\{(?:[^{}\n]|\{[^{}\n]*\})*\}(?<=kornakctl [^\n]*)/g, (value, at: number, all: string) =>
      all[at - 1] === ' ' ? ANY_WORDS : '',
    );
}

/** The words of `ctl('backup', 'create', cluster)` and the like, up to the first argument that is neither a text nor a name. */
function builtCommandsIn(source: string): readonly string[] {
  const calls = source.matchAll(/\b(?:ctl\(|kornakctl\(|Command\(\s*'kornakctl',)((?:\s*(?:'[^'\n]*'|[\w.]+)[,)])+)/g);
  return [...calls].map(([, words = '']) =>
    [...words.matchAll(/'([^']*)'|[\w.]+/g)].map(([, text = ANY_WORDS]) => text.replaceAll(' ', '_')).join(' '),
  );
}

// Most other advice needs a situation that no single test can stage, so it is read from the source.
test.each(['src', 'web/src'])('the other advice in %s', (folder) => {
  const sources = readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.(tsx?|sh)$/.test(name))
    .map((name) => readFileSync(join(ROOT, folder, name), 'utf8'))
    .filter((source) => source.includes('ctl'));
  const lines = sources.flatMap((source) => [...commandsIn(textsOf(source)), ...builtCommandsIn(source)]);
  expect(lines).not.toEqual([]);
  expect(wrongIn(lines)).toEqual([]);
});
