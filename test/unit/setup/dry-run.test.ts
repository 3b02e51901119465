import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { runCtl } from '../ctl/run-ctl.ts';

/** Logs each script instead of running it, and answers like a bare machine. */
const SSH = String.raw`#!/bin/bash
script=$(/bin/cat)
echo "$script" >> "$0.log"
echo kornak-setup-started
case $script in
  *host-facts.sh*) printf '\n%s' @@os debian 12 Debian @@systemd yes @@architecture amd64 @@addresses 10.0.0.1 \
    @@hardware 8000000 4 100000000000 90000000000 max 0 @@missingRepositories /mnt/backups ;;
  *dpkg-deb*--show*) printf 'kornak %s amd64' "$(<"$0.version")" ;;
  *EPOCHREALTIME*) LC_ALL=C; echo "$EPOCHREALTIME" ;;
esac
`;

function bareMachine(settings = '', packageVersion = '0.13.0') {
  const dir = mkdtempSync(join(tmpdir(), 'kornak-dry-run-'));
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(dir, { recursive: true });
  });
  const file = join(dir, 'cluster.yml');
  const deb = join(dir, 'kornak.deb');
  const log = join(dir, 'ssh.log');
  writeFileSync(join(dir, 'ssh'), SSH, { mode: 0o755 });
  writeFileSync(file, `cluster: shop\nnodes: {n1: 10.0.0.1}\n${settings}`);
  writeFileSync(deb, '');
  writeFileSync(join(dir, 'ssh.version'), packageVersion);
  vi.stubEnv('PATH', dir);
  return { dir, file, deb, log };
}

test.each([
  ['/mnt/backups', true],
  ['/mnt/other', false],
])(
  'a plan with backups in %s succeeds, and warns if the directory is missing',
  async (path, warns) => {
    const { file, deb } = bareMachine(`backup: {repository: {path: ${path}}}`);
    const { code, session } = await runCtl(['setup', 'plan', file, '--package', deb]);
    expect(code, session.terminal.talkLines.join('\n')).toBe(0);
    expect(session.terminal.text.includes(`Warning: The backup directory ${path} does not exist on n1`)).toBe(warns);
  },
  120_000,
);

test('"setup apply --dry-run" runs only the scripts of "setup plan", and writes no file, even with --force', async () => {
  const { dir, file, deb, log } = bareMachine();
  const scriptsOf = async (...words: readonly string[]): Promise<string> => {
    writeFileSync(log, '');
    const { code, session } = await runCtl(['setup', ...words, file, '--package', deb]);
    expect(code, session.terminal.talkLines.join('\n')).toBe(0);
    expect(session.terminal.text).toMatch(/for shop: \d+ steps/);
    return readFileSync(log, 'utf8');
  };
  expect(await scriptsOf('apply', '--dry-run', '--force')).toBe(await scriptsOf('plan'));
  expect((await runCtl(['setup', 'plan', file, '--package', deb, '--exit-code'])).code).toBe(3);
  expect(readdirSync(dir).toSorted()).toEqual(['cluster.yml', 'kornak.deb', 'ssh', 'ssh.log', 'ssh.version']);
}, 120_000);

test('a plan refuses a package file that is too old', async () => {
  const { file, deb } = bareMachine('', '0.12.0');
  const { code, session } = await runCtl(['setup', 'plan', file, '--package', deb]);
  expect(code).toBe(1);
  expect(session.terminal.talkLines.join('\n')).toMatch(/KN0885.*version 0\.12\.0/);
}, 120_000);
