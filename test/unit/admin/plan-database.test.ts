import { describe, expect, it } from 'vitest';
import type { Role } from '../../../src/features/admin/roles/catalog.ts';
import { planDatabase } from '../../../src/features/admin/roles/plan-database.ts';

const GRANT = 'GRANT CONNECT ON DATABASE "shop" TO "kornak_pgbouncer"';

function role(name: string, fields: Partial<Role> = {}): Role {
  return {
    oid: '16384',
    name,
    attributes: [],
    memberOf: [],
    adminOf: [],
    comment: null,
    verifier: null,
    limits: 'CONNECTION LIMIT -1',
    grantedOn: [],
    neededIn: [],
    namedIn: [],
    ...fields,
  };
}

describe("PgBouncer's access to a database", () => {
  const planNew = (...roles: readonly Role[]): readonly string[] =>
    planDatabase('shop', { majorVersion: 15, roles, databases: [] }, undefined).flatMap(({ statements }) => statements);

  it('is granted with a new database, if its role exists', () => {
    expect(planNew(role('kornak_pgbouncer'))).toContain(GRANT);
    expect(planNew()).not.toContain(GRANT);
  });

  it('is added once to a database that lacks it', () => {
    const groups = Object.entries({ owner: 'owner', rw: 'read-write', ro: 'read-only' }).map(([suffix, access]) =>
      role(`shop_${suffix}`, { comment: `Kornak: ${access} role` }),
    );
    const plan = (grantedOn: readonly string[]) =>
      planDatabase(
        'shop',
        {
          majorVersion: 15,
          roles: [...groups, role('kornak_pgbouncer', { grantedOn })],
          databases: [{ name: 'shop', owner: 'shop_owner' }],
        },
        { schemas: ['public'], defaultGrantees: ['shop_rw', 'shop_ro'] },
      );
    expect(plan([])).toEqual([{ database: 'shop', statements: [GRANT] }]);
    expect(plan(['shop'])).toEqual([]);
  });
});
