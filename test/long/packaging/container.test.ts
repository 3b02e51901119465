import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, assert, beforeAll, describe, expect, onTestFailed, test } from 'vitest';
import { until } from '../../../src/local/wait.ts';
import { hasPrograms } from './build-package.ts';
import { buildImage, composeProject } from './containers.ts';

const PASSWORD = 'compose-secret';
const canRun = process.getuid?.() === 0 && hasPrograms('buildah', 'runc', 'debootstrap', 'micromamba');

describe.skipIf(!canRun)('the container image', () => {
  let dir: string;
  beforeAll(() => buildImage((dir = mkdtempSync(join(tmpdir(), 'kornak-image-')))), 2_400_000);
  afterAll(() => rmSync(dir, { recursive: true, force: true }), 120_000);

  test("the compose file's cluster survives the loss of the primary's container", { timeout: 300_000 }, async () => {
    const all = await composeProject(dir, PASSWORD);
    onTestFailed(() =>
      console.error(all.map(({ hostname, log }) => `${hostname}:\n${log().slice(-3_000)}`).join('\n')),
    );
    const [members, router] = [all.filter(({ healthcheck }) => healthcheck), all.at(-1)];
    assert(router);
    const sql = (port: number, text: string) =>
      router.exec(
        'env',
        `PGPASSWORD=${PASSWORD}`,
        'psql',
        '-XAtq',
        `host=router port=${port} connect_timeout=3`,
        '-c',
        text,
      );
    const answer = async (port: number, text: string) => (await sql(port, text)).stdout.trim();
    const healthyLeader = () =>
      until(
        'the cluster is complete',
        async () => {
          const rows = (await router.exec('kornakctl', 'list', '-f', 'tsv')).stdout.split('\n');
          const streaming = rows.filter((row) => row.includes('streaming'));
          if (streaming.length < 2 || !streaming.some((row) => row.includes('Sync Standby'))) return undefined;
          if ((await answer(5000, 'select pg_is_in_recovery()')) !== 'f') return undefined;
          return members.find(({ hostname }) => rows.find((row) => row.includes('Leader'))?.includes(hostname));
        },
        60_000,
      );

    const first = await healthyLeader();
    expect(await sql(5000, 'create table t (id int primary key); insert into t values (1)')).toMatchObject({ code: 0 });
    await first.kill('KILL');
    await until(
      'writes resume',
      async () => (await sql(5000, 'insert into t values (2) on conflict do nothing')).code === 0,
    );
    first.start();
    expect(await healthyLeader()).not.toBe(first);
    await until(
      'a replica has both rows',
      async () => (await answer(5001, 'select count(*), pg_is_in_recovery() from t')) === '2|t',
    );

    expect(await first.exec(...(first.healthcheck?.test.slice(1) ?? []))).toMatchObject({ code: 0 });
    expect(await first.exec('kornakctl', 'reload', 'shop', '--force', '--strict-exit')).toMatchObject({ code: 0 });
    const refused = await router.exec('kornak-container', 'member');
    expect(refused.stderr).toContain('KORNAK_SUPERUSER_PASSWORD is not set');
    for (const container of [router, ...members]) {
      expect(await container.kill('TERM')).toBe('code 0');
      expect(container.log()).not.toContain(PASSWORD);
    }
  });
});
