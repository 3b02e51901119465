import { expect, test } from 'vitest';
import { repositoriesOf, secondOf } from '../../../src/config/features/backup.ts';
import { featureRefusals, featureSettingsOf } from '../../../src/config/features/feature-settings.ts';
import { withoutSecrets } from '../../../src/core/settings/hidden-secrets.ts';
import { BACKUP_ERRORS } from '../../../src/errors/features/backup.ts';
import { configText, stanzaOf } from '../../../src/features/repository/pgbackrest/config.ts';
import { problemFromOutput } from '../../../src/features/repository/pgbackrest/failure.ts';
import { entriesFromJson, infoFromJson } from '../../../src/features/repository/pgbackrest/info.ts';
import { fractionFromLine } from '../../../src/features/repository/pgbackrest/run.ts';
import { storageConfig, versionNeededBy } from '../../../src/features/repository/pgbackrest/storage.ts';

const PLACE = { location: '/backups', stanza: 'demo' };

function settingsOf(backup: object) {
  const decoded = featureSettingsOf({ local: { kornak: { backup } }, shared: {} }, 'backup');
  if ('errors' in decoded) throw new Error(decoded.errors.join('; '));
  return decoded.settings;
}

test('secrets are only in the file for secrets', () => {
  const s3 = { bucket: 'b', endpoint: 'https://minio.test:9000/', prefix: 'pg/', key: 'ID', key_secret: 'hush' };
  const settings = settingsOf({ repository: { s3 }, passphrase: 'hush', retention: { days: 14 } });
  const { options, secrets } = storageConfig(settings, '/state');
  const lines = configText({ settings, stanza: 'demo', dir: '/state' }, options).split('\n');
  const expected = [
    'path=/pg',
    's3-endpoint=minio.test',
    'storage-port=9000',
    's3-uri-style=path',
    'retention-full=9999999',
    'cipher-type=aes-256-cbc',
  ];
  expect(lines).toEqual(expect.arrayContaining(expected.map((line) => `repo1-${line}`)));
  expect(lines.join()).not.toContain('hush');
  expect(secrets).toEqual({
    'cipher-pass': settings.passphrase,
    's3-key': settings.repository.s3.key,
    's3-key-secret': settings.repository.s3.keySecret,
  });
});

test('a member without the passphrase never writes an unencrypted repository', () => {
  expect(() => storageConfig(settingsOf({ repository: { path: '/b' }, encrypt: true }), '/state')).toThrow(
    'passphrase is not set',
  );
});

test('the copy of an encrypted repository is unencrypted only on request', () => {
  const first = { repository: { path: '/a' }, passphrase: 'x' };
  const repository = { path: '/b' };
  const configOf = (second: object) => storageConfig(secondOf(settingsOf({ ...first, second })), '/state');
  expect(() => configOf({ repository })).toThrow('second.passphrase is not set');
  expect(configOf({ repository, encrypt: false })).toEqual({ options: { path: '/b' } });
});

test('the second repository continues with its own settings when the first is removed', () => {
  const second = { repository: { path: '/b' }, retention: { full: 7 } };
  expect(repositoriesOf(settingsOf({ passphrase: 'x', second }))).toMatchObject([
    ['first', { ...second, passphrase: undefined, isEncrypted: false }],
  ]);
});

test.each(['azure', 'gcs', 'sftp'])('a key for %s that has reached /config is masked', (type) => {
  expect(withoutSecrets({ repository: { [type]: { key: 'hush' } } })).toEqual({
    repository: { [type]: { key: '***' } },
  });
});

const AMAZON = { bucket: 'b', endpoint: 's3.eu-central-1.amazonaws.com' };

test.each([
  [
    'a web identity',
    { s3: { ...AMAZON, key_type: 'web-id', role_arn: 'arn' } },
    {
      options: { 's3-key-type': 'web-id', 's3-uri-style': 'host' },
      env: { AWS_ROLE_ARN: 'arn', AWS_WEB_IDENTITY_TOKEN_FILE: '/token' },
    },
    undefined,
  ],
  [
    'a dotted bucket',
    { s3: { ...AMAZON, bucket: 'a.b', key_type: 'auto' } },
    { options: { 's3-uri-style': 'path' } },
    '2.58',
  ],
  [
    'a managed identity',
    { azure: { account: 'acme', container: 'c', endpoint: 'https://acme.blob.core.windows.net/', key_type: 'auto' } },
    { options: { 'azure-endpoint': 'blob.core.windows.net', 'azure-uri-style': 'host', 'azure-key-type': 'auto' } },
    '2.58',
  ],
  [
    'a GCS key',
    { gcs: { bucket: 'b', key: '{\n}' } },
    {
      options: { 'gcs-endpoint': 'storage.googleapis.com', 'gcs-key': '/state/storage.key' },
      files: { 'storage.key': '{\n}' },
    },
    undefined,
  ],
  [
    'a GCS instance account',
    { gcs: { bucket: 'b', key_type: 'auto' } },
    { options: { 'gcs-key-type': 'auto', 'gcs-key': undefined } },
    undefined,
  ],
])('the configuration for %s', (_, repository, expected, version) => {
  const settings = settingsOf({ repository });
  expect(storageConfig(settings, '/state', { AWS_WEB_IDENTITY_TOKEN_FILE: '/token' })).toMatchObject(expected);
  expect(versionNeededBy(settings.repository)?.needed).toBe(version);
});

test.each([
  ['second.passphrase', { second: { passphrase: 'x' } }],
  ['second.repository.sftp.key', { second: { repository: { sftp: { key: 'x' } } } }],
  ['repository.sftp.host', { repository: { sftp: { host: 'me@vault:22' } } }],
  ['repository.sftp.known_hosts', { repository: { sftp: { known_hosts: '/etc/known_hosts' } } }],
  ['repository.gcs.bucket', { repository: { gcs: { bucket: 'gs://b' } } }],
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
  const name = (number: number, rest: string): string => `00000001000000000000000${number}${rest}`;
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
  expect([...entriesFromJson(JSON.stringify(files)).files]).toEqual([['000000010000000000000001', 1000]]);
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
  ['archive-push', "repo1: [FileWriteError] unable to write '/backups/a.tmp': [2] No such file or directory", 'KN0121'],
  ['backup', "ERROR: [064]: unable to write '/backups/backup/demo/1'\n[FileWriteError] on retry after 0ms", 'KN0121'],
  [
    'backup',
    "ERROR: [064]: unable to write '/backups/backup/demo/1': [5] Input/output error",
    BACKUP_ERRORS.failed.code,
  ],
  ['archive-get', "ERROR: [064]: unable to write '/backups-spool/1'", BACKUP_ERRORS.failed.code],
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
