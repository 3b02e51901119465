// The launcher of kornakctl, with the bytecode that it keeps between runs.
import {
  chmodSync,
  chownSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { buildScratchPackage, type ScratchPackage } from './scratch-package.ts';

let scratch: ScratchPackage;
let dir: string;

const script = (word: string): string => `(function () { return { main() { console.log('${word}'); return 7; } }; })`;
const cacheFile = (): string => join(dir, readdirSync(dir)[0] ?? 'missing');
/** A file that is written again gets another inode. */
const cacheInode = (): number => statSync(cacheFile()).ino;

function ctl(args = ['doctor'], env = {}): string {
  const options = { env: { TMPDIR: scratch.root, ...env } };
  const { status, stdout, stderr } = scratch.run(join(scratch.root, 'bin/kornakctl'), args, options);
  expect({ status, stderr }).toEqual({ status: 7, stderr: '' });
  return stdout.trim();
}

beforeEach(() => {
  scratch = buildScratchPackage(['bin']);
  scratch.write('dist/cli/main.js', '');
  scratch.write('dist/bundle/cli.cjs', script('every'));
  scratch.write('dist/bundle/list.cjs', script('list'));
  dir = join(scratch.root, `kornak-code-cache-${process.geteuid?.()}`);
});

afterEach(() => {
  scratch.remove();
});

test('each command writes the cache once, and only its owner can use it', () => {
  ctl();
  const first = cacheInode();
  expect([statSync(dir).mode & 0o777, statSync(cacheFile()).mode & 0o777]).toEqual([0o700, 0o600]);
  expect([ctl(), cacheInode()]).toEqual(['every', first]);
  ctl(['version']);
  expect(cacheInode()).not.toBe(first);
});

test('a new script of the same length does not run the old bytecode', () => {
  ctl();
  scratch.write('dist/bundle/cli.cjs', script('other'));
  expect(ctl()).toBe('other');
});

const untrusted: Readonly<Record<string, (file: string) => void>> = {
  'is empty': (file) => writeFileSync(file, ''),
  'is damaged': (file) => writeFileSync(file, readFileSync(file, 'latin1').replace('every', 'wrong'), 'latin1'),
  'others can write': (file) => chmodSync(file, 0o666),
  ...(process.geteuid?.() === 0 && { 'another user owns': (file: string) => chownSync(file, 65_534, 65_534) }),
};

test.each(Object.entries(untrusted))('a cache file that %s is replaced', (_, spoil) => {
  ctl();
  const first = cacheInode();
  spoil(cacheFile());
  expect(ctl()).toBe('every');
  expect(cacheInode()).not.toBe(first);
});

test('a directory that others can write is not used', () => {
  mkdirSync(dir);
  chmodSync(dir, 0o777);
  expect([ctl(), readdirSync(dir)]).toEqual(['every', []]);
});

test('a link in place of the directory is not followed', () => {
  mkdirSync(`${dir}-target`, { mode: 0o700 });
  symlinkSync(`${dir}-target`, dir);
  expect([ctl(), readdirSync(dir)]).toEqual(['every', []]);
});

test.each([{ TMPDIR: '/no/such/directory' }, { NODE_DISABLE_COMPILE_CACHE: '1' }])(
  'runs without a cache: %o',
  (env) => {
    const before = scratch.list();
    expect([ctl(['doctor'], env), scratch.list()]).toEqual(['every', before]);
  },
);

test.each([
  ['list', 'list'],
  ['-c a.yml -k --dcs-url=etcd3://a list -e', 'list'],
  ['history', 'list'],
  ['-c list doctor', 'every'],
  ['backup list', 'every'],
  ['--help list', 'every'],
])('kornakctl %s starts the bundle for %s', (line, bundle) => {
  expect(ctl(line.split(' '))).toBe(bundle);
});
