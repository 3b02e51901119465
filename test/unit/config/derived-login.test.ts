// The agent and kornakctl must derive the same REST login from a member's file.
import { chmod, chown, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { updateFingerprint } from '../../../src/agent/settings/login-fingerprint.ts';
import { loadCtlConfig } from '../../../src/client/ctl-config.ts';
import { load } from '../../../src/config/load.ts';
import { lookUpAccount } from '../../../src/system/system-account.ts';

const dir = await mkdtemp(join(tmpdir(), 'kornak-login-'));
afterAll(() => rm(dir, { recursive: true }));
const SECRET_FILE = join(dir, 'superuser.password');
await writeFile(SECRET_FILE, '123456\n', { mode: 0o600 });

const SUPERUSER = { username: 'postgres', password: '123456' };
const REPLICATION = { username: 'replicator', password: 'stream' };
const ROLES = { authentication: { superuser: SUPERUSER, replication: REPLICATION } };
const withSuperuser = (superuser: object) => ({ authentication: { superuser, replication: REPLICATION } });

let files = 0;
async function fileWith(roles: object, restapi: object = {}, more: object = {}): Promise<string> {
  const file = join(dir, `${(files += 1)}.yml`);
  const postgresql = { listen: '192.0.2.1:5432', data_dir: '/srv/data', ...roles };
  const member = { scope: 'shop', name: 'a', etcd3: { host: '192.0.2.1' }, postgresql, ...more };
  await writeFile(file, JSON.stringify({ ...member, restapi: { listen: '192.0.2.1:8008', ...restapi } }));
  return file;
}

async function loginsOf(configFile: string, env: Record<string, string> = {}) {
  const { config, findings } = await load([configFile], env);
  if (config === undefined) throw new Error(JSON.stringify(findings));
  const client = await loadCtlConfig({ configFile, dcsUrl: undefined, isInsecure: false }, env);
  const live: Parameters<typeof updateFingerprint>[0] = { now: config, loginFingerprint: undefined };
  await updateFingerprint(live);
  return {
    accepted: config.restapi.defaultLogins.map(({ password }) => password.reveal()),
    agent: config.ctl.authentication?.password.reveal(),
    client: client.authentication?.password.reveal(),
    fingerprint: live.loginFingerprint,
  };
}

// Computed with Python's hashlib. Members of different releases must agree on both.
const LOGIN = 'd7aa768b5acc1a9001614f6f26d4a30fc0d520b1b3193710c158f2eb0a656ff7';
const FINGERPRINT = 'login1-e33c';

test.each([
  ['passwords', ROLES, {}],
  ['a number', withSuperuser({ password: 123_456 }), {}],
  ['a password file', withSuperuser({ password_file: SECRET_FILE }), {}],
  ['the environment', withSuperuser({}), { PATRONI_SUPERUSER_PASSWORD: '123456' }],
  ['the oldest form of the roles', { superuser: SUPERUSER, replication: REPLICATION }, {}],
])('both derive the login from %s', async (_, roles, env) => {
  const logins = await loginsOf(await fileWith(roles), env);
  expect(logins).toEqual({ accepted: [LOGIN], agent: LOGIN, client: LOGIN, fingerprint: FINGERPRINT });
});

test('another scope or password gives another login', async () => {
  for (const file of [
    await fileWith(ROLES, {}, { scope: 'other' }),
    await fileWith(withSuperuser({ password: 'x' })),
  ]) {
    const { agent, client, fingerprint } = await loginsOf(file);
    expect(agent).toBe(client);
    expect(agent).not.toBe(LOGIN);
    expect(fingerprint).not.toBe(FINGERPRINT);
  }
});

test('a file without passwords has no login', async () => {
  const file = await fileWith({ authentication: { replication: { username: 'replicator' } } });
  expect(await loginsOf(file)).toEqual({ accepted: [] });
});

test('a file with its own protection puts no fingerprint into etcd', async () => {
  const own = await fileWith(ROLES, { authentication: { username: 'admin', password: 'own' } });
  expect(await loginsOf(own)).toEqual({ accepted: [], agent: 'own', client: 'own' });
  expect((await loginsOf(await fileWith(ROLES, { allowlist: ['192.0.2.5'] }))).fingerprint).toBeUndefined();
});

test('the login in ctl is accepted too, unless its password is empty', async () => {
  const withCtl = (password: string) =>
    fileWith(ROLES, {}, { ctl: { authentication: { username: 'admin', password } } });
  expect(await loginsOf(await withCtl('next'))).toMatchObject({
    accepted: [LOGIN, 'next'],
    agent: 'next',
    client: 'next',
  });
  expect(await loginsOf(await withCtl(''))).toMatchObject({ accepted: [LOGIN], fingerprint: undefined });
});

const postgres = process.getuid?.() === 0 ? lookUpAccount('postgres') : undefined;

test.runIf(postgres)('root does not read a password file of its own that a file of postgres names', async () => {
  const configFile = await fileWith(withSuperuser({ password_file: SECRET_FILE }));
  await chmod(dir, 0o755);
  await chown(configFile, postgres?.uid ?? 0, postgres?.gid ?? 0);
  const client = await loadCtlConfig({ configFile, dcsUrl: undefined, isInsecure: false }, {});
  expect(client.authentication?.password.reveal()).toBe((await loginsOf(await fileWith(withSuperuser({})))).client);
  expect(process.geteuid?.()).toBe(0);
});
