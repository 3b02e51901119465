// Cluster files, secrets and the records that setup keeps on a host. The long tier updates installed hosts.
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { readEndpoints } from '../../../src/client/connect/endpoints.ts';
import type { LocalMember } from '../../../src/features/feature.ts';
import { fencedHosts } from '../../../src/features/health/facts/fenced-hosts.ts';
import { readWindowState } from '../../../src/features/health/facts/window.ts';
import { readSecrets } from '../../../src/setup/credentials/directory.ts';
import { reconcileSecrets } from '../../../src/setup/credentials/history.ts';
import { withImpliedProtection } from '../../../src/setup/credentials/implied-protection.ts';
import { newerOnHosts } from '../../../src/setup/credentials/revisions.ts';
import { secretsReplacementIn } from '../../../src/setup/credentials/secrets-replacement.ts';
import { loadSecrets, readCopies } from '../../../src/setup/credentials/store.ts';
import { recordFor, recordId } from '../../../src/setup/installed/file-record.ts';
import type { LeavingHost, ObservedHost } from '../../../src/setup/observe/facts.ts';
import { sha256 } from '../../../src/setup/observe/host-facts.ts';
import { rebuildOn } from '../../../src/setup/observe/rebuild-record.ts';
import { recordOn } from '../../../src/setup/observe/recovery-record.ts';
import { WINDOW_SETTINGS } from '../../../src/setup/render/window-files.ts';
import { runCtl } from '../ctl/run-ctl.ts';
import { decode, specOf } from '../setup/fixtures.ts';
import { directoryWith, storedBy } from './stored.ts';

describe('stored by 0.4.0', () => {
  const stored = storedBy('0.4.0');

  test("a host's records of a recovery and of a rebuild", () => {
    const files = new Map(Object.entries(stored.hostFiles).map(([path, content]) => [path, { content }]));
    const host = { facts: { files, manifest: { files: [...files.keys()] } } } as unknown as ObservedHost;
    expect(recordOn([host])).toMatchObject({ isFinished: true, lost: [{ name: 'pg1', address: '10.0.0.11' }] });
    expect(rebuildOn([host])).toMatchObject({
      isRehearsal: true,
      isRestored: false,
      time: { utc: '2026-12-30T10:00:00Z' },
    });
  });
});

describe('stored by 0.5.0', () => {
  const stored = storedBy('0.5.0');

  test('the record of an unfinished recovery, for setup and for the health checks', async () => {
    const dir = await directoryWith(stored.files);
    const content = stored.files['recovery.json'];
    const host = { facts: { files: new Map([['/etc/kornak/recovery.json', { content }]]) } } as unknown as ObservedHost;
    expect(recordOn([host])).toMatchObject(JSON.parse(content));
    const member = { configPaths: [join(dir, 'kornak.yml')] } as unknown as LocalMember;
    expect(await fencedHosts(member)).toMatchObject([{ name: 'pg1' }]);
  });

  test("a host's endpoints with the health port", async () => {
    const dir = await directoryWith(stored.files);
    expect(await readEndpoints('shop', join(dir, 'endpoints.json'))).toMatchObject(
      JSON.parse(stored.files['endpoints.json']),
    );
  });
});

describe('stored by 0.6.0', () => {
  const stored = storedBy('0.6.0');
  const secrets = new Map(Object.entries(stored.secrets));

  test('an unfinished replacement of the secrets', async () => {
    const dir = await directoryWith(stored.files);
    expect(secretsReplacementIn(secrets, dir)).toMatchObject(JSON.parse(stored.secrets['secrets-replacement.json']));
  });

  test("the secrets' history tells an applied password from an edited one", async () => {
    const dir = await directoryWith(stored.files);
    const spec = specOf([1], 'dashboard: {users: {admin: {role: operator, password: {secret: admin.hash}}}}');
    const warningsFor = (own: typeof secrets) =>
      reconcileSecrets(own, { spec, previous: spec, dir, stored: own, hosts: [], catalog: undefined }).warnings;
    expect(warningsFor(secrets)).toEqual([]);
    expect(warningsFor(new Map(secrets).set('admin.password', 'edited\n'))).toHaveLength(1);
  });
});

describe('stored by 0.7.0', () => {
  const stored = storedBy('0.7.0');

  describe("a clone of a team's repository", () => {
    const { team } = stored;
    let dir: string;
    beforeEach(async () => {
      dir = await directoryWith(team.files);
      vi.stubEnv('KORNAK_AGE_KEY', team.key);
      onTestFinished(() => void vi.unstubAllEnvs());
    });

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
});

describe('stored by 0.8.0', () => {
  const stored = storedBy('0.8.0');

  test("a cluster file means the same, and no user inherits an owner's options", () => {
    const spec = decode(stored.files['cluster.yml']);
    const old = JSON.parse(stored.spec);
    expect(spec).toMatchObject({ ...old, roleOptions: expect.anything() });
    expect(spec.roleOptions).toEqual([
      { name: 'shop', canCreateDb: true, connectionLimit: 150, settings: { statement_timeout: '30s' } },
      { name: 'accounts' },
      { name: 'worker' },
    ]);
  });

  test('the record of who applied the cluster file keeps its id', () => {
    const path = '/etc/kornak/applied-by.json';
    const content = stored.files['applied-by.json'];
    const facts = { manifest: { files: [path] }, files: new Map([[path, { content }]]) };
    const record = recordFor(stored.files['cluster.yml'], [{ facts } as unknown as LeavingHost]);
    expect([record, record && recordId(record)]).toEqual([JSON.parse(content), stored.recordId]);
  });

  test("a window's settings, and the state of a node that is rebooting in it", async () => {
    const dir = await directoryWith(stored.files);
    expect(WINDOW_SETTINGS.parse(JSON.parse(stored.files['window.json']))).toEqual(
      JSON.parse(stored.files['window.json']),
    );
    const path = join(dir, 'var/lib/kornak-setup/window-state.json');
    await mkdir(dirname(path), { recursive: true });
    await writeFile(path, stored.files['window-state.json']);
    expect(await readWindowState(dir)).toEqual(JSON.parse(stored.files['window-state.json']));
  });
});

describe('stored by 0.9.0', () => {
  const stored = storedBy('0.9.0');

  test('a cluster file means the same, and its window still does not prepare', () => {
    expect(decode(stored.files['cluster.yml'])).toMatchObject(JSON.parse(stored.spec));
    expect(WINDOW_SETTINGS.parse(JSON.parse(stored.files['window.json']))).toEqual(
      JSON.parse(stored.files['window.json']),
    );
  });
});

describe('stored by 0.13.0', () => {
  test('the secrets directory of a new cluster still gives a further host the default firewall', () => {
    const spec = decode('cluster: shop\nnodes: {n1: 10.0.0.1, n2: 10.0.0.2, n3: 10.0.0.3}\n');
    const secrets = new Map(Object.entries(storedBy('0.13.0').secrets));
    expect(withImpliedProtection(spec, []).firewall).toBeUndefined();
    expect(withImpliedProtection(spec, [], secrets).firewall).toEqual({ admins: [] });
  });
});
