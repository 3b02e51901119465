import { describe, expect, test } from 'vitest';
import { applicationActions } from '../../../src/setup/plan/cluster-steps.ts';
import { roleChanges } from '../../../src/setup/plan/role-options.ts';
import { configPatch, initialConfig, parametersIn } from '../../../src/setup/render/dynamic-config.ts';
import { blueprintOf, planFor, refusalOf, running, specOf, titlesOf } from './fixtures.ts';

const withExtensions = (list: string, more = '') => specOf([1], `databases: {app: {extensions: ${list}}}\n${more}`);

describe('extensions', () => {
  test('are installed and checked before their library is preloaded, and created after the restart', () => {
    const spec = withExtensions('{pgvector: , pg_trgm: , own: {packages: postgresql-13-own, preload: own}}');
    expect(titlesOf(planFor(spec, running(specOf([1]), spec)), /install|extension|restart Post/)).toEqual([
      'n1: install postgresql-15-pgvector, postgresql-15-own',
      'n1: check that the extensions are installed',
      expect.stringContaining('for shared_preload_libraries'),
      'n1: create extension vector in app',
      'n1: create extension pg_trgm in app',
      'n1: create extension own in app',
    ]);
  });

  test.each([
    ['auto_explain', 'auto_explain,pgaudit'],
    ['', 'pgaudit'],
    ['auto_explain, "$libdir/pgaudit.so"', undefined],
  ])("keep a cluster's own libraries: %j", (own, expected) => {
    const current = { postgresql: { parameters: { shared_preload_libraries: own } } };
    const patch = configPatch(current, blueprintOf(withExtensions('pgaudit')));
    expect(parametersIn(patch)['shared_preload_libraries']).toBe(expected);
  });

  test('are added to the libraries that the file states, once', () => {
    const stated = 'postgresql: {parameters: {shared_preload_libraries: auto_explain}}';
    const blueprint = blueprintOf(withExtensions('[pg_cron]', stated));
    const config = initialConfig(blueprint);
    expect(parametersIn(config)).toMatchObject({
      shared_preload_libraries: 'auto_explain,pg_cron',
      'cron.database_name': 'app',
    });
    expect(configPatch(config, blueprint)).toEqual({});
  });

  test('that exist are not created again', () => {
    const catalog = {
      roles: {},
      databases: ['app'],
      hasPoolerAccess: true,
      extensions: new Map([['app', ['hstore']]]),
    };
    expect(applicationActions(withExtensions('[hstore, uuid-ossp]'), catalog)).toMatchObject([{ name: 'uuid-ossp' }]);
  });
});

test.each([
  [[], [], ['createExtension', 'schedulerAccess']],
  [['pg_cron'], ['app'], ['schedulerAccess']],
  [['pg_cron'], [], []],
])('the owner gets to use pg_cron, with the extensions %j and no access in %j', (names, closedSchedulers, kinds) => {
  const extensions = new Map([['app', names]]);
  const catalog = { roles: {}, databases: ['app'], hasPoolerAccess: true, extensions, closedSchedulers };
  expect(applicationActions(withExtensions('[pg_cron]'), catalog).map(({ kind }) => kind)).toEqual(kinds);
});

describe("a user's options", () => {
  const current = {
    canCreateDb: true,
    canCreateRole: false,
    connectionLimit: 5,
    settings: ['TimeZone=UTC', 'search_path="$user", public'],
  };
  const changes = (options: string) =>
    specOf([1], `users: {app: ${options}}`).roleOptions.flatMap((role) => roleChanges(role, current));

  test.each([
    ['{createdb: true}', []],
    ['{createrole: true}', ['CREATEROLE']],
    ['{createdb: false, connection_limit: -1}', ['NOCREATEDB', 'CONNECTION LIMIT -1']],
    ['{settings: {timezone: UTC, search_path: "$user,Public"}}', []],
    ['{settings: {}}', ['RESET "timezone"', 'RESET "search_path"']],
  ])('%s changes only what differs', (options, clauses) => {
    expect(changes(options).map(({ clause }) => clause)).toEqual(clauses);
  });

  test('show no secret in the plan', () => {
    expect(changes('{settings: {app.jwt_secret: abc}}').at(-1)?.shown).toBe('app.jwt_secret = ***');
  });
});

test('max_read_lag: off means no limit', () => {
  const config = initialConfig(blueprintOf(specOf([1], 'proxy: {max_read_lag: off}')));
  expect(config).toMatchObject({ kornak: { max_read_lag: 0 } });
});

test.each([
  ['users: {bob: {createdb: true}}', 'users.bob'],
  ['users: {app: {settings: {statement_timeout: 30 seconds}}}', 'statement_timeout'],
  ['users: {app: {settings: {app.tenant: 0123}}}', 'in quotes'],
  ['users: {app: {settings: {app.country: no}}}', 'in quotes'],
  ['users: {app: {settings: {role: postgres}}}', 'settings.role'],
  ['users: {app: {settings: {search_path: [a, b]}}}', 'search_path'],
  ['databases: {app: {extensions: ["a; b"]}}', 'extensions'],
  ['databases: {app: {extensions: {a: {packages: --purge}}}}', 'packages'],
  ['databases: {a: {extensions: pg_cron}, b: {extensions: pg_cron}}', 'databases.b.extensions'],
])('%s is refused', (text, place) => {
  expect(refusalOf(() => specOf([1], text))?.message).toContain(place);
});
