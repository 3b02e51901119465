// The agent never loses a hand-written configuration file.
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { ConfigurationFiles } from '../../../src/postgres/access/conf/configuration-files.ts';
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
