// The databases that the catalog lists for each role.
import { expect, test } from 'vitest';
import { readCatalog, roleNamed } from '../../../src/features/admin/roles/catalog.ts';
import { describeVersions } from '../../support/postgres-versions.ts';
import { start } from './owner-lab.ts';

describeVersions([13, 18], 'the databases of a role on PostgreSQL %i', (version) => {
  test('each is listed once and in order, and only for that role', async () => {
    const { server, sql } = await start(version);
    await server.sql('create role ann; create role bob');
    await server.sql('create database zoo owner ann');
    await server.sql('create database bank');
    await server.sql('grant connect, temporary on database shop, bank to ann');
    await server.sql('create table a (); create table b (); grant select on a, b to ann', 'bank');
    await server.sql('create table a (); create policy p on a to ann; create policy q on a to ann', 'shop');
    const catalog = await readCatalog(sql);
    expect(catalog.roles.filter(({ name }) => name === 'ann')).toMatchObject([
      { grantedOn: ['bank', 'shop'], neededIn: ['bank', 'shop', 'zoo'], namedIn: ['shop'] },
    ]);
    expect(roleNamed(catalog, 'bob')).toMatchObject({ grantedOn: [], neededIn: [], namedIn: [] });
  });
});
