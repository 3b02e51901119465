import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { installSeedingInitdb } from '../../../lab/cluster/seed.ts';
import { runChecked } from '../../../src/local/process/run.ts';

/** Writes its own pid into the data directory, to distinguish a copy from a new run. */
const FAKE_INITDB = `#!/bin/sh
for arg; do case $arg in --version) exec echo 15 ;; --pgdata=*) echo $$ > "\${arg#*=}/made-by" ;; esac; done
`;

let dir: string;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'kornak-seed-'));
  mkdirSync(join(dir, 'bin'));
  writeFileSync(join(dir, 'bin/initdb'), FAKE_INITDB, { mode: 0o755 });
});

afterEach(() => rmSync(dir, { recursive: true, force: true }));

async function initdb(scope: string, ...args: readonly string[]): Promise<string> {
  const data = mkdtempSync(join(dir, 'data-'));
  const program = `${dir}/bin/${await installSeedingInitdb(dir, scope)}`;
  await runChecked([program, ...args, `--pgdata=${data}`], { env: { TMPDIR: dir } });
  return readFileSync(join(data, 'made-by'), 'utf8');
}

test('a second cluster with the same options is copied from the first', async () => {
  expect(await initdb('demo', '--data-checksums')).toBe(await initdb('demo', '--data-checksums'));
});

test('another scope or other options get their own initdb run', async () => {
  const runs = [await initdb('demo'), await initdb('other'), await initdb('demo', '--data-checksums')];
  expect(new Set(runs).size).toBe(3);
});

test('--sync-only always runs the real initdb, because it is given a directory with data', async () => {
  expect(await initdb('demo', '--sync-only')).not.toBe(await initdb('demo', '--sync-only'));
});
