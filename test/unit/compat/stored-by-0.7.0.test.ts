// The stored formats that release 0.7.0 added or changed. The long tier has its imports, installed hosts and windows.
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { featureSettingsOf } from '../../../src/config/features/feature-settings.ts';
import { decodeCluster } from '../../../src/core/layout/decode-cluster.ts';
import { keysFor } from '../../../src/core/layout/keys.ts';
import { decodeMember, encodeMember } from '../../../src/core/layout/member-key.ts';
import { readRecord } from '../../../src/features/restore/records.ts';
import { passwordStatements } from '../../../src/features/restore/run/passwords.ts';
import { registeredProxies, type RoutingKeys } from '../../../src/features/routing/records.ts';
import { readCollationRecord } from '../../../src/postgres/jobs/collations/collation-record.ts';
import { readCrashes } from '../../../src/postgres/observe/health/crash-record.ts';
import { UpdateMarkerWatch } from '../../../src/postgres/observe/fitness/update-marker.ts';
import { directoryId } from '../../../src/postgres/observe/health/checksum-failures.ts';
import { knownDamage } from '../../../src/postgres/observe/health/known-damage.ts';
import { readSecrets } from '../../../src/setup/credentials/directory.ts';
import { newerOnHosts } from '../../../src/setup/credentials/revisions.ts';
import { loadSecrets, readCopies } from '../../../src/setup/credentials/store.ts';
import type { LeavingHost } from '../../../src/setup/observe/facts.ts';
import { sha256 } from '../../../src/setup/observe/host-facts.ts';
import { runCtl } from '../ctl/run-ctl.ts';
import { decode } from '../setup/fixtures.ts';
import { released } from './released.ts';

interface Stored {
  readonly keys: Record<string, string> & Record<'config' | 'members/pg1', string>;
  readonly member: string;
  readonly files: Record<`${'collations' | 'crashes' | 'damaged-pages' | 'journal'}.json` | 'updating', string>;
  readonly team: Record<'key' | 'applied', string> & {
    readonly files: Record<'cluster.yml' | 'shop.secrets.age', string>;
    readonly checksums: Record<string, string>;
  };
}

const { files, team, ...stored } = released('stored', '0.7.0') as Stored;
let dir: string;

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), 'kornak-compat-'));
  for (const [name, text] of Object.entries({ ...files, ...team.files })) await writeFile(join(dir, name), text);
  vi.stubEnv('KORNAK_AGE_KEY', team.key);
});
afterEach(async () => {
  vi.unstubAllEnvs();
  vi.useRealTimers();
  await rm(dir, { recursive: true });
});

describe("a clone of a team's repository", () => {
  const spec = decode(team.files['cluster.yml']);
  const secretsDir = () => join(dir, 'shop.secrets');
  const encrypted = () => readFile(`${secretsDir()}.age`, 'utf8');
  const sync = async () => expect((await runCtl(['setup', 'sync-secrets', join(dir, 'cluster.yml')])).code).toBe(0);
  const path = '/etc/kornak/applied-secrets.json';
  const facts = { manifest: { files: [path] }, files: new Map([[path, { content: team.applied }]]) };
  const hosts = [{ facts } as unknown as LeavingHost];

  test('has the limits and the recipients of its cluster file', async () => {
    expect(spec).toMatchObject({
      postgres: { sessionMemoryLimit: '4GB' },
      disk: { reserve: '2GB', drop_unarchived_wal: false },
      recipients: [{ name: 'first' }, { name: 'second' }],
    });
    expect((await readCopies(secretsDir(), spec)).lastRecipients).toEqual(spec.recipients);
  });

  test("gets the release's directory, byte for byte, and has nothing to commit", async () => {
    await sync();
    await sync();
    const { 'replaced/removed.token': _, ...shared } = team.checksums;
    const checksums = [...(await readSecrets(secretsDir()))].map(([name, content]) => [name, sha256(content)]);
    expect(Object.fromEntries(checksums)).toEqual(shared);
    expect(await encrypted()).toBe(team.files['shop.secrets.age']);
  });

  test('is as new as the hosts, unlike a directory without the revisions', async () => {
    expect(newerOnHosts(await loadSecrets(secretsDir(), spec), hosts)).toEqual([]);
    expect(newerOnHosts(new Map(), hosts)).toEqual(expect.arrayContaining(['edited.token', 'removed.token']));
  });

  test("shares an edit, which the release's file does not undo", async () => {
    await sync();
    await writeFile(join(secretsDir(), 'edited.token'), 'third\n');
    await sync();
    expect(await encrypted()).not.toBe(team.files['shop.secrets.age']);
    await writeFile(`${secretsDir()}.age`, team.files['shop.secrets.age']);
    const secrets = await loadSecrets(secretsDir(), spec);
    expect([secrets.get('edited.token'), newerOnHosts(secrets, hosts)]).toEqual(['third\n', []]);
  });

  test("knows a colleague's earlier values as edited and removed", async () => {
    await mkdir(secretsDir());
    await writeFile(join(secretsDir(), 'edited.token'), 'first\n');
    await writeFile(join(secretsDir(), 'removed.token'), 'unused\n');
    const secrets = await loadSecrets(secretsDir(), spec);
    expect([secrets.get('edited.token'), secrets.get('removed.token')]).toEqual(['второй\n', undefined]);
  });
});

test("an installed cluster's limits, member and proxies", () => {
  const all = Object.entries(stored.keys);
  const keys = all.map(([key, value]) => ({ key: `/service/shop/${key}`, value, modRevision: 1, leaseId: undefined }));
  const { config, members, nonsense } = decodeCluster(keys, 1, keysFor('service', 'shop'));
  expect([nonsense, config.value?.sessionMemoryLimit]).toEqual([[], 'auto']);
  expect(members.map(({ data }) => JSON.parse(encodeMember(data)))).toMatchObject([
    JSON.parse(stored.keys['members/pg1']),
  ]);
  expect(featureSettingsOf({ local: {}, shared: JSON.parse(stored.keys.config) }, 'disk')).toMatchObject({
    settings: { reserve: 'auto', dropsWal: true },
  });

  const routing = all.map(([key, text]) => ({
    key: key.replace('kornak/features/routing/', ''),
    value: JSON.parse(text),
    revision: 1,
  }));
  const list: RoutingKeys['list'] = (prefix) => routing.filter(({ key }) => key.startsWith(prefix));
  const prepared = { state: 'ok', preparedFor: '2b814178-be17-4de2-a99d-ba413b53576d' };
  expect(registeredProxies({ list })).toMatchObject([prepared, prepared]);
});

test("a member's damage, its update and its room for WAL", () => {
  const { value } = decodeMember(stored.member);
  expect(value.kornak).toMatchObject({ walRoomMiB: 900, concerns: [{ kind: 'damage' }, { kind: 'updating' }] });
  expect(JSON.parse(encodeMember(value))).toMatchObject(JSON.parse(stored.member));
});

test("a crash's statement, and a replica's new collation library", async () => {
  expect(await readCrashes(dir)).toMatchObject(JSON.parse(files['crashes.json']).crashes);
  expect(readCollationRecord({ stateDir: dir })).toMatchObject(JSON.parse(files['collations.json']));
});

test('the damage that a checksum pass has found', async () => {
  await writeFile(join(dir, 'PG_VERSION'), '15');
  const record = files['damaged-pages.json'].replace('DIRECTORY', await directoryId(dir));
  await writeFile(join(dir, 'damaged-pages.json'), record);
  expect(await knownDamage({ dataDir: dir, stateDir: dir })).toBeDefined();
});

test('the marker of an update', async () => {
  vi.setSystemTime(JSON.parse(files.updating).until_ms - 60_000);
  const watch = new UpdateMarkerWatch(vi.fn(), join(dir, 'updating'));
  await expect.poll(() => watch.consider(4700)).toMatchObject([{ kind: 'library' }, { kind: 'updating' }]);
});

test('an unfinished restore sets the passwords that it has kept', async () => {
  const journal = await readRecord({ context: { dir } } as Parameters<typeof readRecord>[0], 'journal');
  expect(passwordStatements(journal?.passwords).slice(-2)).toEqual([
    expect.stringMatching(/c2FsdA==.*'app'/),
    expect.stringMatching(/NULL.*'reports'/),
  ]);
});
