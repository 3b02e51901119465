// Roles that have the names of Kornak's own, but that a user with CREATEROLE has created.
import { Client } from 'pg';
import { expect, onTestFinished, test } from 'vitest';
import { repairPooler, repairProbe } from '../../../src/features/probe/repair.ts';
import {
  AUTH_FUNCTION_SQL,
  authRoleSql,
  HAS_CURRENT_LOOKUP,
} from '../../../src/features/routing/pgbouncer/auth-sql.ts';
import { startLoginServer } from '../../support/logins/server.ts';
import { describeVersions } from '../../support/postgres-versions.ts';

describeVersions([18], 'on PostgreSQL %i', (version) => {
  test("a user gains nothing by creating the probe's or PgBouncer's role", async () => {
    const { server, as, restore, dump } = await startLoginServer(version);
    const member = { ...server.restoreHost().member, configPaths: [] };
    const hasLookup = (database: string) => server.sql(`select ${HAS_CURRENT_LOOKUP} as value`, database);
    const sessionOf = async (user: string): Promise<Client> => {
      const client = new Client({ ...server.target, user, password: user, database: 'postgres' });
      client.on('error', () => undefined);
      onTestFinished(() => client.end());
      await client.connect();
      return client;
    };
    await server.sql("create role tenant login createrole password 'tenant'");
    await server.sql('create database shop owner tenant');
    await as(
      'tenant',
      'shop',
      `create role maker createrole role tenant; set role maker;
      create role kornak_probe login password 'kornak_probe'; create role kornak_pgbouncer login password 'kornak_pgbouncer'`,
    );
    const probe = await sessionOf('kornak_probe');
    const pooler = await sessionOf('kornak_pgbouncer');
    expect.soft(await repairProbe(member).catch(String)).toContain('administered');
    await as('tenant', 'shop', 'drop role maker');

    await repairProbe(member);
    const source = { dump: await dump('shop'), database: 'shop' };
    await restore({ ...source, as: 'copy' });
    await restore({ ...source, as: 'staging', owner: 'tenant' });
    await as(
      'tenant',
      'shop',
      'create schema kornak_pgbouncer; create function kornak_pgbouncer.lookup(text) returns int return 1',
    );
    expect.soft(await repairPooler(member, undefined).catch(String)).toContain('not set up for PgBouncer');

    for (const database of ['kornak_probe', 'copy', 'staging', 'shop'])
      expect.soft(await hasLookup(database), database).toBe('false');
    await expect(probe.query('select')).rejects.toBeInstanceOf(Error);
    await expect(as('kornak_probe', 'kornak_probe')).rejects.toMatchObject({ code: '28P01' });

    await server.sql(authRoleSql('secret') + AUTH_FUNCTION_SQL);
    await repairProbe(member);
    await restore({ ...source, as: 'pooled', owner: 'tenant' });
    for (const database of ['kornak_probe', 'pooled']) expect(await hasLookup(database)).toBe('true');
    await expect(pooler.query('select')).rejects.toBeInstanceOf(Error);
  });
});
