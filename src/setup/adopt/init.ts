// `kornakctl setup init --from HOST`: writes a cluster file, and the secrets that it names, from what runs on a host.
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { readYaml } from '../../config/yaml/yaml-file.ts';
import { yamlLines } from '../../config/yaml/yaml-text.ts';
import { isRecord, type JsonRecord } from '../../core/basics/json-record.ts';
import { decodeDynamicConfig } from '../../core/settings/dynamic-config.ts';
import { masked } from '../../core/settings/mask.ts';
import type { Terminal } from '../../ctl/terminal/terminal.ts';
import { ADOPT_ERRORS } from '../../errors/features/adopt.ts';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { HAPROXY_DEFAULTS } from '../../features/routing/haproxy/config.ts';
import { isHost } from '../../features/routing/members.ts';
import { PGBOUNCER_DEFAULTS } from '../../features/routing/pgbouncer/config.ts';
import { Refusal } from '../../system/refusal.ts';
import { shellQuote } from '../../system/shell-quote.ts';
import { type Host, hostLabel, SYSTEM_ROLES } from '../cluster-file/cluster-spec.ts';
import { SCHEMA_LINE } from '../cluster-file/sample-file.ts';
import { withoutSecrets } from '../cluster-file/feature-sections.ts';
import { decodeClusterFile } from '../cluster-file/read-cluster-file.ts';
import { NAME_PATTERN } from '../cluster-file/value-kinds.ts';
import { secretLine } from '../render/secrets.ts';
import { accessing } from '../cluster-file/accessing.ts';
import { readSecrets, saveSecrets, secretsDirOf } from '../credentials/directory.ts';
import { initFromInstalled } from '../installed/init.ts';
import { linesOf } from '../observe/host-facts.ts';
import { type ShellFor, withConnections } from '../remote/connections.ts';
import { PATHS } from '../render/layout.ts';
import { createAuthority } from '../../features/admin/tls/authority.ts';
import { MANIFEST_FILE } from '../render/manifest.ts';
import { ruleLines } from './access-rules.ts';
import { layoutProblems, passwordProblems } from './checks.ts';
import {
  certificateNames,
  etcdOf,
  importedClients,
  importedParameters,
  memberSettings,
  sendersNeeded,
} from './import.ts';
import { withoutEmpty } from '../cluster-file/setting-paths.ts';
import {
  findPostmasters,
  inspectServer,
  type Place,
  readOldCluster,
  readRemoteFile,
  readSections,
  resolveScript,
  type Server,
  settingAt,
  textAt,
} from './inspect.ts';

export interface InitOptions {
  /** `[USER@]HOST`, for ssh. */
  readonly from: string;
  readonly name?: string;
  readonly port?: string;
  /** Each is `NAME=ADDRESS`. */
  readonly node?: readonly string[];
}

interface Found extends Place {
  readonly server: Server;
  readonly packages: readonly string[];
  readonly hasProxy: boolean;
}

interface Source {
  readonly primary: Found;
  readonly members: readonly Found[];
  readonly config: JsonRecord;
}

/** Stores a secret under a name, and returns the reference to it. */
type Keep = (name: string, value: string) => JsonRecord;

const DEFAULT_NAME = 'main';
const PROXY_PORTS = [HAPROXY_DEFAULTS.writePort, HAPROXY_DEFAULTS.readPort, PGBOUNCER_DEFAULTS.port];

const COMMENTS: Readonly<Record<string, string>> = {
  nodes: 'A node without data is cloned from the primary.',
  adopt: 'Keep this section afterwards. It holds settings, and keeps setup from ever creating an empty database.',
  postgresql: 'These replace postgresql.conf, pg_hba.conf and ALTER SYSTEM.',
  allowed_clients: 'Networks that may use the proxies, and log in as any user with TLS and a password.',
  proxy: '"hosts: []" leaves your own proxies in place of those of setup.',
};

export async function initFrom(file: string, options: InitOptions, terminal: Terminal): Promise<void> {
  if (existsSync(file)) throw new Refusal(SETUP_ERRORS.outputExists({ path: file }));
  const [, user, target = ''] = /^(?:(.+)@)?(.*)$/.exec(options.from) ?? [];
  if (!isHost(target)) throw invalidOption('--from', 'must be HOST or USER@HOST');
  const added = (options.node ?? []).map(parseNode);
  const given = await readSecrets(secretsDirOf(file, clusterName(options.name, undefined)));
  const ssh = { user, port: undefined, identityFile: undefined, configFile: undefined };
  terminal.progress(`reading ${target}`);
  await withConnections(ssh, false, async (shellFor) => {
    const host = { name: target, address: target, roles: [] };
    const section = await readSections({ host, shellFor }, { manifest: `cat ${PATHS.manifest}` });
    const manifest = MANIFEST_FILE.parse(section('manifest'));
    if (manifest !== undefined) {
      clusterName(options.name, manifest.cluster);
      if (added.length > 0)
        throw invalidOption('--node', 'does not apply to an installed cluster; edit the file instead');
      await initFromInstalled(file, { manifest, target, user, shellFor }, terminal);
      return;
    }
    const source = await readSource(target, options.port, secretLine(given, 'superuser.password'), shellFor);
    const { server } = source.primary;
    const name = clusterName(options.name, textAt(server.agent?.config, 'scope'));
    const secrets = new Map(knownPasswords(server));
    const keep: Keep = (secret, value) => {
      secrets.set(secret, `${value.trimEnd()}\n`);
      return { secret };
    };
    const text = fileText({
      cluster: name,
      ...sectionsOf(source, nodesOf(source, added), keep),
      ...withoutEmpty({ etcd: { existing: await existingEtcd(source.primary, keep) }, ssh: { user } }),
    });
    const dir = secretsDirOf(file, name);
    // Clients that verify certificates need the CA before the adoption.
    const { certificate, key } = await createAuthority(name, new Date());
    const all = new Map([['ca.key', key], ['ca.crt', certificate], ...secrets, ...(await readSecrets(dir))]);
    await saveSecrets(dir, all);
    await accessing(file, () => writeFile(file, text, { flag: 'wx', mode: 0o600 }));
    for (const { message, hint } of passwordProblems(server, all, dir)) terminal.talk(`Warning: ${message}; ${hint}`);
    if (masked(text) !== text)
      terminal.talk(`Warning: a setting or a pg_hba rule in ${file} has a password; keep the file private`);
    terminal.out(`Wrote ${file} and ${dir}. Review the file, then run "kornakctl setup plan ${shellQuote(file)}".`);
    decodeClusterFile(readYaml(text, file), file);
  });
}

function invalidOption(option: string, reason: string): Refusal {
  return new Refusal(ADOPT_ERRORS.invalidOption({ option, reason }));
}

function parseNode(text: string): Host {
  const [, name = '', address = ''] = /^(.*?)=(.*)$/.exec(text) ?? [];
  if (!NAME_PATTERN.test(name) || isIP(address) === 0) throw invalidOption('--node', 'must be NAME=IP-ADDRESS');
  return { name, address, roles: [] };
}

function clusterName(given: string | undefined, scope: string | undefined): string {
  const name = given ?? scope ?? DEFAULT_NAME;
  if (name !== (scope ?? name)) throw invalidOption('--name', `cannot rename the running cluster ${scope}`);
  if (!NAME_PATTERN.test(name))
    throw invalidOption("the cluster's name", 'must have at most 48 letters, digits, dots, hyphens and underscores');
  return name;
}

async function readSource(
  target: string,
  port: string | undefined,
  password: string,
  shellFor: ShellFor,
): Promise<Source> {
  const section = await readSections(
    { host: { name: target, address: target, roles: [] }, shellFor },
    {
      name: 'uname -n | cut -d. -f1',
      resolved: resolveScript(target),
      addresses: `ip -o address show scope global | awk '{sub("/.*", "", $4); print $4}'`,
    },
  );
  const addresses = linesOf(section('addresses'));
  const address = addresses.find((each) => each === section('resolved')) ?? addresses[0] ?? target;
  const hostAt = (name: string, at: string): Host => {
    const sshHost = addresses.includes(at) && at !== target ? target : undefined;
    return { name, address: at, roles: [], sshHost };
  };
  const first = await readHost({ host: hostAt(section('name'), address), shellFor }, port, password);
  if (first.server.agent === undefined) return { primary: first, members: [first], config: {} };
  const old = await readOldCluster(first, first.server.agent);
  const members = await Promise.all(
    old.members.map((each) =>
      readHost({ host: hostAt(each.name, each.address), shellFor }, String(first.server.port), password),
    ),
  );
  return { primary: members[old.members.findIndex(({ isLeader }) => isLeader)] ?? first, members, config: old.config };
}

async function readHost(place: Place, port: string | undefined, password: string): Promise<Found> {
  const host = hostLabel(place.host);
  const found = (await findPostmasters(place)).filter((each) => port === undefined || String(each.port) === port);
  const [postmaster] = found;
  if (postmaster === undefined)
    throw new Refusal(ADOPT_ERRORS.noServer({ place: `on ${port === undefined ? '' : `port ${port} of `}${host}` }));
  if (found.length > 1)
    throw new Refusal(ADOPT_ERRORS.severalServers({ host, ports: found.map((each) => each.port).join(', ') }));
  const section = await readSections(place, {
    manifest: `ls ${PATHS.manifest}`,
    packages: `dpkg-query --search /usr/lib/postgresql/${postmaster.version}/lib /usr/share/postgresql/${postmaster.version}/extension`,
    proxies: `ss -Hltn '${PROXY_PORTS.map((each) => `sport = :${each}`).join(' or ')}'`,
  });
  if (section('manifest') !== '') throw invalidOption('--from', `names ${host}, which already has a cluster file`);
  const server = await inspectServer(place, postmaster, password);
  const [problem] = layoutProblems(place.host, server);
  if (problem !== undefined) throw new Refusal(problem);
  const packages = linesOf(section('packages'))
    .flatMap((line) => line.replace(/: \/.*/, '').split(', '))
    .map((name) => name.replace(/:.*/, ''))
    .filter((name) => !/^(postgresql(-client|-server-dev)?-\d+|libpq.*)$/.test(name));
  return { ...place, server, packages: [...new Set(packages)], hasProxy: section('proxies') !== '' };
}

function knownPasswords({ agent }: Server): readonly (readonly [string, string])[] {
  const logins = Object.entries(SYSTEM_ROLES)
    .map(([key, role]) => ({ key, role, path: `postgresql.authentication.${key}` }))
    .filter(({ role, path }) => (textAt(agent?.config, `${path}.username`) ?? role) === role);
  return [...logins, { key: 'restapi', path: 'restapi.authentication' }].flatMap(({ key, path }) => {
    const password = textAt(agent?.config, `${path}.password`) ?? '';
    return password === '' ? [] : [[`${key}.password`, `${password}\n`] as const];
  });
}

function nodesOf({ members }: Source, added: readonly Host[]): JsonRecord {
  const existing = members.map(({ host, server }) => ({
    ...host,
    site: textAt(server.agent?.config, 'site'),
    tags: settingAt(server.agent?.config, 'tags'),
  }));
  const nodes = [...existing, ...added].map(({ name, address, sshHost, site, tags }) => {
    const more = withoutEmpty({ ssh_host: sshHost, site, tags });
    return [name, Object.keys(more).length === 0 ? address : { address, ...more }] as const;
  });
  if (new Map(nodes).size < nodes.length) throw invalidOption('--node', 'repeats the name of another node');
  return Object.fromEntries(nodes);
}

function sectionsOf({ primary, members, config }: Source, nodes: JsonRecord, keep: Keep): JsonRecord {
  const { server, host, packages } = primary;
  const local = server.agent?.config;
  const hba = ruleLines(server.hba);
  const parameters = { ...importedParameters(server) };
  const needed = sendersNeeded(server, Object.keys(nodes));
  for (const name of ['max_replication_slots', 'max_wal_senders'])
    if (Number(parameters[name] ?? 10) < needed) parameters[name] = String(needed);
  const { member, ...features } = withoutSecrets(
    withoutEmpty({
      member: memberSettings(server, host.address),
      backup: settingAt(local, 'kornak.backup'),
      alerts: settingAt(local, 'kornak.alerts'),
      probe: settingAt(local, 'kornak.probe'),
      watchdog: textAt(local, 'watchdog.mode') === 'required' ? settingAt(local, 'watchdog') : undefined,
    }),
    keep,
  );
  const isHttp = local !== undefined && textAt(local, 'restapi.certfile') === undefined;
  const proxy = {
    ...(members.some(({ hasProxy }) => hasProxy) && { hosts: [] }),
    ...withoutEmpty({
      names: [...new Set(members.flatMap((each) => certificateNames(each.server)))].filter((name) => isHost(name)),
    }),
  };
  return {
    nodes,
    adopt: withoutEmpty({ system_identifier: server.systemId, rest_tls: isHttp ? false : undefined, packages, member }),
    postgresql: {
      version: server.version,
      port: server.port,
      data_dir: server.dataDir,
      ...(local !== undefined && { synchronous_mode: decodeDynamicConfig(config).config.synchronousMode }),
      parameters,
      pg_hba: hba,
    },
    allowed_clients: importedClients(hba),
    ...(Object.keys(proxy).length > 0 && { proxy }),
    ...features,
  };
}

async function existingEtcd(primary: Found, keep: Keep): Promise<JsonRecord | undefined> {
  const etcd = primary.server.agent && etcdOf(primary.server.agent);
  if (etcd === undefined) return undefined;
  const file = async (name: string, path: string | undefined): Promise<JsonRecord | undefined> =>
    path === undefined ? undefined : keep(name, await readRemoteFile(primary, path));
  return {
    hosts: etcd.endpoints.map((url) => url.replace(/^\w+:\/\//, '')),
    protocol: etcd.endpoints[0]?.replace(/:.*/, ''),
    username: etcd.username,
    password: etcd.password && keep('etcd.password', etcd.password.reveal()),
    cacert: await file('etcd-ca.crt', etcd.caFile),
    cert: await file('etcd-client.crt', etcd.certFile),
    key: await file('etcd-client.key', etcd.keyFile),
  };
}

function fileText(sections: JsonRecord): string {
  const parts = Object.entries(sections).map(
    ([key, value]) => `${key in COMMENTS ? `# ${COMMENTS[key]}\n` : ''}${yamlLines({ [key]: value })}\n`,
  );
  const backup = '# A directory that all nodes share, or s3.\n#backup: { repository: { path: /mnt/backups } }\n';
  return [SCHEMA_LINE, ...parts, ...(isRecord(sections['backup']) ? [] : [backup])].join('\n');
}
