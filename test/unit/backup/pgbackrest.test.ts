import { expect, test } from 'vitest';
import { featureRefusals, featureSettingsOf } from '../../../src/config/features/feature-settings.ts';
import { Redacted } from '../../../src/core/model/redacted.ts';
import { configText, secretsText, stanzaOf } from '../../../src/features/backup/pgbackrest/config.ts';
import { problemFromOutput } from '../../../src/features/backup/pgbackrest/failure.ts';
import { archivedFromJson, infoFromJson } from '../../../src/features/backup/pgbackrest/info.ts';
import { fractionFromLine } from '../../../src/features/backup/pgbackrest/run.ts';

const PLACE = { location: '/backups', stanza: 'demo' };

function settingsOf(backup: object) {
  const decoded = featureSettingsOf({ local: { kornak: { backup } }, shared: {} }, 'backup');
  if ('errors' in decoded) throw new Error(decoded.errors.join('; '));
  return decoded.settings;
}

test('secrets are only in the file for secrets', () => {
  const s3 = { bucket: 'b', endpoint: 'https://minio.test:9000/', prefix: 'pg/', key: 'ID', key_secret: 'hush' };
  const settings = settingsOf({ repository: { s3 }, passphrase: 'hush', retention: { days: 14 } });
  const lines = configText({ settings, stanza: 'demo', dir: '/state' }).split('\n');
  const expected = [
    'path=/pg',
    's3-endpoint=minio.test',
    'storage-port=9000',
    's3-uri-style=path',
    'retention-full=14',
    'cipher-type=aes-256-cbc',
  ];
  expect(lines).toEqual(expect.arrayContaining(expected.map((line) => `repo1-${line}`)));
  expect(lines.join()).not.toContain('hush');
  const secrets = { passphrase: new Redacted('a #b'), key: new Redacted('ID'), keySecret: new Redacted('c=d') };
  expect(secretsText(settings, secrets)).toContain(
    'repo1-cipher-pass=a #b\nrepo1-s3-key=ID\nrepo1-s3-key-secret=c=d\n',
  );
});

test('a member without the passphrase never writes an unencrypted repository', () => {
  expect(() => secretsText(settingsOf({ repository: { path: '/b' }, encrypt: true }), {})).toThrow(
    'passphrase is not set',
  );
});

test.each([
  ['repository.path', { repository: { path: 'backups' } }],
  ['repository.path', { repository: { path: '/b\nrepo1-host=x' } }],
  ['repository', { repository: { path: '/b', s3: { bucket: 'b' } } }],
  ['repository.s3.endpoint', { repository: { s3: { endpoint: 'http://minio:9000' } } }],
  ['repository.s3.key_secret', { repository: { s3: { key_secret: 'x' } } }],
  ['passphrase', { passphrase: 'x' }],
  ['program', { program: '/bin/sh' }],
  ['schedule.full', { schedule: { full: '61 * * * *' } }],
  ['schedule.full', { schedule: { full: '0 0 30 2 *' } }],
  ['schedule.time_zone', { schedule: { time_zone: 'Moscow' } }],
  ['retention.full', { retention: { full: 0 } }],
  ['stanza', { stanza: '../x' }],
  ['keep_unarchived_wal', { keep_unarchived_wal: 512 }],
  ['drill.sql', { drill: { sql: [{ query: 'select 1' }] } }],
])('/config refuses an invalid or secret %s', (path, backup) => {
  expect(featureRefusals({ kornak: { backup } })).toEqual([expect.stringContaining(`kornak.backup.${path}`)]);
});

test('a scope becomes a valid stanza name', () => {
  expect(['pg-15_main', 'shop/eu 1', '-x'].map((scope) => stanzaOf(settingsOf({}), scope))).toEqual([
    'pg-15_main',
    'shop_eu_1',
    '_x',
  ]);
});

test('the system identifier keeps all its digits', () => {
  const text = '[{"cipher":"none","backup":[],"db":[{"id":1,"system-id":7723721942193831083,"version":"15"}]}]';
  expect(infoFromJson(text, PLACE)).toMatchObject({ systemId: '7723721942193831083', archiveId: '15-1' });
});

test('unfinished, partial and empty files do not count as archived', () => {
  const name = (number: number, rest: string): string => `0000000100000000/00000001000000000000000${number}${rest}`;
  const sum = `-${'a'.repeat(40)}.zst`;
  const paths = [
    name(1, sum),
    name(2, `${sum}.pgbackrest.tmp`),
    name(3, `.partial${sum}`),
    name(4, '.00000028.backup'),
  ];
  const files = {
    ...Object.fromEntries(paths.map((path) => [path, { size: 9, time: 1 }])),
    [name(5, sum)]: { size: 0 },
  };
  expect([...archivedFromJson(JSON.stringify(files))]).toEqual([['000000010000000000000001', 1000]]);
});

test('the bytes that a wrong passphrase produces are not shown', () => {
  const message =
    "[FormatError] unable to load info file '/b/backup.info':\\nFormatError: key/value found outside of section: \u0001xyz";
  const text = `[{"db":[],"backup":[],"repo":[{"status":{"code":99,"message":"${message}"}}]}]`;
  expect(() => infoFromJson(text, PLACE)).toThrow(/the passphrase does not match, or its info files are damaged$/);
});

test("an error from S3 shows the service's reason instead of the headers", () => {
  const output =
    'ERROR: [039]: HTTP request failed with 403 (Forbidden):\nhost: x\n<Error><Code>InvalidAccessKeyId</Code></Error>';
  const { code, message } = problemFromOutput(PLACE, 'backup', output);
  expect([code, message.split('request: ')[1]]).toEqual([
    'KN0125',
    'HTTP request failed with 403 (Forbidden): InvalidAccessKeyId',
  ]);
});

test.each([
  ['verify', 'ERROR: [029]: zst error: [-10] Unknown frame descriptor', 'KN0128'],
  [
    'backup',
    "ERROR: [106]: new backup label '20240116-010000F_20240116-030000D' is not later than latest backup label '20240116-020000F'",
    'KN0131',
  ],
])('%s that ends with "%s" is reported as %s', (command, output, code) => {
  expect(problemFromOutput(PLACE, command, output).code).toBe(code);
});

test('progress comes from the line of each copied file', () => {
  expect(fractionFromLine('P01 DETAIL: backup file /d/pg_xact/0000 (bundle 2/182128, 8KB, 50.00%) checksum 85')).toBe(
    0.5,
  );
});
