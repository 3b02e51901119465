// Real apt installs from a release's repository, over HTTP and into a private root.
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { createReleaseKey } from '../../lab/debian/signed-repository.ts';
import { findProgram } from '../../src/local/process/launch.ts';
import { privateApt } from '../support/private-apt.ts';

const { writeDeb } = await import(new URL('../../scripts/package/archives.mjs', import.meta.url).href);
const [OWN, OTHER] = process.arch === 'x64' ? ['amd64', 'arm64'] : ['arm64', 'amd64'];
/** Longer than the name field of a tar header. */
const LONG_PATH = `usr/${'directory/'.repeat(12)}file`;

async function published() {
  const dir = mkdtempSync(join(tmpdir(), 'kornak-apt-'));
  const site = join(dir, 'site');
  const key = await createReleaseKey();
  const server = createServer(({ url = '' }, response) => {
    const path = join(site, decodeURIComponent(url));
    if (existsSync(path)) response.end(readFileSync(path));
    else response.writeHead(404).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(async () => {
    server.close();
    await key.remove();
    rmSync(dir, { recursive: true });
  });
  const deb = (version: string, architecture = OWN, content = version): string => {
    const stage = mkdtempSync(join(dir, 'stage-'));
    for (const each of ['DEBIAN', dirname(LONG_PATH)]) mkdirSync(join(stage, each), { recursive: true });
    const control = `Package: kornak\nVersion: ${version}\nArchitecture: ${architecture}\nMaintainer: test\nDescription: test\n more\n`;
    writeFileSync(join(stage, 'DEBIAN/control'), control);
    writeFileSync(join(stage, LONG_PATH), content);
    symlinkSync('usr', join(stage, 'link'));
    writeDeb(stage, `${stage}.deb`, { isFast: true, date: new Date() });
    return `${stage}.deb`;
  };
  const first = deb('1.0.0');
  await key.publish(site, [first]);
  cpSync(join(site, 'kornak.asc'), join(dir, 'trusted.asc'));
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const apt = privateApt(join(dir, 'root'), url, join(dir, 'trusted.asc'));
  const installed = (): string => readFileSync(join(dir, 'root', LONG_PATH.replace('usr', 'link')), 'utf8');
  return { site, key, deb, first, apt, installed };
}

describe.skipIf(['apt-get', 'gpg'].some((name) => findProgram(name) === undefined))('the apt repository', () => {
  test('offers the included versions, and the newest for the architecture as an upgrade', async () => {
    const { site, key, deb, first, apt, installed } = await published();
    expect(await apt('update')).toMatchObject({ code: 0, stderr: '' });
    await key.publish(site, [first, first, deb('1.1.0'), deb('1.2.0', OTHER)]);
    expect(await apt('update')).toMatchObject({ code: 0, stderr: '' });
    expect(await apt('install', 'kornak=1.0.0')).toMatchObject({ code: 0 });
    expect(installed()).toBe('1.0.0');
    expect(await apt('upgrade')).toMatchObject({ code: 0 });
    expect(installed()).toBe('1.1.0');
  });

  test('lets apt refuse a damaged package, and another key', async () => {
    const { site, first, apt } = await published();
    await apt('update');
    writeFileSync(join(site, `pool/kornak_1.0.0_${OWN}.deb`), readFileSync(first).fill(0, 200, 210));
    expect(await apt('install', 'kornak')).toMatchObject({ code: 100, stderr: expect.stringContaining('Hash Sum') });
    const other = await createReleaseKey();
    onTestFinished(() => other.remove());
    await other.publish(site, [first]);
    expect(await apt('update', '--error-on=any')).toMatchObject({
      code: 100,
      stderr: expect.stringContaining('signature'),
    });
  });

  test('refuses two builds of one version', async () => {
    const { site, key, deb, first } = await published();
    await expect(key.publish(site, [first, deb('1.0.0', OWN, 'rebuilt')])).rejects.toThrow('raise the version');
  });
});
