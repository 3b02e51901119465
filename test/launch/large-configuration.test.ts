// These need the built programs: a reload starts a worker thread from dist/, and ulimit applies to a whole process.
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, expect, test } from 'vitest';
import { AGENT_ERRORS } from '../../src/errors/agent.ts';
import { LEAST } from '../unit/config/written-config.ts';

const root = resolve(import.meta.dirname, '../..');
const dir = mkdtempSync(join(tmpdir(), 'kornak-large-'));
const file = join(dir, 'member.yml');
afterAll(() => rmSync(dir, { recursive: true }));

/** Runs Node.js with 4 GB of address space. Rejects unless it exits with 0. */
function limited(...args: readonly string[]): Promise<{ stdout: string; stderr: string }> {
  return promisify(execFile)('bash', ['-c', 'ulimit -v 4000000 && exec "$@"', '-', process.execPath, ...args]);
}

/** Prints what a reload applied or why it failed, and whether the main thread loaded the YAML parser. */
const RELOAD = `
  const { reload } = await import(${JSON.stringify(join(root, 'dist/agent/settings/reload.js'))});
  const apply = async ({ map }) => console.log(map.tags.b1499);
  await reload([process.argv[2]], apply, { log() {} }).catch(({ message }) => console.log(message));
  const { cache } = (await import('node:module')).createRequire(import.meta.url);
  console.log(Object.keys(cache).some((path) => path.includes('/node_modules/yaml/')));
`;

test.each([
  ['', 'v1499'],
  ['  c: *missing\n', AGENT_ERRORS.reloadInvalid().message],
])('a reload parses 1500 anchors outside the thread that renews the lease (%j)', async (last, expected) => {
  const tags = Array.from({ length: 1500 }, (_, i) => `  a${i}: &a${i} v${i}\n  b${i}: *a${i}\n`).join('');
  writeFileSync(file, `${LEAST}tags:\n${tags}${last}`);
  writeFileSync(join(dir, 'reload.mjs'), RELOAD);
  expect((await limited(join(dir, 'reload.mjs'), file)).stdout).toBe(`${expected}\nfalse\n`);
});

test('validation reaches etcd under an address space limit', async () => {
  const etcd = createServer((_, response) => response.end('{"etcdserver":"3.5.0"}')).listen(0, '127.0.0.1');
  await once(etcd, 'listening');
  try {
    const { port } = etcd.address() as AddressInfo;
    writeFileSync(file, LEAST.replace('10.0.0.9:2379', `127.0.0.1:${port}`).replace('/data/pg', join(dir, 'pg')));
    expect((await limited(join(root, 'bin/kornak'), '--validate-config', '--strict', '-i', file)).stderr).toBe('');
  } finally {
    etcd.close();
  }
});
