import { existsSync } from 'node:fs';
import { mkdtemp, readdir, readFile, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { run, runChecked } from '../../../src/local/process/run.ts';

const NEEDED = ['/usr/bin/systemd-analyze', '/usr/sbin/haproxy', '/usr/sbin/pgbouncer', '/usr/sbin/nft'];

describe('kornakctl setup init and render', () => {
  let dir = '';

  beforeAll(async () => {
    dir = await mkdtemp(join(tmpdir(), 'kornak-render-'));
    const file = join(dir, 'cluster.yml');
    await runChecked(['kornakctl', 'setup', 'init', file]);
    await runChecked(['kornakctl', 'setup', 'render', file, '--out', join(dir, 'out')]);
  });
  afterAll(() => rm(dir, { recursive: true }));

  it('keeps secrets in private directories, and gives each host only its own keys', async () => {
    for (const path of ['my-cluster.secrets', 'out/node-1'])
      expect((await stat(join(dir, path))).mode & 0o777).toBe(0o700);
    for (const key of ['ca.key', 'hosts/node-2/restapi.key']) {
      const line = (await readFile(join(dir, 'my-cluster.secrets', key), 'utf8')).split('\n')[2] ?? '';
      expect(await run(['grep', '-rlF', '--', line, join(dir, 'out/node-1')])).toMatchObject({ code: 1, stdout: '' });
    }
  });

  it('overwrites neither a cluster file nor an output directory', async () => {
    const file = join(dir, 'cluster.yml');
    expect((await run(['kornakctl', 'setup', 'init', file])).stderr).toContain('KN0803');
    expect((await run(['kornakctl', 'setup', 'render', file, '--out', join(dir, 'out')])).stderr).toContain('KN0803');
  });

  it.skipIf(!NEEDED.every(existsSync))('writes units that systemd-analyze accepts', async () => {
    const unitDir = join(dir, 'out/node-1/etc/systemd/system');
    const units = (await readdir(unitDir))
      .filter((name) => name.endsWith('.service'))
      .map((name) => join(unitDir, name));
    expect(units).toHaveLength(4);
    expect(await run(['systemd-analyze', 'verify', '--recursive-errors=no', ...units])).toEqual({
      code: 0,
      stdout: '',
      stderr: '',
    });
  });
});
