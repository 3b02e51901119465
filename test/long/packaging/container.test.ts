import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, assert, beforeAll, describe, expect, onTestFailed, test } from 'vitest';
import { until } from '../../../src/local/wait.ts';
import { hasPrograms } from './build-package.ts';
import { buildImage, composeProject } from './containers.ts';

const canRun = process.getuid?.() === 0 && hasPrograms('buildah', 'runc', 'debootstrap', 'micromamba');

describe.skipIf(!canRun)('the container image', () => {
  let dir: string;
  beforeAll(() => buildImage((dir = mkdtempSync(join(tmpdir(), 'kornak-image-')))), 2_400_000);
  afterAll(() => rmSync(dir, { recursive: true, force: true }), 120_000);

  test(
    "the compose file's cluster survives a lost primary, and has backups and a dashboard",
    { timeout: 300_000 },
    async () => {
      const all = await composeProject(dir);
      onTestFailed(() =>
        console.error(all.map(({ hostname, log }) => `${hostname}:\n${log().slice(-3_000)}`).join('\n')),
      );
      const members = all.filter(({ healthcheck }) => healthcheck);
      const [router, dashboard] = ['router', 'dashboard'].map((name) => all.find(({ hostname }) => hostname === name));
      assert(router && dashboard);
      const passwordOf = (name: string) =>
        readFileSync(join(dir, 'volumes/secrets', `${name}.password`), 'utf8').trim();
      const sql = (port: number, text: string) =>
        router.exec(
          'env',
          `PGPASSWORD=${passwordOf('superuser')}`,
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
      expect(await sql(5000, 'create table t (id int primary key); insert into t values (1)')).toMatchObject({
        code: 0,
      });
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

      const backup = () => first.exec('kornakctl', 'backup', 'create');
      await until('a backup is taken', async () => (await backup()).code === 0, 90_000);
      expect((await first.exec('kornakctl', 'backup', 'list')).stdout).toMatch(/\d{8}-\d{6}F/);

      const browse = (path: string, ...args: string[]) =>
        router.exec(
          'curl',
          '-sS',
          '-b',
          '/tmp/jar',
          '-c',
          '/tmp/jar',
          '--connect-to',
          '::dashboard:8009',
          ...args,
          `http://127.0.0.1:18009/${path}`,
        );
      expect((await browse('')).stdout).toContain('<title>');
      expect((await browse('api/config', '-f')).stderr).toContain('401');
      const login = await browse(
        'api/login',
        '--json',
        JSON.stringify({ user: 'admin', password: passwordOf('dashboard') }),
      );
      const { csrfToken, ...session } = JSON.parse(login.stdout);
      expect(session).toMatchObject({ cluster: 'shop', role: 'operator' });
      const plan = await browse('api/plan', '-f', '-H', `X-CSRF-Token: ${csrfToken}`, '--json', '{"kind":"pause"}');
      expect(plan).toMatchObject({ code: 0 });

      const stranger = await router.exec('etcdctl', '--endpoints', 'etcd:2379', 'get', '/service/shop/config');
      expect(stranger).toMatchObject({ code: 1, stdout: '' });

      const refused = await router.exec('kornak-container', 'member');
      expect(refused.stderr).toContain('KORNAK_SUPERUSER_PASSWORD is not set');
      for (const container of [dashboard, router, ...members]) expect(await container.kill('TERM')).toBe('code 0');
      const logs = all.map(({ log }) => log()).join('');
      for (const name of ['superuser', 'replication', 'restapi', 'dashboard', 'etcd'])
        expect(logs).not.toContain(passwordOf(name));
    },
  );
});
