// Observations of imaginary hosts, for the planner.
import { ownVersion } from '../../../src/client/own-version.ts';
import { readYaml } from '../../../src/config/yaml/yaml-file.ts';
import type { Tags } from '../../../src/core/model/cluster.ts';
import { AUTH_QUERY } from '../../../src/features/routing/pgbouncer/auth-sql.ts';
import { KornakError } from '../../../src/errors/kornak-error.ts';
import type { Problem } from '../../../src/errors/problem.ts';
import { type ClusterSpec, type Host, hostsWith, isSameHost } from '../../../src/setup/cluster-file/cluster-spec.ts';
import { decodeClusterFile } from '../../../src/setup/cluster-file/read-cluster-file.ts';
import type { HostFacts, MemberState, Observation, ObservedHost } from '../../../src/setup/observe/facts.ts';
import { sha256 } from '../../../src/setup/observe/host-facts.ts';
import { defaultsToQuorum } from '../../../src/setup/plan/default-mode.ts';
import { makePlan } from '../../../src/setup/plan/make-plan.ts';
import { stepTitle } from '../../../src/setup/plan/plan-text.ts';
import type { Plan } from '../../../src/setup/plan/step.ts';
import { type Blueprint, fixedSettings } from '../../../src/setup/render/blueprint.ts';
import { initialConfig, statedKeys } from '../../../src/setup/render/dynamic-config.ts';
import { hostSetup } from '../../../src/setup/render/host-setup.ts';
import { PATHS } from '../../../src/setup/render/layout.ts';
import { MANIFEST_FILE } from '../../../src/setup/render/manifest.ts';
import { member as aMember } from '../../support/core-builders.ts';

export const BARE: HostFacts = {
  os: { id: 'debian', version: '12', name: 'Debian 12' },
  hasSystemd: true,
  architecture: 'amd64',
  addresses: [],
  hardware: { memoryBytes: 2 ** 33, cores: 4, storage: 'ssd', walDiskBytes: 2 ** 37 },
  freeBytes: 2 ** 36,
  packages: new Map(),
  listeners: [],
  services: new Map(),
  stock: [],
  files: new Map(),
  manifest: undefined,
  pending: [],
  dataDirs: [],
  hasEtcdData: false,
  parameters: new Map([
    ['work_mem', 'user'],
    ['max_connections', 'postmaster'],
  ]),
};

export function decode(text: string): ClusterSpec {
  return decodeClusterFile(readYaml(text, 'cluster.yml'), '/ops/cluster.yml');
}

/** Node N is named nN, and has the address 10.0.0.N. */
export function specOf(nodes: readonly number[], more = ''): ClusterSpec {
  return decode(`cluster: shop\nnodes: {${nodes.map((node) => `n${node}: 10.0.0.${node}`).join(', ')}}\n${more}`);
}

export function blueprintOf(spec: ClusterSpec, secrets: Blueprint['secrets'] = new Map()): Blueprint {
  const { hosts } = spec;
  const fixed = fixedSettings(spec, 15);
  return {
    spec,
    fixed,
    secrets,
    hosts,
    etcdHosts: hostsWith('etcd', hosts),
    hardware: BARE.hardware,
    dynamicKeys: statedKeys(spec),
    authQuery: AUTH_QUERY,
  };
}

export function bareHosts(spec: ClusterSpec): Observation {
  const hosts = spec.hosts.map((host) => ({ ...host, facts: { ...BARE, addresses: [host.address] } }));
  return { hosts, leaving: [], wasCreated: false, etcd: undefined, cluster: undefined };
}

function configured(host: Host, blueprint: Blueprint): ObservedHost {
  const { packages, files, units } = hostSetup(host, blueprint);
  const dataDir = { path: blueprint.fixed['postgresql.data_dir'], systemId: '7', version: 15, isRunning: true };
  const facts: HostFacts = {
    ...BARE,
    addresses: [host.address],
    packages: new Map(packages.map((name) => [name, name === 'kornak' ? ownVersion() : '9'])),
    services: new Map(units.map((unit) => [unit, { isRunning: true, isEnabled: true }])),
    files: new Map(files.map((file) => [file.path, { ...file, sha256: sha256(file.content) }])),
    manifest: MANIFEST_FILE.parse(files.find(({ path }) => path === PATHS.manifest)?.content ?? ''),
    dataDirs: host.roles.includes('database') ? [dataDir] : [],
    hasEtcdData: host.roles.includes('etcd'),
  };
  return { ...host, facts };
}

/** A healthy cluster that was set up from `before`, as it is seen with the file `after`. The first node is the primary. */
export function running(
  before: ClusterSpec,
  after = before,
  secrets?: Blueprint['secrets'],
  blueprint = blueprintOf(before, secrets),
): Observation {
  const old = before.hosts.map((host) => configured(host, blueprint));
  const members = hostsWith('database', old).map(({ name, tags, site }, index): MemberState => ({
    ...aMember(name, {
      replicationState: 'streaming',
      tags: (tags ?? {}) as Tags,
      ...(site !== undefined && { site }),
    }),
    role: index === 0 ? 'leader' : 'replica',
  }));
  const catalog = { roles: { app: ['app_owner'] }, databases: ['app'], hasPoolerAccess: true };
  return {
    hosts: bareHosts(after).hosts.map((host) => ({
      ...host,
      facts: old.find((each) => isSameHost(each, host))?.facts ?? host.facts,
    })),
    // Setup knows a leaving host from the manifests, which have no tags.
    leaving: old
      .filter((host) => !after.hosts.some((each) => isSameHost(each, host)))
      .map(({ tags: _tags, ...host }) => host),
    wasCreated: true,
    etcd: blueprint.etcdHosts.map(({ name, address }) => ({
      id: name,
      name,
      address,
      isLearner: false,
      hasStarted: true,
      isHealthy: true,
    })),
    cluster: { members, config: initialConfig(blueprint), catalog, dataBytes: 0 },
  };
}

export function withFacts(observation: Observation, name: string, facts: Partial<HostFacts>): Observation {
  return {
    ...observation,
    hosts: observation.hosts.map((host) =>
      host.name === name ? { ...host, facts: { ...host.facts, ...facts } } : host,
    ),
  };
}

/** The host's etcd member and agent are down. If it is leaving, it is unreachable too. */
export function withDown(observation: Observation, name: string): Observation {
  const { leaving, etcd, cluster } = observation;
  return {
    ...observation,
    leaving: leaving.map((host) => (host.name === name ? { ...host, facts: undefined } : host)),
    etcd: etcd?.map((member) => (member.name === name ? { ...member, isHealthy: false } : member)),
    cluster: cluster && { ...cluster, members: cluster.members.filter((member) => member.name !== name) },
  };
}

export function planFor(spec: ClusterSpec, observation: Observation, secrets?: Blueprint['secrets']): Plan {
  const base = { ...blueprintOf(spec, secrets), defaultsToQuorum: defaultsToQuorum(spec, observation) };
  return makePlan({ observation, base, packageFile: '/ops/kornak.deb' });
}

export function titlesOf({ stages }: Plan, pattern = /./): readonly string[] {
  return stages
    .flatMap(({ steps }) => steps.map((step) => `${step.host.name}: ${stepTitle(step)}`))
    .filter((title) => pattern.test(title));
}

export function refusalOf(work: () => unknown): Problem | undefined {
  try {
    work();
    return undefined;
  } catch (error) {
    if (error instanceof KornakError) return error.problem;
    throw error;
  }
}
