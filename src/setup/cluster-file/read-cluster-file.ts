import { readFile, stat } from 'node:fs/promises';
import { BlockList, isIPv4 } from 'node:net';
import { dirname, resolve } from 'node:path';
import { ALERTS_SETTINGS } from '../../config/features/alerts.ts';
import { BACKUP_SETTINGS, hasRepository } from '../../config/features/backup.ts';
import { CACHE_SETTINGS } from '../../config/features/cache.ts';
import { CHECKSUMS_SETTINGS } from '../../config/features/checksums.ts';
import { DISK_SETTINGS } from '../../config/features/disk.ts';
import { PROBE_NAME, PROBE_SETTINGS } from '../../config/features/probe.ts';
import { finding, formatFinding, type Path } from '../../config/finding.ts';
import { refuse, type Report } from '../../config/report.ts';
import type { LocalInfo } from '../../config/settings/declaration.ts';
import { locate, mapAt } from '../../config/sources/config-document.ts';
import { readConfigPath } from '../../config/sources/read-config-path.ts';
import { NEWEST_MAJOR } from '../../core/basics/major-versions.ts';
import { readYaml, type YamlFile } from '../../config/yaml/yaml-file.ts';
import { yamlLines } from '../../config/yaml/yaml-text.ts';
import { isRecord, type JsonRecord } from '../../core/basics/json-record.ts';
import { nearestName } from '../../core/settings/nearest-name.ts';
import { integerFromText } from '../../core/settings/quantity.ts';
import { serverParameters } from '../../core/settings/server-parameters.ts';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { groupName, GROUPS } from '../../features/admin/roles/groups.ts';
import { AUTH_USER } from '../../features/routing/pgbouncer/auth-sql.ts';
import { decodeText } from '../../system/decode-text.ts';
import { Refusal } from '../../system/refusal.ts';
import { type ClusterSpec, type Host, PORTS, SYSTEM_ROLES, type UserSpec } from './cluster-spec.ts';
import { CLUSTER_FILE, type ClusterFile } from './declarations.ts';
import { extensionSpec } from './extensions.ts';
import { checkFeatureSection } from './feature-sections.ts';
import { hbaDefect, hbaRules } from './hba-line.ts';
import { assignRoles } from './host-roles.ts';
import { InvalidClusterFile } from './invalid-file.ts';
import { checkRepositories } from './repositories.ts';
import { windowOf } from './updates-section.ts';
import { secretNameIn } from './value-kinds.ts';
import { SECRETS_ERRORS } from '../../errors/features/secrets.ts';
import { postgresIfItControls } from '../../system/named-programs.ts';

const HEALTH_PORT = 5002;
const RESERVED_ROLES = new Set([...Object.values(SYSTEM_ROLES), AUTH_USER, PROBE_NAME, 'pgbouncer', 'public', 'none']);
const RESERVED_DATABASES = new Set(['postgres', 'template0', 'template1', 'pgbouncer', PROBE_NAME]);
/** Setup or the agent sets these on each node. */
const OWN_PARAMETERS =
  /^(listen_addresses|port|cluster_name|data_directory|unix_socket_directories|ssl|ssl_(cert|key|ca)_file)$/;
/** Installing PostgreSQL creates a cluster in /var/lib/postgresql/VERSION/main, after the hosts have been checked for data. */
const OVERLAPS_STOCK_CLUSTER = /^\/var\/lib(\/postgresql(\/\d+(\/main(\/.*)?)?)?)?$/;
/** Every built-in parameter with such a name takes a number. */
const NUMERIC_PARAMETERS =
  /^((max|min|tcp|bgwriter|checkpoint|log_min_duration)_\w+|\w+_(age|after|buffers|concurrency|cost|delay|factor|fraction|interval|limit|mem|memory|multiplier|naptime|rate|size|statistics_target|temp_files|threshold|timeout|workers))$/i;
const NOT_A_NUMBER = [
  'is not a number, or has an unknown unit',
  'write it like 2.5GB; the units are B, kB, MB, GB, TB, us, ms, s, min, h and d',
] as const;
const FINDINGS_SHOWN = 20;

export async function readClusterFile(path: string): Promise<ClusterSpec> {
  const isDirectory = (await stat(path).catch(() => undefined))?.isDirectory() === true;
  const [file] = isDirectory ? [] : await readConfigPath(path);
  if (file === undefined) throw new Refusal(SETUP_ERRORS.cannotAccess({ path, detail: 'it is a directory' }));
  const spec = decodeClusterFile(file, path);
  // The file may have come from a node, whose copy belongs to postgres.
  if (spec.ssh.configFile !== undefined && postgresIfItControls(spec.ssh.configFile) !== undefined)
    throw new Refusal(SECRETS_ERRORS.unsafeSshConfig({ path: spec.ssh.configFile }));
  // The hosts' copy is looked up in git by its hash, so it keeps the byte order mark.
  return { ...spec, text: decodeText(await readFile(path), path, { keepsMark: true }) };
}

export function decodeClusterText(text: string, path: string): ClusterSpec {
  return { ...decodeClusterFile(readYaml(text, path), path), text };
}

/** For a file that setup has put together. */
export function decodeClusterMap(map: JsonRecord): ClusterSpec {
  return decodeClusterText(yamlLines(map), '(generated)');
}

/** Throws Refusal with every mistake in the file. Warnings count as mistakes, because they mean that a value is ignored or misread. */
export function decodeClusterFile({ map, places, findings }: YamlFile, path: string): ClusterSpec {
  // An empty file is reported by its missing keys.
  const report: Report = {
    document: { map: map ?? {}, places },
    findings: findings.filter(({ kind }) => kind !== 'noConfiguration'),
  };
  const check = (): void => {
    if (report.findings.length > 0)
      throw new InvalidClusterFile(
        path,
        report.findings.slice(0, FINDINGS_SHOWN).map((each) => formatFinding(each)),
      );
  };
  reportUnknownKeys(map, CLUSTER_FILE, [], report);
  check();
  const { firewall } = report.document.map;
  if (firewall === null)
    refuse(report, 'invalidValue', { path: ['firewall'], reason: 'has no value', remedy: 'write true or false' });
  const file = CLUSTER_FILE.decode({ ...map, ...booleanSections(report.document.map) }, { path: [], report });
  check();
  const spec = specOf(withoutDefaultDatabase(file, report), assignRoles(file, report), dirname(path));
  const backup = checkFeatureSection(BACKUP_SETTINGS, spec.backup, report);
  if (backup !== undefined && !hasRepository(backup.readOnly ?? backup))
    refuse(report, 'missingKey', {
      path: ['backup'],
      reason: 'has no repository',
      remedy: 'add path, s3, azure, gcs or sftp below repository',
    });
  if (backup !== undefined) checkRepositories(backup, report);
  checkFeatureSection(ALERTS_SETTINGS, spec.alerts, report);
  checkFeatureSection(PROBE_SETTINGS, spec.probe, report);
  checkFeatureSection(CHECKSUMS_SETTINGS, spec.checksums, report);
  checkFeatureSection(CACHE_SETTINGS, spec.cache, report);
  checkFeatureSection(DISK_SETTINGS, spec.disk, report);
  const checks = [
    databaseMistakes,
    userMistakes,
    roleSettingMistakes,
    postgresMistakes,
    parameterMistakes,
    versionMistakes,
    hbaMistakes,
    checksumMistakes,
    virtualIpMistakes,
    loadBalancerMistakes,
  ];
  for (const [where, reason, remedy] of checks.flatMap((mistakesIn) => [...mistakesIn(spec)]))
    refuse(report, 'invalidValue', { path: where, reason, remedy });
  check();
  return spec;
}

/** An adopted server has its databases. */
function withoutDefaultDatabase(file: ClusterFile, { document }: Report): ClusterFile {
  const isDefault = Object.keys(mapAt(document, ['databases'])).length === 0;
  return file.adopt !== undefined && isDefault ? { ...file, databases: [] } : file;
}

function reportUnknownKeys(value: unknown, info: LocalInfo & { item?: LocalInfo }, path: Path, report: Report): void {
  if (!isRecord(value) || secretNameIn(value) !== undefined) return;
  if (info.item === undefined && info.settings === undefined) return;
  const settings = Object.values(info.settings ?? {});
  const names = settings.map(({ key }) => key);
  for (const [key, inner] of Object.entries(value)) {
    const here = [...path, key];
    const known = info.item ?? settings.find((each) => each.key === key || each.aliases?.includes(key));
    if (known !== undefined) {
      reportUnknownKeys(inner, known, here, report);
      continue;
    }
    const near = nearestName(key, names);
    const remedy = near === undefined ? `the keys here are ${names.join(', ')}` : `did you mean ${near}?`;
    const location = locate(report.document, here);
    report.findings.push(
      finding({ kind: 'unknownKey', path: here, reason: 'is an unknown key', remedy, location, severity: 'error' }),
    );
  }
}

/** Expands the sections that are written as true or false. */
function booleanSections({ firewall, checksums, probe, dead_peers: deadPeers }: JsonRecord): JsonRecord {
  return {
    ...(typeof firewall === 'boolean' && { firewall: { enabled: firewall } }),
    ...(typeof checksums === 'boolean' && { checksums: { enabled: checksums } }),
    ...(typeof probe === 'boolean' && { probe: { enabled: probe } }),
    ...(typeof deadPeers === 'boolean' && { dead_peers: { end_sessions: deadPeers, sysctl: deadPeers } }),
  };
}

function specOf(file: ClusterFile, hosts: readonly Host[], dir: string): ClusterSpec {
  const { name, postgres, proxy, backup, alerts, dashboard, watchdog, log, firewall, ssh } = file;
  const local = (path: string | undefined) => (path === undefined || path.startsWith('~') ? path : resolve(dir, path));
  return {
    name,
    hosts,
    adopt: file.adopt,
    apt: file.apt,
    recipients: file.secrets.recipients ?? [],
    pauseToleranceMs: file.pauseToleranceMs,
    proxy: { ...proxy, healthPort: proxy.healthPort ?? defaultHealthPort(file) },
    backup,
    alerts,
    probe: file.probe,
    checksums: file.checksums,
    cache: file.cache,
    disk: file.disk,
    deadPeers: file.deadPeers,
    window: windowOf(file.updates),
    dashboard,
    certificateDays: file.tls.certificateDays,
    watchdog,
    log,
    postgres: { ...postgres, pgHba: postgres.pgHba ?? [] },
    databases: file.databases.map((database) => database.name),
    locales: file.databases.flatMap(({ name: database, locale }) => (locale === undefined ? [] : { database, locale })),
    users: usersOf(file),
    roleOptions: roleOptionsOf(file),
    extensions: file.databases.flatMap((each) => each.extensions.map((written) => extensionSpec(each.name, written))),
    clients: file.clients ?? defaultClients(file.nodes.map(({ address }) => address)),
    existingEtcd: file.etcd.existing,
    firewall: firewall?.isEnabled === true ? firewall : undefined,
    statesFirewall: firewall !== undefined,
    ssh: { ...ssh, identityFile: local(ssh.identityFile), configFile: local(ssh.configFile) },
  };
}

/** Skips the file's other ports, so that a file from before the health URLs stays valid. */
function defaultHealthPort({ postgres, proxy, dashboard }: ClusterFile): number {
  const used = [postgres.port, proxy.writePort, proxy.readPort, proxy.poolPort, proxy.statsPort, dashboard?.port];
  let port = HEALTH_PORT;
  while (used.includes(port)) port += 1;
  return port;
}

/** An entry for an owner that asks for no further access only has options. */
function usersOf({ databases, users }: ClusterFile): readonly UserSpec[] {
  const owners = databases.map(({ name, owner = name }): UserSpec => ({
    name: owner,
    database: name,
    access: 'owner',
  }));
  const others = users.flatMap(({ name, database, access }) => {
    const isOwner = owners.some((each) => each.name === name && each.database === (database ?? each.database));
    return isOwner && (access ?? 'owner') === 'owner'
      ? []
      : { name, database: database ?? '', access: access ?? 'read-write' };
  });
  return [...owners, ...others];
}

/** A second owner stands in for the first, so it gets the options that it does not state from that one. The owner of another database keeps its own. */
function roleOptionsOf({ databases, users }: ClusterFile): ClusterSpec['roleOptions'] {
  return users.map((user) => {
    const isStandIn = user.access === 'owner' && !databases.some(({ name, owner = name }) => owner === user.name);
    const shared = databases.find(({ name }) => isStandIn && name === user.database);
    const first = users.find(({ name }) => name === (shared?.owner ?? shared?.name));
    return {
      name: user.name,
      canCreateDb: user.canCreateDb ?? first?.canCreateDb,
      canCreateRole: user.canCreateRole ?? first?.canCreateRole,
      connectionLimit: user.connectionLimit ?? first?.connectionLimit,
      settings: first?.settings === undefined ? user.settings : overridden(first.settings, user.settings),
    };
  });
}

/** The neighbors of a public address are strangers. */
export function defaultClients(addresses: readonly string[]): readonly string[] {
  const privateRanges = new BlockList();
  privateRanges.addSubnet('10.0.0.0', 8);
  privateRanges.addSubnet('172.16.0.0', 12);
  privateRanges.addSubnet('192.168.0.0', 16);
  const inside = addresses.filter((address) => isIPv4(address) && privateRanges.check(address));
  return [...new Set(inside.map((address) => address.replace(/\d+$/, '0/24')))];
}

type Mistake = readonly [path: Path, reason: string, remedy: string];

function* databaseMistakes({ databases, extensions }: ClusterSpec): Generator<Mistake> {
  for (const { database } of extensions.filter(({ name }) => name === 'pg_cron').slice(1))
    yield [
      ['databases', database, 'extensions'],
      'pg_cron can be in only one database',
      'use cron.schedule_in_database',
    ];
  for (const name of databases) {
    if (RESERVED_DATABASES.has(name) || name.startsWith('pg_'))
      yield [['databases', name], 'is a reserved name', 'choose another name'];
    if (Buffer.byteLength(groupName(name, 'owner')) > 63)
      yield [['databases', name], 'leaves no room for the names of its roles', 'use at most 57 bytes'];
  }
}

function* userMistakes({ databases, users }: ClusterSpec): Generator<Mistake> {
  const groups = databases.flatMap((name) => GROUPS.map((access) => groupName(name, access)));
  for (const [index, { name, database, access }] of users.entries()) {
    // The list starts with the first owner of each database.
    const path = index < databases.length ? ['databases', database] : ['users', name];
    if (RESERVED_ROLES.has(name) || name.startsWith('pg_') || groups.includes(name))
      yield [path, `the user name ${name} is reserved`, 'choose another name'];
    if (database === '') yield [path, 'has no database', 'add database, with one of the names in databases'];
    else if (!databases.includes(database))
      yield [[...path, 'database'], 'is not one of the databases', 'add it to databases'];
    if (
      access !== 'owner' &&
      users.some((each) => each.name === name && each.database === database && each.access === 'owner')
    )
      yield [path, `already owns ${database}`, 'remove its access'];
  }
}

function* roleSettingMistakes({ roleOptions }: ClusterSpec): Generator<Mistake> {
  for (const { name, settings = {} } of roleOptions)
    for (const [key, value] of Object.entries(settings))
      if (isInvalidNumber(key, value)) yield [['users', name, 'settings', key], ...NOT_A_NUMBER];
}

function* parameterMistakes({ postgres }: ClusterSpec): Generator<Mistake> {
  const fixed = { listenAddresses: '', port: 0, clusterName: '', majorVersion: 0 };
  for (const [key, value] of Object.entries(postgres.parameters)) {
    const path = ['postgresql', 'parameters', key];
    const [problem] = serverParameters({}, { parameters: { [key]: value } }, fixed).problems;
    if (OWN_PARAMETERS.test(key)) yield [path, 'is set by Kornak on each node', 'remove it'];
    else if (typeof value === 'object')
      yield [path, 'must be text, a number or a boolean', 'write a list as one text with commas'];
    else if (problem === undefined && isInvalidNumber(key, value)) yield [path, ...NOT_A_NUMBER];
    // After the semicolon, the reason says what the agent would use instead.
    else if (problem !== undefined) yield [path, problem.reason.replace(/;.*/, ''), 'correct or remove it'];
  }
}

/** There may be no PostgreSQL to ask, so this goes by the name. Of any other parameter, it only refuses a size or time with a comma. */
function isInvalidNumber(name: string, value: unknown): boolean {
  if (!NUMERIC_PARAMETERS.test(name))
    return typeof value === 'string' && /^\d+,\d+ *([kMGT]?B|[um]?s|min|h|d)$/.test(value);
  return (integerFromText(value, 'B') ?? integerFromText(value, 'us')) === undefined;
}

function* virtualIpMistakes({ hosts, proxy: { virtualIp } }: ClusterSpec): Generator<Mistake> {
  if (virtualIp === undefined) return;
  const path = ['proxy', 'virtual_ip'];
  const owner = hosts.find(({ address }) => address === virtualIp);
  const proxies = hosts.filter(({ roles }) => roles.includes('proxy'));
  if (owner !== undefined) yield [path, `is the address of ${owner.name}`, 'choose a free address'];
  if (proxies.length < 2) yield [path, 'needs at least two proxy hosts', 'add hosts to proxy.hosts, or remove the key'];
  if (proxies.some(({ address }) => isIPv4(address) !== isIPv4(virtualIp)))
    yield [path, 'has another IP version than a proxy host', 'use either IPv4 or IPv6 for all of them'];
}

function* loadBalancerMistakes({ hosts, proxy }: ClusterSpec): Generator<Mistake> {
  if (proxy.loadBalancer === undefined) return;
  const path = ['proxy', 'load_balancer'];
  if ([proxy.virtualIp, ...hosts.map(({ address }) => address)].includes(proxy.loadBalancer))
    yield [path, 'is the address of a host or the virtual IP', "give the load balancer's own name or address"];
  if (!hosts.some(({ roles }) => roles.includes('proxy')))
    yield [path, 'needs proxy hosts', 'add hosts to proxy.hosts, or remove the key'];
  if (!proxy.hasGate)
    yield [path, 'needs the gate, which decides when a health URL fails', 'remove "gate: false", or use proxy.names'];
}

function* versionMistakes({ postgres: { version = 0, allowsUnknownVersion } }: ClusterSpec): Generator<Mistake> {
  if (version > NEWEST_MAJOR && !allowsUnknownVersion)
    yield [
      ['postgresql', 'version'],
      `is above ${NEWEST_MAJOR}, the newest that this version of Kornak supports`,
      'update Kornak, or accept the risk with postgresql.allow_unknown_version: true',
    ];
}

/** Refuses what looks like a number of days. As seconds, it would keep the members reading their disks without a break. */
function* checksumMistakes({ checksums }: ClusterSpec): Generator<Mistake> {
  const interval = Number(checksums?.['interval']);
  if (interval > 0 && interval <= 365)
    yield [['checksums', 'interval'], 'would mean seconds', `add a unit, such as ${interval}d`];
}

function* hbaMistakes({ postgres, adopt, firewall }: ClusterSpec): Generator<Mistake> {
  for (const [index, line] of postgres.pgHba.entries()) {
    const defect = hbaDefect(line, postgres.version);
    if (defect !== undefined) yield [['postgresql', 'pg_hba', String(index)], ...defect];
    else if (adopt && firewall && hbaRules([line]).some(({ networks }) => networks === undefined))
      yield [
        ['postgresql', 'pg_hba', String(index)],
        'has no address that the firewall could allow',
        'write a network instead of the name',
      ];
  }
}

function* postgresMistakes({ name, postgres, proxy, dashboard, adopt }: ClusterSpec): Generator<Mistake> {
  if (name === 'main' && postgres.dataDir === undefined)
    yield [
      ['cluster'],
      "would share its data directory with Debian's own cluster",
      'choose another name, or set postgresql.data_dir',
    ];
  if (adopt === undefined && OVERLAPS_STOCK_CLUSTER.test(postgres.dataDir ?? ''))
    yield [
      ['postgresql', 'data_dir'],
      "overlaps /var/lib/postgresql/VERSION/main, the directory of Debian's own cluster",
      'choose another directory, or remove the key',
    ];
  const ports = [
    ...Object.values(PORTS),
    postgres.port,
    proxy.writePort,
    proxy.readPort,
    proxy.poolPort,
    proxy.statsPort,
    proxy.healthPort,
    ...(dashboard === undefined ? [] : [dashboard.port]),
  ];
  const repeated = ports.find((port, index) => ports.indexOf(port) !== index);
  if (repeated !== undefined) yield [['proxy'], `port ${repeated} is used twice`, 'give each service its own port'];
}

/** The names of settings are not case-sensitive. */
function overridden<Value>(
  inherited: Readonly<Record<string, Value>>,
  own: Readonly<Record<string, Value>> = {},
): Record<string, Value> {
  const names = new Set(Object.keys(own).map((name) => name.toLowerCase()));
  return {
    ...Object.fromEntries(Object.entries(inherited).filter(([name]) => !names.has(name.toLowerCase()))),
    ...own,
  };
}
