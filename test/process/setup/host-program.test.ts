// The real program and its launcher, on a host that has only Node.js, and a /run of its own.
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { describe, expect, test } from 'vitest';
import { CREATE_ROLES, QUERY_SERVER } from '../../../src/setup/adopt/old-server.ts';
import { HostSession, tryCall } from '../../../src/setup/remote/call-host.ts';
import { rootShell } from '../../../src/setup/remote/shell.ts';
import { scratchDirectory } from '../../support/restores.ts';

function aHost(mount = 'mount --bind "$0/run" /run') {
  const dir = scratchDirectory('run');
  const link = `mount -t tmpfs bin /usr/local/sbin && ln -s ${process.execPath} /usr/local/sbin/node`;
  const start = `${mount} && ${link} && exec sh -c "$1"`;
  const shell = rootShell((command) => ['unshare', '--mount', 'sh', '-c', start, dir, command]);
  const host = { name: 'n1', address: '10.0.0.1', roles: [] };
  const server = { dataDir: dir, stateDir: dir, version: 15, port: 1, systemId: '1', password: '' };
  return { dir, target: { host, shellFor: () => shell }, request: { ...server, query: '', statements: [] } };
}

describe.skipIf(spawnSync('unshare', ['--mount', 'true']).status !== 0)("setup's program", () => {
  test("is uploaded once into a private directory, and gives up root's rights", async () => {
    const { dir, target, request } = aHost();
    const programs = `${dir}/run/kornak-setup-programs`;
    const inodes = (): number[] => readdirSync(programs).map((name) => statSync(`${programs}/${name}`).ino);
    writeFileSync(`${dir}/postmaster.pid`, '', { mode: 0o640 });
    const ask = async (): Promise<string> => JSON.stringify(await tryCall(target, QUERY_SERVER, request));
    for (const answer of await Promise.all([ask(), ask()])) expect(answer).toContain('EACCES');
    const [first] = inodes();
    expect(await ask()).toContain('EACCES');
    expect(inodes()).toEqual([first]);
    expect(statSync(programs)).toMatchObject({ uid: 0, mode: 0o40700 });
  });

  test.each([false, true])('holds the lock until a change has ended (connection lost: %s)', async (isLost) => {
    const { dir, target, request } = aHost();
    const isLocked = (): boolean => spawnSync('flock', ['-n', `${dir}/run/kornak-setup.lock`, 'true']).status !== 0;
    spawnSync('mkfifo', ['-m', '644', `${dir}/postmaster.pid`]);
    const session = new HostSession(target);
    const result = session.try(CREATE_ROLES, request);
    const pidFile = await open(`${dir}/postmaster.pid`, 'w');
    if (isLost) session.close();
    if (isLost) await result;
    expect(isLocked()).toBe(true);
    await pidFile.close();
    expect((await result).kind).toBe(isLost ? 'unknown' : 'failed');
    await expect.poll(isLocked, { timeout: 5_000 }).toBe(false);
  });

  test('says why it could not start', async () => {
    const { target, request } = aHost('mount -t tmpfs -o size=64k run /run');
    expect(JSON.stringify(await tryCall(target, QUERY_SERVER, request))).toMatch(/notStarted.*No space left.*KN0864/);
  });
});

test('the program needs no script of its build, which a host with another release would lack', () => {
  const text = readFileSync(new URL('../../../dist/bundle/setup-host.cjs', import.meta.url), 'utf8');
  expect(text.match(/function (shellFile|packageRoot)\b/g)).toBeNull();
});
