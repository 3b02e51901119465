// The firewall and the encrypted backups of a cluster whose file says nothing about them.
import { describe, expect, test } from 'vitest';
import type { ClusterSpec } from '../../../src/setup/cluster-file/cluster-spec.ts';
import { decodeClusterText } from '../../../src/setup/cluster-file/read-cluster-file.ts';
import { recoverSecrets } from '../../../src/setup/credentials/from-hosts.ts';
import {
  assertAddedBucketIsDecided,
  assertFirewallFollowsHba,
  assertKeepsPassphrase,
  GENERATED_PASSPHRASE,
  impliedProtectionNotes,
  newClusterSecrets,
  withImpliedProtection,
} from '../../../src/setup/credentials/implied-protection.ts';
import type { LeavingHost } from '../../../src/setup/observe/facts.ts';
import { rulesOfHosts } from '../../../src/setup/render/firewall-files.ts';
import type { Secrets } from '../../../src/setup/render/secrets.ts';
import { bareHosts, planFor, running, titlesOf } from './fixtures.ts';

const NODES = 'cluster: shop\nnodes: {n1: 10.0.0.1, n2: 10.0.0.2, n3: 10.0.0.3}\n';
const backupWith = (more = ''): string => `backup: {repository: {path: /b}, ${more}}\n`;
const fileWith = (more: string): ClusterSpec => decodeClusterText(NODES + more, 'cluster.yml');
const PLAIN = fileWith(backupWith());
const USED: Secrets = new Map([['pgbouncer.password', 'x\n']]);
const REBUILD = { version: 1, isRehearsal: false, hasSavedSettings: true, isRestored: false } as const;

function resolve(file: ClusterSpec, hosts: readonly LeavingHost[], stored: Secrets = new Map()) {
  const secrets = new Map([...stored, ...newClusterSecrets(file, hosts, stored)]);
  return { secrets, spec: withImpliedProtection(file, hosts, secrets) };
}

function protections(...args: Parameters<typeof resolve>): string {
  const { firewall, backup } = resolve(...args).spec;
  return [firewall && 'firewall', backup?.['passphrase'] && 'encryption'].filter(Boolean).join(' and ');
}

describe('a new cluster', () => {
  test.each([
    [backupWith(), 'firewall and encryption'],
    ['', 'firewall'],
    [backupWith('encrypt: false'), 'firewall'],
    [backupWith('passphrase_file: /etc/mine'), 'firewall'],
    [backupWith('read_only: true'), 'firewall'],
    [`${backupWith()}firewall: false`, 'encryption'],
    [`${backupWith()}adopt: {system_identifier: '7431234567890123456'}`, ''],
  ])('with %j gets %j', (text, expected) => {
    const file = fileWith(text);
    expect(protections(file, bareHosts(file).hosts)).toBe(expected);
  });

  test.each([
    ['bi.example.com scram-sha-256', '', true],
    ['samenet scram-sha-256', '', true],
    ['samehost scram-sha-256', '', false],
    ['bi.example.com reject', '', false],
    ['10.1.0.0/24 scram-sha-256', '', false],
    ['bi.example.com scram-sha-256', 'firewall: false', false],
    ['bi.example.com scram-sha-256', 'firewall: {admins: [10.0.0.5]}', false],
  ])('with a pg_hba rule for %j and %j is refused: %s', (rule, more, isRefused) => {
    const { spec } = resolve(fileWith(`postgresql: {pg_hba: [hostssl all all ${rule}]}\n${more}`), []);
    const check = expect(() => assertFirewallFollowsHba(spec));
    if (isRefused) check.toThrow(rule.split(' ')[0]);
    else check.not.toThrow();
  });

  test('with a host name in pg_hba is not refused in a rebuild, but gets a note', () => {
    const file = fileWith('postgresql: {pg_hba: [hostssl all all bi.example.com scram-sha-256]}');
    const { spec } = resolve({ ...file, rebuild: REBUILD }, []);
    expect(() => assertFirewallFollowsHba(spec)).not.toThrow();
    expect(impliedProtectionNotes(spec, 'secrets').join(' ')).toContain('bi.example.com');
  });

  test('encrypts its second repository too', () => {
    const { spec } = resolve(fileWith(backupWith('second: {repository: {path: /c}}')), []);
    expect(spec.backup).toMatchObject({ second: { passphrase: { secret: GENERATED_PASSPHRASE } } });
  });

  test('checks that the repository is empty before it writes a file', () => {
    const { spec, secrets } = resolve(PLAIN, []);
    expect(titlesOf(planFor(spec, bareHosts(spec), secrets), /has no backups|write/)[0]).toMatch(
      /^n1: .*has no backups/,
    );
    expect(titlesOf(planFor(PLAIN, bareHosts(PLAIN)), /has no backups/)).toEqual([]);
  });

  test('still admits the networks of its own pg_hba lines', () => {
    const { spec } = resolve(fileWith("postgresql: {pg_hba: ['hostssl app app 10.9.0.0/16 scram-sha-256']}"), []);
    expect(JSON.stringify(rulesOfHosts(spec.hosts, spec))).toContain('10.9.0.0/16');
  });

  test('gets the same from a second "setup render", and on its next host with --local', () => {
    const stored = new Map([...resolve(PLAIN, []).secrets, ...USED]);
    for (const hosts of [[], bareHosts(PLAIN).hosts.slice(1, 2)]) {
      expect(protections(PLAIN, hosts, stored)).toBe('firewall and encryption');
      expect(resolve(PLAIN, hosts, stored).secrets).toEqual(stored);
    }
  });
});

describe('a cluster that got both', () => {
  const { spec, secrets } = resolve(PLAIN, []);
  const seen = running(spec, spec, secrets);

  test('needs no change', () => {
    const next = resolve(PLAIN, seen.hosts, secrets);
    expect(planFor(next.spec, seen, next.secrets).stages).toEqual([]);
  });

  test('keeps them without its secrets directory, and gets its passphrase back', () => {
    const next = resolve(PLAIN, seen.hosts);
    expect(next.spec).toEqual(spec);
    expect(recoverSecrets(next.secrets, next.spec, seen.hosts).get(GENERATED_PASSPHRASE)).toBe(
      secrets.get(GENERATED_PASSPHRASE),
    );
  });

  test('keeps its passphrase if the file then asks for encryption', () => {
    expect(protections(fileWith(backupWith('encrypt: true')), seen.hosts, secrets)).toBe('firewall and encryption');
  });

  test('can turn off encryption only with another repository', () => {
    const check = (text: string) => () =>
      assertKeepsPassphrase(resolve(fileWith(text), seen.hosts, secrets).spec, seen.hosts, secrets);
    expect(check(backupWith('encrypt: false'))).toThrow(/encryption cannot change/);
    for (const text of [backupWith(), '', 'backup: {repository: {path: /c}, encrypt: false}'])
      expect(check(text)).not.toThrow();
  });

  test('is rebuilt with its passphrase', () => {
    const rebuilt = resolve({ ...PLAIN, rebuild: REBUILD }, bareHosts(PLAIN).hosts, secrets);
    expect(rebuilt.spec.backup).toEqual(spec.backup);
    expect(rebuilt.secrets.get(GENERATED_PASSPHRASE)).toBe(secrets.get(GENERATED_PASSPHRASE));
  });
});

describe('a cluster that has neither', () => {
  test('does not change, even with a lost directory or a stray passphrase', () => {
    for (const stored of [USED, new Map(), new Map([[GENERATED_PASSPHRASE, 'stray\n']])])
      expect(protections(PLAIN, running(PLAIN).hosts, stored)).toBe('');
  });

  test('does not get them from "setup render", or on a new host with --local', () => {
    for (const hosts of [[], bareHosts(PLAIN).hosts.slice(0, 1)]) expect(protections(PLAIN, hosts, USED)).toBe('');
  });

  test('gets no passphrase for its repository on new machines', () => {
    expect(protections({ ...PLAIN, rebuild: REBUILD }, bareHosts(PLAIN).hosts)).toBe('firewall');
    expect(protections(PLAIN, bareHosts(PLAIN).hosts, USED)).toBe('firewall');
  });

  test('does not get the firewall of a rehearsal that shares its directory', () => {
    const rehearsal = resolve({ ...PLAIN, rebuild: { ...REBUILD, isRehearsal: true } }, bareHosts(PLAIN).hosts, USED);
    expect(rehearsal.spec.firewall).toBeDefined();
    expect(rehearsal.secrets).toEqual(USED);
  });

  test('can still turn off a firewall by removing its section', () => {
    expect(protections(PLAIN, running(fileWith(`${backupWith()}firewall: true`)).hosts, USED)).toBe('');
  });
});

describe("the pooled port's rule against Kornak's own roles", () => {
  const refuses = (...args: Parameters<typeof resolve>): boolean =>
    resolve(...args).spec.poolRefusesSystemRoles === true;
  const FROM_0_13 = new Map([...USED, ['defaults.json', '{"version":1,"firewall":true}\n']]);

  test('reaches a new cluster, and stays in a rebuild', () => {
    const { secrets } = resolve(PLAIN, []);
    expect(refuses(PLAIN, bareHosts(PLAIN).hosts)).toBe(true);
    expect(refuses({ ...PLAIN, rebuild: REBUILD }, bareHosts(PLAIN).hosts, secrets)).toBe(true);
  });

  test('does not reach an installed cluster, its rendered files or its rebuild', () => {
    for (const stored of [FROM_0_13, new Map(), resolve(PLAIN, []).secrets])
      expect(refuses(PLAIN, running(PLAIN).hosts, stored)).toBe(false);
    expect(refuses(PLAIN, [], FROM_0_13)).toBe(false);
    expect(refuses({ ...PLAIN, rebuild: REBUILD }, bareHosts(PLAIN).hosts, FROM_0_13)).toBe(false);
  });
});

describe('a bucket that is added later', () => {
  const BUCKET =
    'repository: {s3: {bucket: b, endpoint: s3.example.com, region: eu, key: {secret: k}, key_secret: {secret: k}}}';
  const SILENT = fileWith(`backup: {${BUCKET}}`);
  const check = (file: ClusterSpec, hosts: readonly LeavingHost[], stored: Secrets) => () => {
    const { spec, secrets } = resolve(file, hosts, stored);
    assertAddedBucketIsDecided(spec, hosts, secrets);
  };

  test.each([
    ['', `backup: {${BUCKET}}`, true],
    [backupWith(), `backup: {${BUCKET}}`, true],
    [backupWith(), backupWith(`second: {${BUCKET}}`), true],
    ['', `backup: {${BUCKET}, encrypt: false}`, false],
    ['', `backup: {${BUCKET}, passphrase_file: /etc/mine}`, false],
    ['', `backup: {${BUCKET}, read_only: true}`, false],
    ['', backupWith(), false],
    [`backup: {${BUCKET}}`, `backup: {${BUCKET}}`, false],
  ])('from %j to %j is refused: %s', (before, after, isRefused) => {
    const result = expect(check(fileWith(after), running(fileWith(before)).hosts, USED));
    if (isRefused) result.toThrow('unencrypted');
    else result.not.toThrow();
  });

  test('is refused in a cluster that was adopted or rebuilt earlier', () => {
    const adopted = fileWith(`backup: {${BUCKET}}\nadopt: {system_identifier: '7431234567890123456'}`);
    for (const file of [adopted, { ...SILENT, rebuild: { ...REBUILD, isRestored: true } }])
      expect(check(file, running(fileWith('')).hosts, USED)).toThrow('unencrypted');
  });

  test('is refused by "setup render", but not in a rebuild or with a generated passphrase', () => {
    const after = (first: ClusterSpec): Secrets => new Map([...resolve(first, []).secrets, ...USED]);
    expect(check(SILENT, [], after(fileWith('')))).toThrow('unencrypted');
    expect(check({ ...SILENT, rebuild: REBUILD }, [], after(fileWith('')))).not.toThrow();
    for (const stored of [after(PLAIN), after(SILENT), USED]) expect(check(SILENT, [], stored)).not.toThrow();
  });
});
