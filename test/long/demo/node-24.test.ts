// The demo's failover on the Node.js that the package ships.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, test } from 'vitest';
import { DemoRig, lastLine, RECOVERED } from '../../integration/demo/demo-rig.ts';
import { binDirOf } from '../../support/postgres-versions.ts';

/** Where .ci/run installs it. */
const NODE_24_BIN = '/opt/kornak-test/node-24/bin';
const FAILOVER = 'wait 1; kill-leader; wait 10; restore; wait 1; quit';

test('a failover works on Node.js 24 with PostgreSQL 18', async ({ skip }) => {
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
