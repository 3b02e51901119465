// Which hosts stay, join and leave, and the checks that concern the change as a whole.
import { readYaml } from '../../config/yaml/yaml-file.ts';
import { isRecord } from '../../core/basics/json-record.ts';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { Refusal } from '../../system/refusal.ts';
import {
  type ClusterSpec,
  type Host,
  hostLabel,
  hostsWith,
  isSameHost,
  slotClashes,
} from '../cluster-file/cluster-spec.ts';
import {
  isRunning,
  leaderOf,
  type LeavingHost,
  type Observation,
  type ObservedHost,
  ownSystemId,
} from '../observe/facts.ts';
import { PATHS, UNITS } from '../render/layout.ts';
import { mergeHosts } from '../render/manifest.ts';

export interface Transition {
  /** Some host holds the cluster's data. */
  readonly isLive: boolean;
  /** Hosts that are gone, or whose name a new host takes. They leave before others join. */
  readonly leaveFirst: readonly LeavingHost[];
  readonly leaveLast: readonly LeavingHost[];
  /** The hosts while others join: those of the file with their old and new roles, and those that leave last. */
  readonly hosts: readonly Host[];
}

export function transitionOf(spec: ClusterSpec, { hosts, leaving }: Observation): Transition {
  const isFirst = ({ name, facts }: LeavingHost): boolean =>
    facts === undefined || spec.hosts.some((host) => host.name === name);
  const leaveLast = leaving.filter((host) => !isFirst(host));
  // A host's own manifest has its old roles until their services are stopped.
  const oldRoles = hosts.flatMap((host) => host.facts.manifest?.hosts.filter((each) => isSameHost(each, host)) ?? []);
  const nodes = hostsWith('database', spec.hosts);
  return {
    isLive: [...hosts, ...leaving].some(({ facts }) => ownSystemId(facts) !== undefined),
    leaveFirst: leaving.filter(isFirst),
    leaveLast,
    hosts: mergeHosts([...spec.hosts, ...oldRoles, ...leaveLast]).map((host) =>
      nodes.some((node) => isSameHost(node, host)) ? host : withCurrentTags(host, [...hosts, ...leaveLast]),
    ),
  };
}

/** The cluster file no longer has the tags and the site of a node that is leaving, but its own file does. */
function withCurrentTags(host: Host, seen: readonly LeavingHost[]): Host {
  const file = seen.find((each) => isSameHost(each, host))?.facts?.files.get(PATHS.member);
  const { tags, site } = (file && readYaml(file.content, PATHS.member).map) ?? {};
  return { ...host, ...(isRecord(tags) && { tags }), ...(typeof site === 'string' && { site }) };
}

/** Throws Refusal if hosts would leave or join a cluster that is in no state for it. */
export function checkTransition(spec: ClusterSpec, observation: Observation, transition: Transition): void {
  const [clash] = slotClashes(transition.hosts);
  if (clash !== undefined) throw new Refusal(SETUP_ERRORS.sharedSlot(clash));
  if (spec.existingEtcd === undefined) checkEtcd(observation, transition);
  const [node] = leavingNodes(spec, observation, transition);
  if (node !== undefined && (transition.isLive || observation.wasCreated)) checkPrimary(node, observation);
  for (const host of observation.leaving) if (host.facts === undefined) checkIsDown(host, observation);
}

/** For `--local`. Throws Refusal if a node with data would start a new etcd, which has no record of the cluster. */
export function checkOneHost({ hosts, cluster }: Observation, { isLive }: Transition): void {
  if (isLive && cluster === undefined && hosts.some(lacksEtcdData)) throw new Refusal(SETUP_ERRORS.etcdWithoutQuorum());
}

function lacksEtcdData({ roles, facts }: ObservedHost): boolean {
  return roles.includes('etcd') && !facts.hasEtcdData;
}

function checkEtcd({ hosts, leaving, etcd }: Observation, transition: Transition): void {
  const stranger = etcd?.find(
    ({ address }) => ![...transition.hosts, ...leaving].some((host) => host.address === address),
  );
  if (stranger !== undefined)
    throw new Refusal(SETUP_ERRORS.unknownEtcdMember({ name: stranger.name, address: stranger.address }));
  // Members without data could form a quorum of their own, with no record of the cluster.
  if (transition.isLive && etcd === undefined && (hosts.some(lacksEtcdData) || leaving.length > 0))
    throw new Refusal(SETUP_ERRORS.etcdWithoutQuorum());
}

/** Only a running primary is certain to have every commit. */
function checkPrimary(leaving: Host, { cluster }: Observation): void {
  if (leaderOf(cluster?.members ?? []) === undefined)
    throw new Refusal(
      SETUP_ERRORS.dataAtRisk({ host: hostLabel(leaving), reason: 'the cluster has no running primary' }),
    );
  if (cluster?.config?.['pause'] === true) throw new Refusal(SETUP_ERRORS.paused());
}

/** Hosts that stop being database nodes. */
function leavingNodes(spec: ClusterSpec, { leaving }: Observation, { hosts }: Transition): readonly Host[] {
  const staying = hostsWith('database', spec.hosts);
  return hostsWith('database', mergeHosts([...hosts, ...leaving])).filter(
    (host) => !staying.some((each) => isSameHost(each, host)),
  );
}

/** Setup could not stop the services of a host that it cannot log in to. */
function checkIsDown(host: Host, { hosts, etcd, cluster }: Observation): void {
  const successor = hosts.find(({ name }) => name === host.name);
  const isMember =
    !isRunning(successor?.facts, UNITS.agent) && cluster?.members.some(({ name }) => name === host.name) === true;
  const isInEtcd =
    etcd?.some(({ address, name, isHealthy }) => address === host.address && name === host.name && isHealthy) === true;
  if (isMember || isInEtcd) throw new Refusal(SETUP_ERRORS.stillRunning({ host: hostLabel(host) }));
}
