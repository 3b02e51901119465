// All shell in the repository is in files that ShellCheck accepts.
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import { parseSync, Visitor } from 'vite';
import { describe, expect, it } from 'vitest';
import { PACKAGE_ROOT } from '../../src/local/paths.ts';
import { findProgram } from '../../src/local/process/launch.ts';

const GENERATED = new Set(['.git', 'build', 'coverage', 'dist', 'node_modules']);
const LINES_MAX = 3;
/** Syntax and commands that SQL, YAML, nftables and help texts do not have. */
const SHELL = new RegExp(
  [
    String.raw`\$\(|"\$\w|; (then|do)\s| && |>&2|/dev/null|\|\| (exit|echo|\{|:)`,
    String.raw`^\s*(\[\[?|cd|chmod|chown|cp|echo|exec|mkdir|mv|printf|rm|runuser|systemctl|touch|trap) `,
  ].join('|'),
  'm',
);

function filesBelow(dir: string): readonly string[] {
  return readdirSync(dir, { withFileTypes: true }).flatMap((entry) => {
    const path = join(dir, entry.name);
    if (GENERATED.has(entry.name)) return [];
    if (entry.isDirectory()) return filesBelow(path);
    return entry.isFile() ? [relative(PACKAGE_ROOT, path)] : [];
  });
}

const FILES = filesBelow(PACKAGE_ROOT);
const read = (path: string): string => readFileSync(join(PACKAGE_ROOT, path), 'utf8');
const sources = (dir: string) => FILES.filter((path) => path.startsWith(dir) && path.endsWith('.ts'));

/** The line numbers of the scripts in strings, and of those that are written as lists of lines. */
function longScripts(source: string): readonly number[] {
  const texts = new Map<unknown, string>();
  const starts: number[] = [];
  const check = (node: { readonly start: number }, text: string): void => {
    texts.set(node, text);
    if (SHELL.test(text) && text.trim().split(/\n+/).length > LINES_MAX) starts.push(node.start);
  };
  new Visitor({
    Literal: (node) => check(node, typeof node.value === 'string' ? node.value : ''),
    TemplateLiteral: (node) => check(node, node.quasis.map(({ value }) => value.raw).join('x')),
    'ArrayExpression:exit'({ elements, start }) {
      if (elements.filter((each) => SHELL.test(texts.get(each) ?? '')).length > LINES_MAX) starts.push(start);
    },
  }).visit(parseSync('source.ts', source).program);
  return starts.map((start) => source.slice(0, start).split('\n').length);
}

it.skipIf(findProgram('shellcheck') === undefined)('ShellCheck accepts every script', () => {
  const scripts = FILES.filter(
    (path) => path.endsWith('.sh') || (!basename(path).includes('.') && /^#!.*\b(ba)?sh\b/.test(read(path))),
  );
  const { status, stdout } = spawnSync('shellcheck', ['--format=gcc', ...scripts], { cwd: PACKAGE_ROOT });
  expect(scripts).toContain('packaging/debian/postinst');
  expect([String(stdout), status]).toEqual(['', 0]);
});

it('every script that the code names exists, and every script is used', () => {
  const scripts = FILES.filter((path) => /^src\/.*\.sh$/.test(path));
  const named = sources('src/')
    .flatMap((path) => [...read(path).matchAll(/\b(script|nodeScript|shellFile)\(\s*'([^']+\.sh)'/g)])
    .map(([, loader, path = '']) => join(loader === 'script' ? 'src/setup' : 'src', path));
  const sourced = scripts.flatMap((path) =>
    [...read(path).matchAll(/^source (\.\S+)$/gm)].map(([, other = '']) => join(path, '..', other)),
  );
  expect(new Set([...named, ...sourced])).toEqual(new Set(scripts));
});

describe(`a script of more than ${LINES_MAX} lines`, () => {
  it.each([
    ['run(`cd ${dir}\none\ntwo\nthree`)', [1]],
    ["\nrun(['cd a', `rm ${b}`, 'c && d', 'echo'.trim(), 'mv e f'])", [2]],
    ['run(`cd ${dir}\none\ntwo`)', []],
    ['run(`SELECT a || b\nFROM c\nWHERE d\nLIMIT 1`)', []],
  ])('is found in %j on the lines %j', (source, lines) => {
    expect(longScripts(source)).toEqual(lines);
  });

  it.each(['src/setup/', 'src/features/backup/'])('is in no string of %s', (dir) => {
    expect(sources(dir).flatMap((path) => longScripts(read(path)).map((line) => `${path}:${line}`))).toEqual([]);
  });
});
