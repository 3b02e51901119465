import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';

const read = (path) => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');
const CONTAINERFILE = read('packaging/container/Containerfile');

test('the image installs the newest package of its architecture, if build/ still has earlier ones', () => {
  const dir = mkdtempSync(join(tmpdir(), 'kornak-packages-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  for (const name of ['0.9.0_amd64', '0.10.0_amd64', '0.11.0_arm64'])
    writeFileSync(join(dir, `kornak_${name}.deb`), '');
  const files = /^ +(.*\/tmp\/packages\/.*) \$PACKAGES/m.exec(CONTAINERFILE)?.[1]?.replace('/tmp/packages', dir);
  const chosen = execFileSync('sh', ['-c', `dpkg() { echo amd64; }; echo ${files}`], { encoding: 'utf8' });
  expect(chosen.trim()).toBe(join(dir, 'kornak_0.10.0_amd64.deb'));
});

test('the compose file needs no variable, builds the image, and publishes changeable ports only on loopback', () => {
  const services = Object.values(parse(read('compose.yaml'), { merge: true }).services);
  expect(read('compose.yaml')).not.toMatch(/\$\{\w+(?:\}|:\?)/);
  expect(services.flatMap(({ build }) => build?.dockerfile ?? [])).toEqual(['packaging/container/Containerfile']);
  const port = expect.stringMatching(/^127\.0\.0\.1:\$\{\w+:-(\d+)\}:\1$/);
  expect(services.flatMap(({ ports = [] }) => ports)).toEqual([port, port, port]);
});

test('the entry point runs after a checkout with the defaults of Git for Windows', () => {
  const dir = mkdtempSync(join(tmpdir(), 'kornak-windows-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  for (const path of ['.gitattributes', 'packaging/container/entrypoint', 'docs/dashboard.png'])
    cpSync(new URL(`../../${path}`, import.meta.url), join(dir, path));
  const git = (...args) => execFileSync('git', ['-c', 'core.autocrlf=true', ...args], { cwd: dir, stdio: 'pipe' });
  git('init');
  git('add', '.');
  git('checkout-index', '--all', '--prefix=clone/');

  expect(execFileSync(join(dir, 'clone/packaging/container/entrypoint'), ['echo', 'ok']).toString()).toBe('ok\n');
  const [before, after] = ['', 'clone'].map((root) => readFileSync(join(dir, root, 'docs/dashboard.png')));
  expect(after.equals(before)).toBe(true);
});

test('the passwords are random at first, and then change only if a variable says so', () => {
  const dir = mkdtempSync(join(tmpdir(), 'kornak-passwords-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const script = read('packaging/container/entrypoint').replace('/etc/kornak/secrets', dir);
  const run = (variables = {}) => {
    const env = { PATH: process.env.PATH, ...variables };
    const output = execFileSync('bash', ['-c', script, 'entrypoint', 'passwords'], { env, encoding: 'utf8' });
    const stored = ['superuser', 'dashboard'].map((name) => readFileSync(join(dir, `${name}.password`), 'utf8').trim());
    expect(stored.filter((password) => output.includes(password))).toEqual([]);
    return stored;
  };
  const [superuser, dashboard] = run();
  expect(superuser).toMatch(/^[\da-f]{32}$/);
  expect(dashboard).not.toBe(superuser);
  expect(run({ KORNAK_SUPERUSER_PASSWORD: '', KORNAK_DASHBOARD_PASSWORD: 'chosen one' })).toEqual([
    superuser,
    'chosen one',
  ]);
});
