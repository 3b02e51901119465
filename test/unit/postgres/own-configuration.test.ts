// The files that the agent writes. It never loses a hand-written one.
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { ConfigurationFiles } from '../../../src/postgres/access/conf/configuration-files.ts';
import { withoutNewerParameters } from '../../../src/postgres/access/conf/newer-parameters.ts';
import { withAbsolutePaths } from '../../../src/postgres/jobs/trial/hosts-file.ts';
import { Redacted } from '../../../src/core/model/redacted.ts';
import type { PostgresOptions } from '../../../src/postgres/access/base/options.ts';
import { realClock } from '../../support/real-clock.ts';

const SETTINGS = { parameters: {}, pgHba: undefined, pgIdent: undefined, syncNames: undefined, managesSync: false };

let home: string;
let notes: string[];
let options: PostgresOptions;

beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'kornak-conf-'));
  for (const name of ['data', 'config', 'state']) mkdirSync(join(home, name), { mode: 0o700 });
  writeFileSync(join(home, 'data/PG_VERSION'), '15\n');
  notes = [];
  options = {
    dataDir: join(home, 'data'),
    stateDir: join(home, 'state'),
    listenAddresses: '127.0.0.1',
    port: 5432,
    localHost: '127.0.0.1',
    database: 'postgres',
    superuser: { username: 'postgres' },
    replication: { username: 'replicator' },
    localParameters: {},
    initdbOptions: [],
    usePgRewind: true,
    basebackupOptions: [],
    scope: 'bench',
    memberName: 'a',
    clock: realClock,
    note: (text) => notes.push(text),
  };
});
afterEach(() => rmSync(home, { recursive: true }));

const put = (path: string, text: string): void => writeFileSync(join(home, path), text);
const textOf = (path: string): string => readFileSync(join(home, path), 'utf8');
const write = (more: Partial<PostgresOptions> = {}, pgHba?: readonly string[]): Promise<unknown> =>
  new ConfigurationFiles({ ...options, ...more }).write({
    settings: { ...SETTINGS, pgHba },
    role: { kind: 'primary' },
  });

test('a hand-written postgresql.conf becomes the included base file', async () => {
  put('data/postgresql.conf', 'work_mem = 5MB\n');
  await write();
  expect(textOf('data/postgresql.base.conf')).toBe('work_mem = 5MB\n');
  expect(textOf('data/postgresql.conf')).toContain("include 'postgresql.base.conf'");
});

test('a generated postgresql.conf never includes itself, even if the base file is gone', async () => {
  put('data/postgresql.conf', '# ours\n');
  await write();
  rmSync(join(home, 'data/postgresql.base.conf'));
  await write();
  expect(textOf('data/postgresql.base.conf')).not.toContain('include');
  expect(notes.join()).toContain('postgresql.base.conf is missing');
});

test('a clone without configuration files gets new ones', async () => {
  await write();
  expect(textOf('data/postgresql.conf')).toContain('port = ');
});

test('a separate configuration directory gets the files that initdb created', async () => {
  put('data/postgresql.conf', 'work_mem = 5MB\n');
  put('data/pg_hba.conf', 'local all all peer\n');
  put('data/pg_ident.conf', '');
  await write({ configDir: join(home, 'config') });
  expect(readdirSync(join(home, 'config')).toSorted()).toEqual([
    'pg_hba.conf',
    'pg_ident.conf',
    'postgresql.base.conf',
    'postgresql.conf',
  ]);
  expect(textOf('config/pg_hba.conf')).toBe('local all all peer\n');
});

test('a hand-written pg_hba.conf is saved once, before the configured lines replace it', async () => {
  put('data/pg_hba.conf', 'host all all 10.0.0.0/8 md5 # the old application\n');
  await write({}, ['local all all trust']);
  await write({}, ['local all all peer']);
  const kept = readdirSync(join(home, 'state/replaced'));
  expect(kept).toEqual([expect.stringMatching(/^pg_hba\.conf\.\d{4}-\d\d-\d\dT\d{6}$/)]);
  expect(textOf(`state/replaced/${kept[0] ?? ''}`)).toContain('the old application');
  expect(textOf('data/pg_hba.conf')).toContain('local all all peer');
  expect(notes.join()).toContain('the old file is kept as');
});

test('temporary files of an agent that died do not block a write', async () => {
  put('data/postgresql.conf', '');
  for (let count = 0; count < 300; count += 1) put(`data/.kornak-${process.pid}-${count}.tmp`, 'half');
  await write();
  expect(textOf('data/postgresql.conf')).toContain('port = ');
});

const OPEN = 'host all all 0.0.0.0/0 md5';
const MISSPELLED = { pgHba: [OPEN], misspelledFiles: ['pg_hba.conf'] };

test('the misspelled key pg_hba.conf does not change the rules of a cluster that Kornak takes over', async () => {
  put('data/pg_hba.conf', 'local all all peer\n');
  await write(MISSPELLED);
  expect(textOf('data/pg_hba.conf')).toBe('local all all peer\n');
  // Once Kornak has written the lines of /config, the file has its banner.
  for (const line of ['host all all 10.0.0.1/32 md5', 'host all all 10.0.0.2/32 md5']) {
    await write(MISSPELLED, [line]);
    expect(textOf('data/pg_hba.conf')).toContain(line);
  }
  await write(MISSPELLED);
  expect(textOf('data/pg_hba.conf')).not.toContain(OPEN);
  await write({ pgHba: [OPEN] });
  expect(textOf('data/pg_hba.conf')).toContain(OPEN);
});

test('the misspelled key pg_hba.conf applies to a new cluster, and keeps applying when its lines change', async () => {
  put('data/pg_hba.conf', 'local all all trust\n');
  const files = new ConfigurationFiles({ ...options, ...MISSPELLED });
  await files.write({ settings: SETTINGS, role: { kind: 'primary' }, isNew: true });
  expect(textOf('data/pg_hba.conf')).toContain(OPEN);
  await write({ ...MISSPELLED, pgHba: ['local all all peer'] }, ['host all all all reject']);
  expect(textOf('data/pg_hba.conf')).toMatch(/^#.*\nlocal all all peer\n$/);
});

test("a standby leader's ports and name are written, and recognized after a restart", async () => {
  const replication = { username: 'replicator', password: new Redacted('secret') };
  const files = new ConfigurationFiles({ ...options, replication });
  const upstream = { host: 'a,b', port: 5433, ports: [5433, 5434] };
  const follow = { member: 'a,b:5433,5434', upstream, slot: undefined, remote: { applicationName: 'site b' } };
  await files.write({ settings: SETTINGS, role: { kind: 'standby', follow } });
  expect(textOf('data/postgresql.conf')).toContain('host=a,b port=5433,5434 ');
  expect(textOf('state/pgpass')).toBe('a:5433:*:replicator:secret\nb:5434:*:replicator:secret\n');
  expect([await files.upstream('site b'), await files.upstream('site c')]).toEqual([follow, undefined]);
});

/** The values of a parameter in postgresql.conf, and where the include stands among them. */
function valuesOf(name: string): readonly string[] {
  const lines = textOf('data/postgresql.conf').match(new RegExp(`^(include|${name} = .*)`, 'gm')) ?? [];
  return lines.map((line) => line.replace(/.* = '(.*)'/, '$1'));
}

describe('manage_synchronized_standby_slots', () => {
  const parameters = { synchronized_standby_slots: 'own' };
  const managed = (syncNames: string | undefined) =>
    ({
      settings: { ...SETTINGS, parameters, syncNames, managesSync: true, standbySlots: 'override' },
      role: { kind: 'primary' },
    }) as const;

  test.each([
    ['ANY 1 ("node-2",b)', 'b,node_2'],
    ['ANY 1 (__patroni_strict_sync_replica_placeholder__)', '__patroni_strict_sync_replica_placeholder__'],
    [undefined, ''],
  ])('for %s, the slots are %j, in place of any value of the user', async (syncNames, slots) => {
    put('data/PG_VERSION', '17\n');
    put('data/postgresql.auto.conf', "synchronized_standby_slots = 'altered'\n");
    await new ConfigurationFiles(options).write(managed(syncNames));
    expect(valuesOf('synchronized_standby_slots')).toEqual(['include', slots]);
    expect(textOf('data/postgresql.auto.conf')).toBe('');
    expect(withoutNewerParameters(textOf('data/postgresql.conf'), 16)).not.toContain('synchronized_standby_slots');
  });

  test('before PostgreSQL 17, it is reported once', async () => {
    const files = new ConfigurationFiles(options);
    await files.write(managed('a'));
    await files.write(managed('b'));
    expect(valuesOf('synchronized_standby_slots')).toEqual(['include']);
    expect(notes.filter((note) => note.includes('needs PostgreSQL 17'))).toHaveLength(1);
  });
});

describe('pg_hosts', () => {
  const pgHosts = ['db.example a.crt a.key ca.crt'];
  beforeEach(() => put('data/PG_VERSION', '19\n'));

  test('the lines of the role are written, and hosts_file names that file', async () => {
    const role = { parameters: {}, pgHba: undefined, pgIdent: undefined, pgHosts };
    await write({ pgHosts: ['general'], roleSettings: () => role });
    expect(textOf('data/pg_hosts.conf').split('\n').slice(1)).toEqual([...pgHosts, '']);
    expect(valuesOf('hosts_file')).toEqual(['include', join(home, 'data/pg_hosts.conf')]);
    expect(withoutNewerParameters(textOf('data/postgresql.conf'), 18)).not.toContain('hosts_file');
  });

  test('without lines, the existing file applies, and an included file may name another', async () => {
    await write();
    expect(valuesOf('hosts_file')).toEqual([join(home, 'data/pg_hosts.conf'), 'include']);
    put('data/pg_hosts.conf', 'by hand\n');
    await write({ configDir: join(home, 'config') });
    expect(textOf('config/pg_hosts.conf')).toBe('by hand\n');
    expect(textOf('config/postgresql.conf')).toContain(`hosts_file = '${join(home, 'config/pg_hosts.conf')}'`);
  });

  test.each([
    ['18', {}, ['include'], 'needs PostgreSQL 19'],
    ['19', { hosts_file: '/etc/own.conf' }, ['include', '/etc/own.conf'], 'names another file'],
  ])('on %s with %j, the lines are reported as unused', async (version, localParameters, values, reason) => {
    put('data/PG_VERSION', `${version}\n`);
    await write({ pgHosts, localParameters });
    expect(readdirSync(join(home, 'data'))).not.toContain('pg_hosts.conf');
    expect(valuesOf('hosts_file')).toEqual(values);
    expect(notes.join()).toContain(reason);
  });

  test("the scratch server finds the real data directory's certificates", () => {
    expect(withAbsolutePaths('a, b a.crt "/my keys/a.key" "" "cat pin" on # c.crt', '/data')).toBe(
      'a, b "/data/a.crt" "/my keys/a.key" "" "cat pin" on # c.crt',
    );
  });
});
