// kornakctl -c cluster.yml, with stand-ins for ssh and for kornakctl on the nodes. long/setup/install has the real ones.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { ownVersion } from '../../src/client/own-version.ts';

const ROOT = join(import.meta.dirname, '../..');
const NODE_CTL = `#!/bin/bash
cd "$HOST_DIR"
echo "$*" >>starts
[ "$1" != --version ] || exec cat version
[ "$3" != history ] || { [ ! -e isolated ] && echo table && [ ! -e empty ]; exit; }
shift 3
source ../command`;
let dir = '';

function write(name: string, text = ''): void {
  mkdirSync(dirname(join(dir, name)), { recursive: true });
  writeFileSync(join(dir, name), text, { mode: 0o755 });
}
const read = (name: string): string => readFileSync(join(dir, name), 'utf8');
const remove = (name: string): void => rmSync(join(dir, name), { recursive: true });

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'kornak-remote-'));
  mkdirSync(join(dir, 'run'));
  write('bin/ssh', readFileSync(join(ROOT, 'test/support/fake-ssh.sh'), 'utf8'));
  write('bin/sudo', '#!/bin/sh\nshift; exec "$@"');
  write('bin/systemctl', '#!/bin/sh\ntest ! -e "$HOST_DIR/stopped"');
  write('bin/kornakctl', NODE_CTL);
  write('command', 'basename "$PWD"');
  const nodes = [1, 2, 3].map((n) => `  pg${n}: {address: 192.0.2.${n}, ssh_host: pg${n}}\n`);
  write('cluster.yml', `cluster: shop\nnodes:\n${nodes.join('')}`);
  for (const host of ['pg1', 'pg2', 'pg3']) {
    write(`${host}/setup.json`, JSON.stringify({ cluster: 'shop', host }));
    write(`${host}/kornak.yml`);
    write(`${host}/version`, `kornakctl version ${ownVersion()}`);
  }
});
afterEach(() => remove(''));

function start(script: string) {
  const env = { ...process.env, HOSTS: dir, PATH: `${dir}/bin:${process.env['PATH']}`, CTL: `${ROOT}/bin/kornakctl` };
  const child = spawn('bash', ['-c', script.replace('ctl ', '"$CTL" -c cluster.yml ')], { cwd: dir, env });
  const output = { stdout: '', stderr: '' };
  child.stdin.end();
  for (const name of ['stdout', 'stderr'] as const) child[name].on('data', (chunk) => (output[name] += String(chunk)));
  return { child, ended: once(child, 'close').then(() => ({ code: child.exitCode, ...output })) };
}
const run = (script: string) => start(script).ended;

test('input, both outputs and the exit code pass through, without the login message', async () => {
  write('command', 'read -r answer; echo "got $answer"; echo failed >&2; exit 1');
  expect(await run('echo y | ctl restart shop --json')).toEqual({ code: 1, stdout: 'got y\n', stderr: 'failed\n' });
  expect(readdirSync(join(dir, 'run'))).toEqual([]);
});

test('list leaves standard input to the next command', async () => {
  expect(await run('echo next | { ctl list; cat; }')).toEqual({ code: 0, stdout: 'pg1\nnext\n', stderr: '' });
});

test('arguments arrive unchanged, and neither they nor the password are on the command line of ssh', async () => {
  const sql = `select 'hunter2', "é" $(id) \`id\` \\\n;`;
  write('sql', sql);
  write('command', 'printf "%s|" "$2" "$PGPASSWORD"');
  expect((await run('PGPASSWORD=hunter2 ctl query -c "$(cat sql)"')).stdout).toBe(`--command=${sql}|hunter2|`);
  expect(read('command-lines')).not.toContain('hunter2');
});

test.each([
  ['is down', () => remove('pg1')],
  ['cannot read etcd', () => write('pg1/isolated')],
  ['has no running agent', () => write('pg1/stopped')],
  ['has an older release', () => write('pg1/version', 'kornakctl version 0.2.0')],
  ['belongs to another cluster', () => write('pg1/setup.json', '{"cluster": "other", "host": "pg1"}')],
  ['was left out by a recovery', () => write('pg3/recovery.json', '{"id": "a", "lost": [{"address": "192.0.2.1"}]}')],
])('the first node is passed over if it %s', { timeout: 18_000 }, async (_name, cause) => {
  cause();
  expect(await run('ctl pause')).toMatchObject({ code: 0, stdout: 'pg2\n' });
  expect(await run('ctl list')).toMatchObject({ code: 0, stdout: 'pg2\n' });
});

test('for a command that only reads, kornakctl starts only on the first node, if that is healthy', async () => {
  write('package.json', JSON.stringify({ version: ownVersion() }, undefined, 2));
  expect(await run('ctl list')).toEqual({ code: 0, stdout: 'pg1\n', stderr: '' });
  expect(read('pg1/starts')).toMatch(/^.* history\n.* list\n$/);
  expect([...readdirSync(join(dir, 'pg2')), ...readdirSync(join(dir, 'pg3'))]).not.toContain('starts');
});

test('a node whose etcd has lost the cluster is preferred to one that cannot read etcd', async () => {
  write('pg1/isolated');
  write('pg2/empty');
  write('pg3/isolated');
  expect(await run('ctl pause')).toMatchObject({ code: 0, stdout: 'pg2\n' });
});

test('a node with an older release gets the option to exit with 1 after a refusal', async () => {
  await run('ctl pause');
  expect(read('pg1/starts')).toContain('--strict-exit pause');
});

test('a command that only reads finds the one node that can read etcd', async () => {
  write('pg1/isolated');
  write('pg2/isolated');
  expect(await run('ctl list')).toMatchObject({ code: 0, stdout: 'pg3\n' });
});

test.each(['list', 'pause'])('%s does not run if it cannot be sent to the node', async (command) => {
  write('bin/base64', '#!/bin/sh\necho "No space left on device" >&2; exit 1');
  const { code, stdout, stderr } = await run(`ctl ${command}`);
  expect([code, stdout, stderr]).toEqual([1, '', expect.stringMatching(/KN2033.*No space left/)]);
});

test('a command that only reads does not wait for a silent node', { timeout: 18_000 }, async () => {
  write('pg1/silent');
  expect(await run('ctl list')).toMatchObject({ code: 0, stdout: 'pg2\n' });
});

test('a change runs on the next node once the wait for a silent one has ended', { timeout: 90_000 }, async () => {
  write('pg1/silent');
  expect(await run('ctl pause')).toMatchObject({ code: 0, stdout: 'pg2\n' });
});

test('--on never falls back to another node, and check then reports UNKNOWN', async () => {
  expect((await run('ctl --on pg3 list')).stdout).toBe('pg3\n');
  remove('pg3');
  const { code, stdout } = await run('ctl --on pg3 check');
  expect(stdout).toMatch(/^UNKNOWN .*No route to host.*KN2030.*\n$/);
  expect(code).toBe(3);
});

test('a change whose connection is lost is not repeated', async () => {
  write('command', 'echo ran >>../runs; exit 255');
  const { code, stdout } = await run('ctl pause --json');
  expect([code, JSON.parse(stdout), read('runs')]).toMatchObject([1, { ok: false, code: 'KN2031' }, 'ran\n']);
});

test.each([
  ['SIGINT', 130],
  ['SIGKILL', null],
] as const)('%s ends the command on the node', async (signal, code) => {
  write('command', 'echo started; exec sleep 50');
  const { child, ended } = start('exec ctl logs -f');
  await once(child.stdout, 'data');
  child.kill(signal);
  expect(await ended).toMatchObject({ code });
  await expect.poll(() => readdirSync(join(dir, 'run')), { timeout: 10_000 }).toEqual([]);
});

test('a slow reader gets all output, and one that leaves ends the command', async () => {
  write('command', 'head -c 3000000 /dev/zero');
  expect((await run('ctl logs | { sleep 1; wc -c; }')).stdout).toBe('3000000\n');
  write('command', 'exec yes');
  expect((await run('ctl logs -f | head -1')).stdout).toBe('y\n');
});

test('a local file is read here', async () => {
  write('my change.yml', 'ttl: 40\n');
  write('command', 'cat "$(echo "$2" | cut -d= -f2)"');
  expect((await run('ctl edit-config --apply "my change.yml"')).stdout).toBe('ttl: 40\n');
});

test('generated files arrive here, and replace others only with --force', async () => {
  write('command', 'for out; do :; done; mkdir -p "$out/sub"; echo a >"$out/a"; echo b >"$out/sub/b"; echo Wrote');
  write('out/a', 'mine');
  expect(await run('ctl monitoring generate out')).toMatchObject({ code: 1, stdout: '' });
  expect(read('out/a')).toBe('mine');
  expect(await run('ctl monitoring generate out --force')).toMatchObject({ code: 0, stdout: 'Wrote\n' });
  expect([read('out/a'), read('out/sub/b'), readdirSync(join(dir, 'run'))]).toEqual(['a\n', 'b\n', []]);
});

test('a local command contacts no host', async () => {
  expect((await run('ctl alerts runbook no_primary')).stdout).toContain('no_primary');
  expect(readdirSync(dir)).not.toContain('command-lines');
});
