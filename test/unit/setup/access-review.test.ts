import { expect, test } from 'vitest';
import { databaseSections } from '../../../src/setup/installed/reconstruct.ts';
import { reviewAccess } from '../../../src/setup/plan/access-review.ts';
import { accessActions, applicationActions } from '../../../src/setup/plan/cluster-steps.ts';
import { refusalOf, specOf } from './fixtures.ts';

const PAIR = 'users: {app: {createdb: true, settings: {work_mem: 7MB}}, app2: {database: app, access: owner}}';
const RUNNING = { roles: { app: ['app_owner'] }, databases: ['app'], owners: { app: 'app' }, hasPoolerAccess: true };

function review(text: string, { version = 15, roles = {}, stored = [] as string[] } = {}): string {
  const spec = specOf([1], text);
  const actions = [accessActions, applicationActions].flatMap((plan) => plan(spec, { ...RUNNING, roles }));
  const earlierSecrets = new Map(stored.map((name) => [name, 'hunter2']));
  return reviewAccess(actions, { spec, version, catalog: undefined, secretsDir: 'secrets', earlierSecrets }).join('\n');
}

test("a second owner has the first one's options, and the plan says what it inherits", () => {
  expect(specOf([1], PAIR).roleOptions[1]).toEqual({ name: 'app2', canCreateDb: true, settings: { work_mem: '7MB' } });
  expect(review(PAIR)).toMatch(/^app2 inherits .*CREATEDB\n.*\\password changes the password of app;/);
});

test('a second owner with its own settings loses the copied ones in the same run', () => {
  const spec = specOf([1], 'users: {app2: {database: app, access: owner, settings: {}}}');
  const app = { canCreateDb: false, canCreateRole: false, connectionLimit: -1, settings: ['work_mem=7MB'] };
  expect(applicationActions(spec, { ...RUNNING, roleStates: { app } })).toMatchObject([
    { changes: [{ clause: 'RESET "work_mem"' }] },
  ]);
});

test('a second owner does not make the plan create its database', () => {
  expect(accessActions(specOf([1], PAIR), RUNNING)).toMatchObject([{ kind: 'createUser', user: { name: 'app2' } }]);
});

test("a second owner's settings add to those that the file gives the first", () => {
  const spec = specOf([1], PAIR.replace('access: owner', 'access: owner, settings: {lock_timeout: 1s}'));
  expect(spec.roleOptions[1]?.settings).toEqual({ work_mem: '7MB', lock_timeout: '1s' });
});

test('a second owner that has become the first is listed once', () => {
  const { users } = specOf([1], 'databases: {app: {owner: app2}}\nusers: {app2: {database: app, access: owner}}');
  expect(users).toEqual([{ name: 'app2', database: 'app', access: 'owner' }]);
});

test.each(['{access: owner}', '{database: absent, access: owner}'])(
  'a second owner %s is refused at its own key',
  (entry) => {
    expect(refusalOf(() => specOf([1], `users: {app2: ${entry}}`))?.message).toContain('users.app2');
  },
);

test('the plan announces the stored password of a dropped owner', () => {
  const roles = { app2: ['app_owner'] };
  const stored = ['users/app.password'];
  expect(review(PAIR, { roles, stored })).toMatch(/secrets\/users\/app.password.*OLD PASSWORD/);
  expect(review(PAIR, { roles })).toBe('');
  expect(review(PAIR, { roles: { ...roles, ...RUNNING.roles }, stored })).toBe('');
});

test('createrole needs PostgreSQL 16', () => {
  expect(refusalOf(() => review('users: {app: {createrole: true}}'))?.code).toBe('KN0734');
  expect(review('users: {app: {createrole: true}}', { version: 16 })).toBe('');
  expect(review('users: {app: {createrole: false}}')).toBe('');
});

test('a reconstructed file has both owners', () => {
  expect(databaseSections({ ...RUNNING, roles: { ...RUNNING.roles, app2: ['app_owner', 'app'] } })).toEqual({
    databases: { app: { owner: 'app' } },
    users: { app2: { database: 'app', access: 'owner' } },
  });
});
