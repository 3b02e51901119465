// What differs on a control machine that is not Linux. Every download is from a mirror on loopback.
import { once } from 'node:events';
import { existsSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { run } from '../../src/local/process/run.ts';
import { mirrorNode } from '../support/node-mirror.ts';
import { buildScratchPackage } from './scratch-package.ts';
import { repository } from './scratch-repo.ts';

const ADD_RUNTIME = `import { chooseRuntime } from './scripts/package/node-runtime.mjs';
const add = await chooseRuntime({}, import.meta.dirname + '/build', (url) => console.log(url));
await add(import.meta.dirname);`;

const nodeOn = (platform: string): string[] => [
  process.execPath,
  `--import=data:text/javascript,Object.defineProperty(process,'platform',{value:'${platform}'})`,
];

async function laptop(respond = (response: ServerResponse, archive: Buffer): unknown => response.end(archive)) {
  const scratch = buildScratchPackage(['bin', 'scripts']);
  onTestFinished(() => scratch.remove());
  const { root } = scratch;
  symlinkSync(join(repository, 'node_modules'), join(root, 'node_modules'));
  scratch.write('add-runtime.mjs', ADD_RUNTIME);
  scratch.write('program', 'Node.js for Linux');
  const path = mirrorNode(root, root, join(root, 'program'));
  const requests: unknown[] = [];
  const server = createServer((request, response) => {
    requests.push(request.url);
    respond(response, readFileSync(join(root, path)));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const mirror = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const env = { PATH: root, NODEJS_ORG_MIRROR: `${mirror}/` };
  const start = (script = 'add-runtime.mjs', ...args: string[]) =>
    run([...nodeOn('darwin'), join(root, script), ...args], { env });
  return { root, path, requests, start, offer: `${mirror}${path}\n` };
}

test('Node.js is offered and downloaded once, and again if the copy is damaged', async () => {
  const { root, path, requests, start, offer } = await laptop();
  expect(await start()).toEqual({ code: 0, stdout: offer, stderr: '' });
  expect(readFileSync(join(root, 'usr/lib/kornak/node/bin/kornak-node'), 'utf8')).toBe('Node.js for Linux');
  expect(await start()).toMatchObject({ code: 0, stdout: '' });
  writeFileSync(join(root, 'build', path.replace(/.*\//, '')), 'damaged');
  expect(await start()).toMatchObject({ code: 0, stdout: offer });
  expect(requests).toEqual([path, path]);
});

test('without a terminal, the build only names the download', async () => {
  const { requests, start, offer } = await laptop();
  const stderr = expect.stringContaining('--node download');
  expect(await start('scripts/package.mjs')).toEqual({ code: 3, stdout: offer, stderr });
  expect(requests).toEqual([]);
});

test('an archive with the pinned name is verified too', async () => {
  const { root, path, start } = await laptop();
  writeFileSync(join(root, path), 'damaged');
  const stderr = expect.stringContaining('SHA-256');
  expect(await start('scripts/package.mjs', '--node', join(root, path))).toMatchObject({ code: 1, stderr });
});

test.each<[string, (response: ServerResponse, archive: Buffer) => unknown]>([
  ['its SHA-256 is', (response, archive) => response.end(archive.subarray(0, -1))],
  ['HTTP status 404', (response) => response.writeHead(404).end()],
  ['could not download', (response, archive) => response.write(archive.subarray(0, 9), () => response.destroy())],
])('a failed download says "%s", and is not kept', async (message, respond) => {
  const { root, start } = await laptop(respond);
  expect(await start()).toMatchObject({ code: 1, stderr: expect.stringMatching(`Error: .*${message}`) });
  expect(existsSync(join(root, 'build'))).toBe(false);
});

test.each([
  ['win32', 'bin/kornakctl', 'WSL'],
  ['win32', 'scripts/prepare.mjs', 'WSL'],
  ['win32', 'scripts/launch.mjs', 'WSL'],
  ['darwin', 'scripts/launch.mjs', 'need Linux'],
  ['darwin', 'bin/kornak', 'need Linux'],
])('on %s, %s says "%s"', async (platform, script, message) => {
  const scratch = buildScratchPackage(['bin', 'scripts']);
  onTestFinished(() => scratch.remove());
  const result = await run([...nodeOn(platform), join(scratch.root, script)], { env: { PATH: scratch.root } });
  expect(result).toMatchObject({ code: 1, stderr: expect.stringContaining(message) });
});
