import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, test } from 'vitest';
import { binDirOf } from '../../support/postgres-versions.ts';
import { DemoRig, lastLine } from './demo-rig.ts';

/** Where .ci/run installs it. */
const NODE_24_BIN = '/opt/kornak-test/node-24/bin';
const RECOVERED = /^demo: recovered=yes outage=\d+\.\d\ds acknowledged=\d+ lost=0 streaming=2\/2 errors=\d+$/;
const FAILOVER = 'wait 1; kill-leader; wait 10; restore; wait 1; quit';

test('the leader dies, the cluster recovers, and the old leader comes back as a replica', async () => {
  const demo = new DemoRig();
  const { code, text } = await demo.run('--script', FAILOVER);
  expect(lastLine(text), text).toMatch(RECOVERED);
  expect(code).toBe(0);
  expect(demo.leftProcesses()).toEqual([]);
  expect(existsSync(demo.dir)).toBe(false);
});

test('the same failover works on Node.js 24 with PostgreSQL 18', async ({ skip }) => {
  const node = join(NODE_24_BIN, 'node');
  skip(!existsSync(node), 'Node.js 24 is not installed');
  const demo = new DemoRig({ node, binDirs: [NODE_24_BIN, binDirOf(18) ?? skip('PostgreSQL 18 is not installed')] });
  const { code, text } = await demo.run('--keep', '--script', FAILOVER);
  expect(lastLine(text), text).toMatch(RECOVERED);
  expect(code).toBe(0);
  const files = readdirSync(demo.dir, { recursive: true, encoding: 'utf8' });
  const versions = files
    .filter((file) => basename(file) === 'PG_VERSION')
    .map((file) => readFileSync(join(demo.dir, file), 'utf8'));
  expect(new Set(versions)).toEqual(new Set(['18\n']));
});

test('a demo that cannot start reports why and changes nothing', async () => {
  const demo = new DemoRig();
  const { code, text } = await demo.run('--dir', '/proc', '--script', 'quit');
  expect(code).toBe(3);
  expect(text).toContain('error KN9101: /proc ');
  expect(lastLine(text)).toBe('demo: recovered=no outage=0.00s acknowledged=0 lost=unknown streaming=0/0 errors=0');
});
