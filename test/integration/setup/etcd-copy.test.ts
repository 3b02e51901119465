// The scripts with which a recovery reads and rebuilds etcd's data, on a real etcd.
import { mkdtemp, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { keysFor } from '../../../src/core/layout/keys.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { parseCopy, readCopyScript, type Rebuild, rebuildScript } from '../../../src/setup/recover/etcd-copy.ts';

const KEYS = keysFor('/service/', 'shop');
const HOST = { name: 'pg1', address: '127.0.0.1', roles: [] };
const bash = (script: string): Promise<string> => runChecked(['bash', '--norc', '-euo', 'pipefail', '-c', script]);

describe("a copy of etcd's data", { timeout: 120_000 }, () => {
  let dir: string;

  beforeAll(async () => {
    dir = await mkdtemp(join(tmpdir(), 'kornak-etcd-copy-'));
  });
  afterAll(() => rm(dir, { recursive: true }));

  const read = async () => parseCopy(await bash(readCopyScript(KEYS, join(dir, 'data'))), KEYS);
  const rebuild = (changes: Omit<Rebuild, 'host'>) =>
    bash(rebuildScript({ host: HOST, ...changes }, join(dir, 'data')));

  it('is rebuilt with its keys and revisions, beside the old data', async () => {
    expect(await read()).toBeUndefined();
    const puts = { [KEYS.term]: '{"name":"pg2","timeline":4}', [KEYS.failsafe]: '{}' };
    await rebuild({ id: 'a', keepsKeys: false, deletedPrefixes: [], puts });
    await rebuild({ id: 'b', keepsKeys: true, deletedPrefixes: [KEYS.failsafe], puts: { [KEYS.initialize]: "'$7" } });
    expect(await read()).toMatchObject({
      term: { value: { name: 'pg2' }, revision: 2 },
      failsafe: { revision: 0 },
      initialize: { value: "'$7" },
    });
    expect(await readdir(dir)).toEqual(['data', 'data.before-recovery-b']);
  });

  it('is found after an interrupted exchange', async () => {
    await rename(join(dir, 'data'), join(dir, 'data.new'));
    await rebuild({ id: 'c', keepsKeys: true, deletedPrefixes: [], puts: {} });
    expect((await read())?.term.value?.name).toBe('pg2');
  });

  it('counts as missing if it is damaged', async () => {
    await writeFile(join(dir, 'data/member/snap/db'), 'x'.repeat(65_536));
    expect(await read()).toBeUndefined();
  });
});
