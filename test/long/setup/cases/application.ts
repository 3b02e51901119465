// Extensions and user settings, on a cluster that was installed from APPLICATION_FILE.
import { beforeAll, describe, expect, test } from 'vitest';
import { type Client, clusterFile, type Installation, type SetupLab } from '../../../support/setup-lab.ts';

const file = (extensions: string, settings: string) =>
  clusterFile(
    [1],
    `databases: { shop: { extensions: ${extensions} } }
users: { shop: { createdb: true, connection_limit: 50, settings: ${settings} } }`,
  );

export const APPLICATION_FILE = file(
  '[pg_trgm]',
  `{ statement_timeout: 30s, search_path: '"$user", public', app.name: "it's \\\\ me" }`,
);

export function describeApplication(installed: () => Installation): void {
  describe('what an application needs', { timeout: 600_000 }, () => {
    let lab: SetupLab;
    let client: Client;

    beforeAll(() => void ({ lab, client } = installed()));

    test('a new cluster has it, and then nothing is left to change', async () => {
      expect(await client.onPort(6432).sql('SHOW statement_timeout; SHOW app.name')).toBe("30s\nit's \\ me");
      expect(await client.sql("COMMENT ON EXTENSION pg_trgm IS 'ours'; SELECT similarity('a', 'a')")).toBe('1');
      expect(await client.sql("SELECT rolconnlimit FROM pg_roles WHERE rolname = 'shop'")).toBe('50');
      expect(await client.sql('SHOW wal_compression')).toBe('lz4');
      await client.onPort(5000).sql('SET ROLE NONE; CREATE DATABASE test_shop');
      await lab.node(1).run('kornakctl --strict-exit stats queries');
      expect(await lab.plan(APPLICATION_FILE)).toMatchObject({ code: 0, stdout: 'Nothing to change.\n' });
    });

    test('a misspelled library stops setup before it reaches the configuration', async () => {
      const { code, stderr } = await lab.tryApply(file('{ pg_prewarm: { preload: pg_prewram } }', '{}'));
      expect([code, stderr]).toEqual([1, expect.stringContaining('KN0898')]);
      expect(await lab.node(1).run('kornakctl show-config')).not.toContain('pg_prewram');
    });

    test('a running cluster gets a package, a library and other settings', async () => {
      const second = file('{ postgis: {}, pg_prewarm: { preload: pg_prewarm } }', '{ lock_timeout: 5s }');
      await lab.apply(second);
      expect(await client.sql('SELECT ST_Distance(ST_Point(0, 0), ST_Point(3, 4))')).toBe('5');
      expect(await client.sql('SHOW pg_prewarm.autoprewarm; SHOW pg_stat_statements.track')).toBe('on\ntop');
      expect(await client.onPort(6432).sql('SHOW statement_timeout; SHOW lock_timeout')).toBe('0\n5s');
      expect(await lab.plan(second)).toMatchObject({ code: 0, stdout: 'Nothing to change.\n' });
    });
  });
}
