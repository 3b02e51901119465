// What keeps a server from being adopted safely. These checks run before any change, and do no I/O.
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { createSecureContext } from 'node:tls';
import { isPlainHttp } from '../../config/sections/etcd.ts';
import { keysFor } from '../../core/layout/keys.ts';
import { slotNameOf } from '../../core/basics/slot-name.ts';
import { isRecord, type JsonRecord } from '../../core/basics/json-record.ts';
import { versionFacts } from '../../core/basics/major-versions.ts';
import { decodeDynamicConfig } from '../../core/settings/dynamic-config.ts';
import { ADOPT_ERRORS } from '../../errors/features/adopt.ts';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import type { Problem } from '../../errors/problem.ts';
import { certificatesIn } from '../../features/admin/tls/certificates.ts';
import { AUTH_USER } from '../../features/routing/pgbouncer/auth-sql.ts';
import { isGenerated } from '../../postgres/access/conf/postgresql-conf.ts';
import { isVerifierOf } from '../../postgres/access/sql/password-verifier.ts';
import {
  type ClusterSpec,
  type Host,
  hostLabel,
  hostsWith,
  PORTS,
  SYSTEM_ROLES,
} from '../cluster-file/cluster-spec.ts';
import { hbaRules, mayMatch } from '../cluster-file/hba-line.ts';
import { isRunning, type Observation, type ObservedHost } from '../observe/facts.ts';
import { upstreamVersion } from '../observe/versions.ts';
import type { Blueprint } from '../render/blueprint.ts';
import { binDir, PATHS, UNITS } from '../render/layout.ts';
import { secretLine, type Secrets } from '../render/secrets.ts';
import { includesFile, ruleLines } from './access-rules.ts';
import { etcdOf, ownCertificate, sendersNeeded } from './import.ts';
import { type OldAgent, type Server, settingAt, textAt } from './inspect.ts';
import type { Adoption, SourceNode } from './observe.ts';

type Obstacle = readonly [applies: boolean, reason: string, remedy: string];
type Base = Pick<Blueprint, 'spec' | 'fixed' | 'secrets'>;

const BY_HAND = 'configure Kornak by hand instead';
/** Services in which a server that was started from a shell or by Debian's tools may run. */
const HARMLESS_UNITS = /^(sshd?|user|postgresql|kornak|patroni)[@.]|^$/;
const UNSUPPORTED_KEYS = /^(config_base_name|bin_name|(parameters|pg_hba|pg_ident)_\w+)$/;

function problemsOf(host: Host, obstacles: readonly Obstacle[]): readonly Problem[] {
  return obstacles
    .filter(([applies]) => applies)
    .map(([, reason, remedy]) => ADOPT_ERRORS.unsupported({ host: hostLabel(host), reason, remedy }));
}

/** The problems that no cluster file can solve. */
export function layoutProblems(host: Host, server: Server): readonly Problem[] {
  const { running, agent, errors } = server;
  const [rival] = /repmgr|pgautofailover|citus/.exec(running['shared_preload_libraries'] ?? '') ?? [];
  const includes = ruleLines(`${server.hba}\n${server.ident}`).some(includesFile);
  const lost = server.slots.filter(({ isLost }) => isLost).map(({ name }) => name);
  return problemsOf(host, [
    [
      server.binDir !== binDir(server.version),
      `its programs are in ${server.binDir}`,
      `run it from Debian's packages, or ${BY_HAND}`,
    ],
    [
      server.installUser !== SYSTEM_ROLES.superuser,
      `its first superuser is ${server.installUser}, not postgres`,
      BY_HAND,
    ],
    [rival !== undefined, `it loads ${rival}, which cannot be combined with Kornak`, 'stop using that extension'],
    [errors.length > 0, `its configuration has errors: ${errors.join(', ')}`, 'correct them'],
    [includes, 'pg_hba.conf or pg_ident.conf includes a file that is missing or empty', 'correct or remove that line'],
    [
      server.unreadable.length > 0,
      `postgres cannot read ${server.unreadable.join(', ')}, so every clone and backup would fail`,
      'move these out of the data directory, or give them to postgres',
    ],
    [
      server.unwritable.length > 0,
      `postgres cannot write to ${server.unwritable.join(', ')}, where its configuration files must be replaced`,
      'give that directory to postgres, or move the files',
    ],
    [
      lost.length > 0,
      `the slots ${lost.join(', ')} have lost their WAL`,
      'drop them, and resynchronize their consumers',
    ],
    ...(agent === undefined ? plainObstacles(server) : agentObstacles(server, agent)),
  ]);
}

function plainObstacles({ header, isStandby, unit, isMainProcess, running }: Server): readonly Obstacle[] {
  return [
    [
      isGenerated(header),
      'Patroni or Kornak wrote its configuration, but no systemd service runs one with this data_dir',
      'run the agent as a service, with one configuration file as its argument',
    ],
    [
      isStandby,
      'it is a standby',
      'adopt its primary; to make this host a node, stop the standby and move its data directory away',
    ],
    [
      !isMainProcess && !HARMLESS_UNITS.test(unit),
      `${unit} started it, and might stop it`,
      'run PostgreSQL as a service of its own',
    ],
    [
      Boolean(running['synchronous_standby_names']),
      'it has synchronous standbys, which Kornak would not wait for',
      'clear synchronous_standby_names, and set postgresql.synchronous_mode in the cluster file',
    ],
  ];
}

function unsupportedKeys(config: JsonRecord): Obstacle {
  const section = isRecord(config['postgresql']) ? config['postgresql'] : {};
  const keys = [
    ...Object.keys(section).filter((key) => UNSUPPORTED_KEYS.test(key)),
    ...['hba_file', 'ident_file', 'synchronous_standby_names'].filter((name) => textAt(section, `parameters.${name}`)),
  ];
  return [keys.length > 0, `a cluster file cannot express ${keys.join(', ')}`, `remove these settings, or ${BY_HAND}`];
}

function agentObstacles({ running }: Server, agent: OldAgent): readonly Obstacle[] {
  const { config, unit, configPath, usesEnvironment } = agent;
  const etcd = etcdOf(agent);
  return [
    unsupportedKeys(config),
    [
      etcd !== undefined && etcd.check !== 'full' && !isPlainHttp(etcd),
      "a cluster file cannot change how etcd's certificate is verified",
      `remove verify, verify_hostname and hostname_checks_common_name, or ${BY_HAND}`,
    ],
    [usesEnvironment, `${unit} has settings in PATRONI_* variables`, `move them into ${configPath}`],
    [
      unit === UNITS.agent && configPath !== PATHS.member,
      `${unit} reads ${configPath}`,
      `make it read ${PATHS.member}`,
    ],
    [
      textAt(config, 'restapi.listen')?.endsWith(`:${PORTS.api}`) !== true,
      `its REST API is not on port ${PORTS.api}`,
      `change the port, or ${BY_HAND}`,
    ],
    [
      (textAt(config, 'restapi.verify_client') ?? 'none') !== 'none',
      'its REST API needs client certificates',
      `use restapi.authentication, or ${BY_HAND}`,
    ],
    [running['recovery_min_apply_delay'] !== '0', 'it is a delayed replica', `remove the delay, or ${BY_HAND}`],
  ];
}

/** Setup never changes a password, so it must know those that it needs. */
export function* passwordProblems(
  { roles, agent }: Server,
  secrets: Secrets,
  dir: string,
  hasPoolers: boolean = true,
): Generator<Problem> {
  for (const [key, role] of Object.entries({ ...SYSTEM_ROLES, ...(hasPoolers && { pgbouncer: AUTH_USER }) })) {
    const verifier = roles.find(({ name }) => name === role)?.verifier;
    if (verifier && !isPasswordOf(role, verifier, secretLine(secrets, `${key}.password`)))
      yield ADOPT_ERRORS.wrongPassword({ account: `the role ${role}`, path: join(dir, `${key}.password`) });
  }
  const api = textAt(agent?.config, 'restapi.authentication.password');
  if (api !== undefined && api !== secretLine(secrets, 'restapi.password'))
    yield ADOPT_ERRORS.wrongPassword({ account: 'the REST API', path: join(dir, 'restapi.password') });
}

function isPasswordOf(role: string, verifier: string, password: string): boolean {
  if (password !== '' && isVerifierOf(verifier, password)) return true;
  return verifier === `md5${createHash('md5').update(`${password}${role}`).digest('hex')}`;
}

/** `dir` is the secrets directory. */
export function adoptionProblems(
  adoption: Adoption,
  observation: Observation,
  base: Base,
  dir: string,
): readonly Problem[] {
  const { origin, sources, isUntouched } = adoption;
  const others = observation.hosts.filter(({ name, roles }) => roles.includes('database') && name !== origin.name);
  const always = [
    ...problemsOf(origin, fileObstacles(origin.server, base)),
    ...others.flatMap((node) => nodeProblems(node, adoption, base.spec)),
    ...hostProblems(adoption, observation),
  ];
  if (!isUntouched) return always;
  return [
    ...sources.flatMap((node) => [
      ...layoutProblems(node, node.server),
      ...problemsOf(node, memberObstacles(node, adoption, base.spec)),
      ...certificateProblems(node, adoption, base.secrets, dir),
    ]),
    ...problemsOf(origin, [...contentObstacles(origin.server, base.spec), ...clusterObstacles(adoption, base.spec)]),
    ...passwordProblems(origin.server, base.secrets, dir, hostsWith('proxy', base.spec.hosts).length > 0),
    ...always,
  ];
}

function fileObstacles(server: Server, { spec, fixed }: Base): readonly Obstacle[] {
  const { parameters } = spec.postgres;
  const needed = sendersNeeded(
    server,
    hostsWith('database', spec.hosts).map(({ name }) => name),
  );
  return [
    [server.port !== fixed['postgresql.port'], `it uses port ${server.port}`, 'set postgresql.port to that'],
    [
      server.version !== fixed['postgresql.version'],
      `it has version ${server.version}`,
      'set postgresql.version to that',
    ],
    [
      server.slots.some(({ plugin }) => plugin !== null) &&
        versionFacts(server.version).decodesAt === 'logical' &&
        textAt(parameters, 'wal_level')?.toLowerCase() !== 'logical',
      'it has logical slots, and would not start without wal_level = logical',
      'set that in postgresql.parameters',
    ],
    [
      spec.backup !== undefined && ['archive_command', 'archive_library'].some((name) => textAt(parameters, name)),
      'it has its own WAL archiving, beside which Kornak takes no backups',
      'remove either the backup section, or archive_command and archive_library from postgresql.parameters',
    ],
    [
      !allowsEcdsa(textAt(parameters, 'ssl_ciphers') ?? 'HIGH'),
      "ssl_ciphers has no cipher for setup's ECDSA certificates, so clients with TLS 1.2 could not connect",
      'add ECDHE-ECDSA-AES256-GCM-SHA384 to it in postgresql.parameters',
    ],
    [
      trustsProxies(spec),
      'pg_hba trusts a proxy host, so allowed_clients could log in through it without a password',
      'replace trust and ident in postgresql.pg_hba, or set allowed_clients or proxy.hosts to []',
    ],
    ...['max_replication_slots', 'max_wal_senders'].map((name): Obstacle => [
      Number(parameters[name] ?? 10) < needed,
      `${name} leaves no room for the nodes`,
      `set it to at least ${needed} in postgresql.parameters`,
    ]),
  ];
}

/** TLS 1.2 ties each cipher to a type of key. */
function allowsEcdsa(ciphers: string): boolean {
  try {
    createSecureContext({ ciphers: `${ciphers}:!aRSA:!aDSS:!aNULL:!PSK:!SRP` });
    return true;
  } catch {
    return false;
  }
}

function trustsProxies({ postgres, hosts, clients }: ClusterSpec): boolean {
  const rules = hbaRules(postgres.pgHba).filter(({ method }) => method === 'trust' || method === 'ident');
  return (
    clients.length > 0 && hostsWith('proxy', hosts).some(({ address }) => rules.some((rule) => mayMatch(rule, address)))
  );
}

function contentObstacles({ databases, roles, slots, agent }: Server, spec: ClusterSpec): readonly Obstacle[] {
  const nodeSlots = hostsWith('database', spec.hosts).map(({ name }) => slotNameOf(name));
  return [
    ...spec.databases.map((name): Obstacle => [
      databases.includes(name),
      `setup would change the rights on the existing database ${name}`,
      'remove it from databases',
    ]),
    ...roles.map(({ name, isUsable }): Obstacle => [
      !isUsable,
      `the role ${name} cannot log in, has expired or lacks REPLICATION`,
      'alter or rename that role',
    ]),
    ...slots.map(({ name }): Obstacle => [
      agent === undefined && nodeSlots.includes(name),
      `a node would take the existing slot ${name}`,
      'rename that node, or drop the slot',
    ]),
  ];
}

function memberObstacles(
  node: SourceNode,
  { origin, record, settings }: Adoption,
  spec: ClusterSpec,
): readonly Obstacle[] {
  const { agent, isStandby } = node.server;
  const common: readonly Obstacle[] = [
    [
      node !== origin && !isStandby,
      `${origin.name} is a primary with the same system identifier`,
      'remove one of them from nodes',
    ],
    [
      agent?.kind !== record.agent,
      `it does not run the same agent as ${origin.name}`,
      'run either Patroni or Kornak on all members',
    ],
    [
      agent?.unit !== UNITS.agent && isRunning(node.facts, UNITS.agent),
      `${UNITS.agent} manages another server there`,
      BY_HAND,
    ],
  ];
  if (agent === undefined) return common;
  const { config } = agent;
  const prefixOf = (map: JsonRecord, scope = ''): string =>
    keysFor(textAt(map, 'namespace') ?? '/service/', scope).prefix;
  const name = textAt(config, 'name');
  const prefix = prefixOf(config, textAt(config, 'scope'));
  const hasTls = settingAt(config, 'restapi.certfile') !== undefined;
  return [
    ...common,
    [name !== node.name, `it is the member ${name}`, 'use that name in nodes'],
    [
      prefix !== prefixOf(settings.member, spec.name),
      `its keys are in ${prefix}`,
      'set cluster and adopt.member.namespace to match',
    ],
    [
      record.changesStore && hasTls !== settings.hasRestTls,
      'its REST API must keep its protocol during the move',
      `set adopt.rest_tls to ${hasTls}`,
    ],
  ];
}

function clusterObstacles(
  { oldCluster, origin, sources, record, isResumed }: Adoption,
  spec: ClusterSpec,
): readonly Obstacle[] {
  if (oldCluster === undefined || origin.server.agent === undefined) return [];
  const { members, config } = oldCluster;
  const endpoints = etcdOf(origin.server.agent)?.endpoints ?? [];
  const isSameEtcd = spec.existingEtcd?.hosts.some((host) => endpoints.some((url) => url.endsWith(`//${host}`)));
  const { synchronousMode } = decodeDynamicConfig(config).config;
  return [
    unsupportedKeys(config),
    [config['pause'] === true && !isResumed, 'the cluster is paused', 'finish the maintenance, and resume it'],
    [
      !record.changesStore && isSameEtcd !== true,
      'the cluster must stay in its etcd',
      "list the hosts of this member's etcd3.hosts in etcd.existing",
    ],
    [
      (spec.postgres.synchronousMode ?? synchronousMode) !== synchronousMode,
      'the synchronous mode cannot change while the agents are replaced',
      `set postgresql.synchronous_mode to ${synchronousMode} until the adoption has finished`,
    ],
    ...members.map(({ name, isRunning: isUp }): Obstacle => [
      !isUp || !sources.some((node) => node.name === name),
      `the member ${name} is not running, is not in nodes, or has another data directory`,
      'repair it and list it in nodes, or shut it down permanently',
    ]),
  ];
}

function certificateProblems(
  node: SourceNode,
  { settings }: Adoption,
  secrets: Secrets,
  dir: string,
): readonly Problem[] {
  const leaf = ownCertificate(node.server);
  if (leaf === undefined || settings.replacesCertificate) return [];
  if (certificatesIn(secrets.get('ca.crt') ?? '').some(({ publicKey }) => leaf.verify(publicKey))) return [];
  return [
    ADOPT_ERRORS.otherCertificate({ host: hostLabel(node), path: node.server.running['ssl_cert_file'] ?? '', dir }),
  ];
}

/** `locale -a` writes en_US.UTF-8 as en_US.utf8. */
function localeKey(name: string): string {
  return name.toLowerCase().replaceAll('-', '');
}

function platformOf({ facts }: ObservedHost): string {
  return `glibc ${upstreamVersion(facts.packages.get('libc6') ?? 'unknown')} on ${facts.architecture}`;
}

function nodeProblems(
  node: ObservedHost,
  { origin, locales }: Adoption,
  { postgres }: ClusterSpec,
): readonly Problem[] {
  const present = new Set(['', ...(locales.get(node.name) ?? [])].map(localeKey));
  const settings = Object.entries(postgres.parameters).flatMap(([name, value]) =>
    name.startsWith('lc_') ? String(value) : [],
  );
  const missing = [...new Set([...origin.server.locales, ...settings])].filter((name) => !present.has(localeKey(name)));
  const obstacles: readonly Obstacle[] = [
    [
      platformOf(node) !== platformOf(origin),
      `it has ${platformOf(node)} instead of ${platformOf(origin)}, so indexes could give wrong results`,
      `install ${origin.facts.os.name} on the same architecture`,
    ],
    [missing.length > 0, `it lacks the locales ${missing.join(', ')}`, 'install the package locales-all there'],
  ];
  return obstacles
    .filter(([applies]) => applies)
    .map(([, reason, remedy]) =>
      ADOPT_ERRORS.unfitNode({ host: hostLabel(node), primary: origin.name, reason, remedy }),
    );
}

function* hostProblems({ sources, isResumed }: Adoption, { hosts, leaving, etcd }: Observation): Generator<Problem> {
  if (sources.every(({ isHandedOver }) => isHandedOver)) return;
  const isNewMember = ({ roles, address }: Host): boolean =>
    roles.includes('etcd') && etcd?.every((member) => member.address !== address) === true;
  if (isResumed && (leaving.some(({ facts }) => facts !== undefined) || hosts.some(isNewMember)))
    yield ADOPT_ERRORS.unfinished({ reason: 'the hosts in the cluster file have changed' });
  for (const node of sources)
    if (node.roles.includes('etcd') && node.facts.hasEtcdData && node.facts.manifest === undefined)
      yield SETUP_ERRORS.foreignEtcdData({ host: hostLabel(node), path: PATHS.etcdData });
}
