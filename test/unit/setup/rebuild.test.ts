import { gunzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { repositoriesOf } from '../../../src/config/features/backup.ts';
import { readYaml } from '../../../src/config/yaml/yaml-file.ts';
import type { JsonRecord } from '../../../src/core/basics/json-record.ts';
import { decodeSettings, encodeSettings } from '../../../src/features/backup/saved-settings.ts';
import { settingsFor } from '../../../src/features/repository/settings.ts';
import type { Rebuild } from '../../../src/setup/cluster-file/cluster-spec.ts';
import { memberConfig } from '../../../src/setup/observe/facts.ts';
import type { Source } from '../../../src/setup/rebuild/on-node.ts';
import { specDuring, specOnHosts } from '../../../src/setup/observe/rebuild-record.ts';
import { checkRetention, completeFile, configFor, restoredConfig } from '../../../src/setup/rebuild/settings.ts';
import { parametersIn } from '../../../src/setup/render/dynamic-config.ts';
import { blueprintOf, refusalOf, running, specOf } from './fixtures.ts';

const mapOf = (text: string): JsonRecord => readYaml(text, 'file').map ?? {};
const REHEARSAL: Rebuild = { version: 1, isRehearsal: true, hasSavedSettings: true, isRestored: false };
const BACKUP = 'backup: {repository: {path: /a}, second: {repository: {path: /b}}}\n';
const GIVEN = mapOf('{cluster: shop, nodes: {n9: 10.0.0.9}, backup: {repository: {path: /b}}, log: {level: INFO}}');
const ORIGINAL = mapOf(`cluster: shop
nodes: {n1: 10.0.0.1, n2: 10.0.0.2, n3: 10.0.0.3}
users: {reader: {database: shop}}
databases: {shop: {extensions: [postgis]}}
log: {level: DEBUG}
proxy: {virtual_ip: 10.0.0.100, write_port: 6000}
postgresql: {pg_hba: ['host all all all ldap ldapbindpasswd=hunter2']}
alerts: {channels: [{slack: {url: {secret: slack}}}]}
backup: {repository: {path: /a}, retention: {full: 1}, second: {repository: {path: /b}, retention: {full: 8}}}`);

function sourceWith(settings: string): Source {
  const repositories = [
    {
      location: '/b',
      isSecond: false,
      fullBackupsMs: [1, 8, 15, 22, 29].map((day) => day * 86_400_000),
      saved: decodeSettings(settings),
    },
  ];
  return { majorVersion: 15, backup: { label: 'F', bytes: 1 }, lastWalAt: '', notes: [], repositories };
}

describe('the settings in the repository', () => {
  const config = {
    kornak: { backup: { retention: { days: 1 } } },
    postgresql: { parameters: { 'shop.token': 'hunter2' } },
  };
  const saved = encodeSettings({ file: ORIGINAL, config, isSecond: true });

  it('have no secrets', () => {
    const alerts = mapOf(
      '{heartbeat_url: https://a.test/hunter2, channels: [{webhook: {url: https://a.test/hunter2, headers: {X: hunter2}}}]}',
    );
    const encoded = encodeSettings({ file: { ...ORIGINAL, alerts }, config, isSecond: false });
    expect(gunzipSync(Buffer.from(encoded, 'base64url')).toString()).not.toContain('hunter2');
  });

  it('never add an address from which root installs packages', () => {
    const aptAfter = (apt: object) =>
      completeFile(GIVEN, sourceWith(encodeSettings({ file: { apt }, config, isSecond: false })), new Map());
    expect(aptAfter({ postgresql: true }).file['apt']).toEqual({ postgresql: true });
    expect(aptAfter({ postgresql: 'https://mirror.test/apt' })).toMatchObject({
      added: [],
      leftOut: [expect.stringContaining('apt.postgresql')],
    });
  });

  it('complete a short file, with the retention of the repository that it names', () => {
    const { file, leftOut } = completeFile(GIVEN, sourceWith(saved), new Map());
    expect(file).toEqual({
      ...GIVEN,
      databases: ORIGINAL['databases'],
      users: ORIGINAL['users'],
      proxy: { write_port: 6000 },
      backup: { repository: { path: '/b' }, retention: { full: 8 } },
    });
    expect(leftOut.map((text) => text.replace(/ \(.*/, ''))).toEqual([
      'alerts',
      'postgresql.pg_hba',
      'proxy.virtual_ip',
      'the other repository',
    ]);
    expect(completeFile(GIVEN, sourceWith(saved), new Map([['slack', 'x']])).file['alerts']).toEqual(
      ORIGINAL['alerts'],
    );
  });

  it('may be missing or damaged, and then the number of full backups is kept', () => {
    expect(configFor(sourceWith('damaged'), blueprintOf(specOf([1]))).config['kornak']).toMatchObject({
      backup: { retention: { full: 5 } },
    });
  });

  it.each([
    ['full: 2', 'KN2722'],
    ['days: 14', 'KN2722'],
    ['days: 22', undefined],
    ['full: 8', undefined],
  ])('let no shorter retention expire their backups: %s', (retention, code) => {
    const base = blueprintOf(specOf([1], `backup: {repository: {path: /b}, retention: {${retention}}}`));
    for (const settings of [saved, ''])
      expect(refusalOf(() => checkRetention(sourceWith(settings), base))?.code).toBe(code);
  });
});

describe('the dynamic configuration after a rebuild', () => {
  const old = mapOf(`{ttl: 45, pause: true, kornak: {dump: {directory: /d}},
    postgresql: {callbacks: {on_start: /x}, parameters: {shared_buffers: 64GB, work_mem: 1GB, archive_command: /y, jit: 'off'}}}`);
  const spec = specOf([1, 2, 3], `${BACKUP}postgresql: {parameters: {work_mem: 5MB}}`);

  it('fits the machines and the file, and is not paused', () => {
    const { config } = restoredConfig(old, blueprintOf(spec));
    expect(parametersIn(config)).toMatchObject({ shared_buffers: '2GB', work_mem: '5MB', jit: 'off' });
    expect([config['ttl'], config['pause'], config['kornak']]).toEqual([45, undefined, old['kornak']]);
  });

  it('reaches nothing outside a rehearsal', () => {
    const { config } = restoredConfig(old, blueprintOf(specDuring(spec, REHEARSAL)));
    expect(JSON.stringify(config)).not.toContain('"/');
    expect(repositoriesOf(settingsFor({ local: { kornak: { backup: spec.backup } }, shared: config }))).toEqual([]);
  });
});

describe('the hosts of a rehearsal', () => {
  const spec = specOf([1, 2, 3], `${BACKUP}proxy: {virtual_ip: 10.0.0.100}`);
  const [during, after] = [REHEARSAL, { ...REHEARSAL, isRestored: true }].map(
    (each) => running(specDuring(spec, each)).hosts,
  );

  it('can neither create a database nor archive, and accept no ordinary plan until they are restored', () => {
    const local = memberConfig(during?.[0]?.facts) ?? {};
    const settings = settingsFor({ local, shared: {} });
    expect([local['bootstrap'], repositoriesOf(settings)]).toEqual([undefined, []]);
    expect(repositoriesOf(settings.readOnly ?? settings)).toHaveLength(2);
    expect(refusalOf(() => specOnHosts(spec, during ?? []))?.code).toBe('KN2715');
  });

  it('stay a rehearsal, but turn no other cluster into one', () => {
    expect(specOnHosts(spec, after ?? [])).toMatchObject({ backup: undefined, proxy: { virtualIp: undefined } });
    expect(refusalOf(() => specOnHosts(spec, [...running(spec).hosts, ...(after ?? [])]))?.code).toBe('KN2719');
  });
});
