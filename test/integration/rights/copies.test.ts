// Compares what each kind of user can read and change, before and after each way of copying a database.
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { DumpRestoreRequest } from '../../../src/features/dump/request.ts';
import type { ImportRequest } from '../../../src/features/import/api.ts';
import { isCommandRunning } from '../../../src/features/import/record.ts';
import { planImport, startImport } from '../../../src/features/import/start.ts';
import { asSuperuser } from '../../../src/features/import/target.ts';
import { until } from '../../../src/local/wait.ts';
import { refusedWith, targetOn } from '../../support/imports.ts';
import type { LoginServer } from '../../support/logins/server.ts';
import { type Abilities, abilitiesIn, beyond } from '../../support/rights/abilities.ts';
import { createUsers, LIMITED_OWNER, startShop } from '../../support/rights/shop.ts';

const USERS = { owner: 'shop', writer: 'shop_writer', reader: 'shop_reader', partner: 'partner', stranger: 'stranger' };
/** The manual says that a copy with a new owner has no foreign tables, and that its groups may use all large objects. */
const FOREIGN = /accounts/;
const LARGE_OBJECT = /large object/;
/** Where the source's groups are not known, those of the copy get every table. They may also call what a policy calls. */
const BY_ACCESS_LEVEL = /large object| staff\b|private\.tenant/;
const LIFTED = /api_|outer_orders/;

const cleanUps: (() => void | Promise<void>)[] = [];
let lab: LoginServer, source: DumpRestoreRequest, original: Record<keyof typeof USERS, Abilities>;

const without = (pattern: RegExp, abilities: Abilities): Abilities => abilities.filter((it) => !pattern.test(it));
const masked = (as: string, sql: string, more: DumpRestoreRequest = {}) =>
  lab.restore({ ...source, as, mask: { file: 'mask.sql', sql }, ...more });

async function dumpFile(format: string, ...options: readonly string[]): Promise<string> {
  const file = `${lab.server.dir}/shop.${format}`;
  await lab.server.run('pg_dump', '--no-sync', `--format=${format}`, `--file=${file}`, ...options, 'shop');
  return file;
}

/** For a copy that has users of its own. The original's get nothing there. */
async function newUsersOf(database: string, owner: string) {
  await createUsers(lab, database);
  const users = { writer: `${database}_writer`, reader: `${database}_reader`, partner: 'partner', old: 'shop_writer' };
  return abilitiesIn(lab, database, { ...users, stranger: 'stranger' }, owner);
}

function expectNoGain(copy: Record<'writer' | 'reader' | 'old' | 'stranger', Abilities>, allowed: RegExp): void {
  expect({
    writer: without(allowed, beyond(copy.writer, original.writer)),
    reader: without(allowed, beyond(copy.reader, original.reader)),
    others: [...copy.old, ...copy.stranger],
  }).toEqual({ writer: [], reader: [], others: [] });
}

function lost(copy: Record<'writer' | 'reader', Abilities>, allowed: RegExp): Abilities {
  const all = [...beyond(original.writer, copy.writer), ...beyond(original.reader, copy.reader)];
  return without(allowed, without(FOREIGN, all));
}

beforeAll(async () => {
  lab = await startShop(15, (cleanUp) => cleanUps.unshift(cleanUp));
  await lab.server.sql(LIMITED_OWNER, 'shop');
  await lab.createUser('stage');
  original = await abilitiesIn(lab, 'shop', USERS, 'shop');
  source = { dump: await lab.dump('shop'), database: 'shop' };
});
afterAll(async () => {
  for (const cleanUp of cleanUps) await cleanUp();
});

test('in the original, only the owner finds a secret', () => {
  const { owner, writer, reader, partner, stranger } = original;
  expect([...writer, ...reader, ...partner].filter((it) => it.includes('secret'))).toEqual([]);
  expect(owner).toEqual(expect.arrayContaining(['read all_orders.note: secret', 'call later(): secret later']));
  expect(writer).toEqual(
    expect.arrayContaining(['update staff.id: 1', 'read accounts.note: live', 'delete orders: 1']),
  );
  expect(reader).toEqual(expect.arrayContaining(['read api_orders.note: own', 'call api_notes(): own']));
  expect(partner).toContain('read later.id: 1');
  expect(stranger).toEqual([]);
});

test('a restored database gives every user what the original did', async () => {
  await lab.restore({ ...source, as: 'restored' });
  expect(await abilitiesIn(lab, 'restored', USERS, 'shop')).toEqual(original);
});

test("a staging copy gives its users what the original's had, also after a refresh", async () => {
  const request = { ...source, as: 'staging', owner: 'stage', replace: true };
  const { notes } = await lab.restore(request);
  const copy = await newUsersOf('staging', 'stage');
  expectNoGain(copy, LARGE_OBJECT);
  expect([lost(copy, LIFTED), copy.partner]).toEqual([[], []]);
  expect(notes).toContainEqual(expect.stringMatching(/only the new owner.*api_orders.*outer_orders.*api_notes/));

  await lab.restore(request);
  const { writer, reader } = copy;
  const users = { writer: 'staging_writer', reader: 'staging_reader' };
  expect(await abilitiesIn(lab, 'staging', users, 'stage')).toEqual({ writer, reader });
});

test.for([['custom'], ['plain', '--quote-all-identifiers']] as const)(
  'a %s file with a new owner opens no function, and no way around row security',
  async ([format, ...options]) => {
    await lab.restore({
      file: await dumpFile(format, '--exclude-table=open_accounts', ...options),
      as: format,
      owner: 'stage',
    });
    const copy = await newUsersOf(format, 'stage');
    expectNoGain(copy, BY_ACCESS_LEVEL);
    expect(lost(copy, LIFTED)).toEqual(['call for_writers(): for writers']);
  },
);

test('a masked copy reaches no other server, and keeps no large object of the original', async () => {
  const mask = `do $$ declare name text; begin
      for name in select foreign_table_name from information_schema.foreign_tables loop execute format('delete from %I', name); end loop;
    end $$; select lo_from_bytea(5003, upper(encode(lo_get(5001), 'escape'))::bytea)`;
  const { notes } = await masked('masked', mask);
  expect(await lab.server.sql('select note as value from accounts', 'billing')).toBe('live');
  expect(await lab.server.sql('select count(*) as value from pg_user_mappings', 'masked')).toBe('0');
  expect(notes?.join()).toMatch(/foreign table public.accounts.*large objects \(2\)/);

  const copy = await abilitiesIn(lab, 'masked', USERS, 'shop');
  expect(beyond(copy.owner, original.owner)).toEqual([
    'change large object 5003: ',
    'read large object 5003: OPEN FILE',
  ]);
  for (const kind of ['writer', 'reader', 'partner', 'stranger'] as const)
    expect(copy[kind]).toEqual(without(FOREIGN, without(LARGE_OBJECT, original[kind])));

  await masked('with_files', 'select', { owner: 'stage', keep_large_objects: true });
  expect(await lab.as('stage', 'with_files', "select encode(lo_get(5002), 'escape') as value")).toBe('secret file');
});

test("a mask's error quotes the mask, and no value", async () => {
  const file = await dumpFile('custom', '--table=staff', '--no-acl');
  const failure = (sql: string): Promise<unknown> =>
    lab.restore({ file, as: 'failed', mask: { file: 'mask.sql', sql } }).catch((error: unknown) => error);
  for (const value of ['to_tsquery(note)', "(note || ' secret')::regtype"]) {
    const error = await failure(`select ${value} from staff`);
    expect(error).toMatchObject(refusedWith({ code: 'KN0324' }, 'SQLSTATE 42601'));
    expect(JSON.stringify(error)).not.toMatch(/secret|salary/);
  }
  expect(await failure('select nmae from staff')).toMatchObject(refusedWith({ code: 'KN0324' }, '"nmae"'));
});

test("a restored table gets none of the superuser's default privileges", async () => {
  const defaults = 'select array_agg(defaclacl::text order by defaclacl::text) as value from pg_default_acl';
  await lab.server.sql('alter default privileges in schema public grant select on tables to shop_ro', 'shop');
  const before = await lab.server.sql(defaults, 'shop');
  await lab.restore({ ...source, table: 'staff', as: 'staff_copy' });
  expect(await lab.server.sql(defaults, 'shop')).toBe(before);
  const now = Object.values(await abilitiesIn(lab, 'shop', USERS));
  await lab.server.sql(
    'drop table staff_copy; alter default privileges in schema public revoke all on tables from shop_ro',
    'shop',
  );
  const on = (table: RegExp) =>
    now.map((all) => all.filter((it) => table.test(it)).map((it) => it.replace('_copy', '')));
  expect(on(/ staff_copy\b/)).toEqual(on(/ staff\b/));
});

test('an import refuses to lift row security, and works after the advice', async () => {
  const { server } = lab;
  const target = targetOn(server);
  const url = `postgresql://postgres@${encodeURIComponent(server.dir)}/shop`;
  const request: ImportRequest = {
    url,
    database: 'imported',
    keep_grants: true,
    exclude_objects: ['view public.open_accounts'],
  };
  const problems = async (more: Partial<ImportRequest> = {}) =>
    (await planImport(target, { ...request, ...more })).problems;
  const lifted = (objects: string) => [
    expect.objectContaining({ code: 'KN0398', message: expect.stringMatching(`: ${objects}$`) as unknown }),
  ];
  await expect(startImport(target, request)).rejects.toMatchObject(
    refusedWith({ code: 'KN0398' }, 'api_orders, public.api_notes()'),
  );
  // The server releases the lock of the refused import only when it has noticed the end of its session.
  await until('the import has ended', () =>
    asSuperuser(target, async (query) => !(await isCommandRunning(query, 'imported'))),
  );
  expect(await problems({ lift_row_security: true })).toEqual([]);

  await server.sql('alter table orders force row level security', 'shop');
  expect(await problems()).toEqual([]);
  await server.sql('create policy few on orders as restrictive to api using (false); drop function api_notes', 'shop');
  expect(await problems()).toEqual(lifted('public.api_orders'));
  await server.sql(
    'drop policy few on orders; alter table orders no force row level security; alter view api_orders set (security_invoker)',
    'shop',
  );

  await startImport(target, request);
  await lab.createUser('imported', { database: 'imported', access: 'owner' });
  const copy = await newUsersOf('imported', 'imported');
  // Through these two views, a read-write user changes the one row that it may also change in the table.
  const writer = without(/^(update|delete|insert) (api|outer)_orders(\.\w+| 1)?: 1$/, copy.writer);
  expectNoGain({ ...copy, writer, old: beyond(copy.old, original.writer) }, BY_ACCESS_LEVEL);
  expect(lost(copy, /api_notes/)).toEqual(['call for_writers(): for writers']);
  expect(beyond(copy.partner, original.partner)).toEqual([]);
  expect(copy.partner).toEqual(expect.arrayContaining(['read staff.id: 1', 'call for_writers(): for writers']));
});
