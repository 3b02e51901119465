// Turns a blueprint into one host's packages, files and services.
import { type ClusterSpec, type Host, hostsWith } from '../cluster-file/cluster-spec.ts';
import { APPLIED_REVISIONS, certificatesOf } from './secrets.ts';
import { agentFiles, etcdAccessFiles, routerFiles } from './agent-files.ts';
import { aptFiles } from './apt-files.ts';
import { type Blueprint, type BlueprintBase, runsGate } from './blueprint.ts';
import { statedKeys } from './dynamic-config.ts';
import { endpointsFile } from './endpoints-file.ts';
import { etcdFiles } from './etcd-files.ts';
import { firewallFiles } from './firewall-files.ts';
import { keepalivedFiles } from './keepalived-files.ts';
import { PATHS, type Unit, UNITS } from './layout.ts';
import { type HostSetup, type ManagedFile, privateFile, publicFile } from './managed-file.ts';
import { type Manifest, MANIFEST_FILE, REBUILD_FILE, recordedHosts } from './manifest.ts';
import { needrestartFiles } from './needrestart-file.ts';
import { gateFiles, haproxyFiles, pgbouncerFiles } from './proxy-files.ts';
import { sysctlFiles } from './sysctl-file.ts';
import { windowFiles } from './window-files.ts';

export const KORNAK_PACKAGE = 'kornak';

/** The cluster as the file describes it, with no change in progress. */
export function finalBlueprint(base: BlueprintBase): Blueprint {
  const { hosts } = base.spec;
  return { ...base, hosts, etcdHosts: hostsWith('etcd', hosts), dynamicKeys: statedKeys(base.spec) };
}

/** The package of the same extension or procedural language for another major version. Other names stay as they are. */
export function forVersion(name: string, version: number): string {
  return name.replace(/(?<=^postgresql-)\d+(?=-)|(?<=^postgresql-pl\w+-)\d+$/, String(version));
}

export function packagesOf({ roles }: Host, spec: ClusterSpec, version: number): readonly string[] {
  const byRole = {
    database: [
      KORNAK_PACKAGE,
      `postgresql-${version}`,
      'pgbackrest',
      // Unlike generated locales, these are never missing while the C library is being updated.
      ...(spec.locales.some(({ locale }) => !/^C(\.|$)/.test(locale)) ? ['locales-all'] : []),
      ...(spec.adopt?.packages ?? []).map((name) => forVersion(name, version)),
      ...spec.extensions.flatMap(({ packages }) => packages.map((name) => forVersion(name, version))),
    ],
    etcd: ['etcd-server', 'etcd-client'],
    proxy: [
      KORNAK_PACKAGE,
      'haproxy',
      'pgbouncer',
      'nftables',
      ...(spec.proxy.virtualIp === undefined ? [] : ['keepalived']),
    ],
  };
  return [...new Set([...roles.flatMap((role) => byRole[role]), ...(spec.firewall === undefined ? [] : ['nftables'])])];
}

export function unitsOf(host: Host, blueprint: Blueprint): readonly Unit[] {
  const { roles } = host;
  const { spec } = blueprint;
  return [
    ...(spec.firewall === undefined ? [] : [UNITS.firewall]),
    ...(roles.includes('etcd') ? [UNITS.etcd] : []),
    ...(roles.includes('database') ? [UNITS.agent] : []),
    ...(roles.includes('proxy') ? [UNITS.haproxy, UNITS.pgbouncer, UNITS.router] : []),
    ...(runsGate(host, blueprint) ? [UNITS.gate] : []),
    ...(roles.includes('proxy') && spec.proxy.virtualIp !== undefined ? [UNITS.keepalived] : []),
  ];
}

/** The manifest is the first file. Writing it first records the others as ours, even if setup is interrupted. */
export function hostSetup(host: Host, blueprint: Blueprint): HostSetup {
  const { spec, fixed, secrets } = blueprint;
  const isNode = host.roles.includes('database');
  const isProxy = host.roles.includes('proxy');
  const authority: ManagedFile = {
    ...publicFile(PATHS.authority, secrets.get('ca.crt') ?? ''),
    shown: 'path',
    reloads: [UNITS.agent, UNITS.haproxy, UNITS.pgbouncer],
    restarts: { units: [UNITS.agent, UNITS.router] },
  };
  const files = [
    ...originFiles(host, blueprint),
    ...certificateFiles(host, blueprint),
    ...(isNode || isProxy ? [authority, endpointsFile(blueprint), ...etcdAccessFiles(blueprint)] : []),
    ...(host.roles.includes('etcd') ? etcdFiles(host, blueprint) : []),
    ...(isNode ? agentFiles(host, blueprint) : []),
    ...(isProxy
      ? [...haproxyFiles(host, blueprint), ...pgbouncerFiles(host, blueprint), ...routerFiles(host, blueprint)]
      : []),
    ...(runsGate(host, blueprint) ? gateFiles(host, blueprint) : []),
    ...(isNode ? [...aptFiles(blueprint), ...windowFiles(blueprint)] : []),
    ...keepalivedFiles(host, blueprint),
    ...sysctlFiles(host, spec),
    ...needrestartFiles(host, spec),
    ...(spec.firewall === undefined ? [] : firewallFiles(host, blueprint)),
  ];
  const manifest: Manifest = {
    version: 1,
    cluster: spec.name,
    host: host.name,
    fixed,
    hosts: recordedHosts(blueprint.hosts),
    dynamicKeys: blueprint.dynamicKeys.map((path) => [...path]),
    files: files.map(({ path }) => path),
  };
  return {
    packages: packagesOf(host, spec, fixed['postgresql.version']),
    files: [{ ...publicFile(PATHS.manifest, MANIFEST_FILE.text(manifest)), shown: 'path' }, ...files],
    units: unitsOf(host, blueprint),
  };
}

function originFiles(
  { name, roles }: Host,
  { spec: { rebuild, text }, secrets, fileRecords }: Blueprint,
): readonly ManagedFile[] {
  const record = roles.includes('database') ? fileRecords?.get(name) : undefined;
  const revisions = roles.includes('database') ? secrets.get(APPLIED_REVISIONS) : undefined;
  return [
    ...(revisions === undefined ? [] : [privateFile(PATHS.secretsRevisions, revisions, 'root')]),
    ...(rebuild === undefined ? [] : [privateFile(PATHS.rebuild, REBUILD_FILE.text(rebuild), 'root')]),
    ...(text === undefined || !roles.includes('database') ? [] : [privateFile(PATHS.clusterFile, text)]),
    ...(record === undefined ? [] : [privateFile(PATHS.fileRecord, record, 'root')]),
  ];
}

/** etcd reads its certificate for each connection, so it needs no reload. */
function certificateFiles(host: Host, { spec, secrets }: Blueprint): readonly ManagedFile[] {
  return certificatesOf(host, spec).flatMap(({ name, path, owner, service }) => {
    const reloads = service === 'postgresql' ? [UNITS.agent, UNITS.pgbouncer] : [UNITS.agent];
    const effect =
      owner === 'etcd' ? {} : service === 'etcd' ? { restarts: { units: [UNITS.agent, UNITS.router] } } : { reloads };
    return [
      { ...privateFile(`${path}.key`, secrets.get(`${name}.key`) ?? '', owner), ...effect },
      { ...privateFile(`${path}.crt`, secrets.get(`${name}.crt`) ?? '', owner), mode: 0o644, ...effect },
    ];
  });
}
