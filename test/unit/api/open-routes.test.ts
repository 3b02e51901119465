// Secrets are planted wherever an open route takes its data from. A caller without a login must find none.
import { afterAll, beforeAll, expect, test } from 'vitest';
import { CONTRACT } from '../../../src/api/contract.ts';
import { createApiServer } from '../../../src/api/server.ts';
import { Redacted } from '../../../src/core/model/redacted.ts';
import { withSecretsOf } from '../../../src/core/settings/hidden-secrets.ts';
import type { SettingMap } from '../../../src/core/settings/read-settings.ts';
import { withoutSecretValues } from '../../../src/features/monitor/secrets.ts';
import { configApi, FakeDesk } from './fake-runtime.ts';
import { aPrimary, aSnapshot, aView, HELD } from './snapshots.ts';

const UPLOAD = 'curl -u backup:planted-1 -T %p ftp://vault.example/';
const PARAMETERS = {
  archive_command: UPLOAD,
  archive_cleanup_command: 'env WALG_LIBSODIUM_KEY=planted-2 true',
  'app.signing_key': 'planted-3',
  'app.password': 'planted-4',
};
const CONFIG = { ttl: 30, postgresql: { parameters: PARAMETERS } };
const TAGS = { rack: 'r1', api_token: 'planted-5' };
const FINGERPRINT = 'login1-f00d';
const MEMBER = {
  api_url: 'http://127.0.0.1:8008/patroni',
  conn_url: 'postgres://replicator:planted-6@127.0.0.1:5432/postgres',
  role: 'primary',
  state: 'running',
  tags: TAGS,
  pending_restart: true,
  pending_restart_reason: Object.fromEntries(
    Object.entries(PARAMETERS).map(([name, value]) => [name, { old_value: value, new_value: value }]),
  ),
  kornak: { protocol: 1, can: [FINGERPRINT] },
};

const view = aView({ leader: 'a', 'members/a': JSON.stringify(MEMBER), config: JSON.stringify(CONFIG) });
const why = `"${UPLOAD}" failed`;
const event = { kind: 'archive.failed', member: 'a', text: why, evidence: PARAMETERS };
const base = aSnapshot({ name: 'a', view, tags: TAGS, sql: aPrimary(), lease: HELD });
const self = { ...base.observation.self, loginFingerprint: FINGERPRINT };
const snapshot = {
  ...base,
  why,
  member: view.members[0]?.data,
  clusterEvents: () => [event],
  observation: { ...base.observation, self },
};
const server = createApiServer(new FakeDesk(snapshot), {
  configApi,
  listen: { host: '127.0.0.1', port: 0 },
  authentication: { username: 'admin', password: new Redacted('word') },
  scope: 'batman',
  name: 'a',
  log: { log: () => undefined },
});
beforeAll(() => server.start());
afterAll(() => server.close());

async function read(path: string, password?: string): Promise<string> {
  const headers = password === undefined ? {} : { authorization: `Basic ${btoa(`admin:${password}`)}` };
  const response = await fetch(`http://127.0.0.1:${server.address()?.port}${path}`, { headers });
  expect(response.status).not.toBe(500);
  return response.text();
}

const OPEN = ['/primary', ...CONTRACT.filter(({ isUnsafe }) => !isUnsafe).map(({ path }) => path)];

test.each(OPEN)('%s shows no secret and no fingerprint, also after an admitted caller has read it', async (path) => {
  await read(path, 'word');
  for (const password of [undefined, 'wrong']) expect(await read(path, password)).not.toMatch(/planted|f00d/);
});

test.each(['/primary', '/patroni', '/cluster'])(
  '%s still has the other tags and the names of the parameters',
  async (path) => {
    expect(await read(path)).toMatch(/"rack": "r1"/);
    expect(await read(path)).toContain('app.signing_key');
  },
);

test('a bundle for outsiders has no fingerprint either', () => {
  expect(JSON.stringify(withoutSecretValues(view.members))).not.toContain('f00d');
});

test('an admitted caller can compare the keys in /config', async () => {
  await read('/config');
  expect((await read('/config', 'word')).match(/planted-\d/g)?.toSorted()).toEqual([
    'planted-1',
    'planted-2',
    'planted-3',
  ]);
});

test.each([undefined, 'word'])('what was read with the password %s can be written back', async (password) => {
  const shown = JSON.parse(await read('/config', password)) as SettingMap;
  expect(withSecretsOf(CONFIG, shown)).toEqual({ value: CONFIG, unknown: [] });
});

test('a mask is refused if the configuration has no such secret', async () => {
  const shown = JSON.parse(await read('/config')) as SettingMap;
  expect(withSecretsOf({ ttl: 30 }, shown).unknown).toHaveLength(Object.keys(PARAMETERS).length);
  const edited = { postgresql: { parameters: { archive_command: 'curl -u backup:*** -T %p ftp://other.example/' } } };
  expect(withSecretsOf(CONFIG, edited).unknown).toHaveLength(1);
  expect(withSecretsOf({}, { postgresql: { parameters: { log_line_prefix: '*** %m ' } } }).unknown).toEqual([]);
});
