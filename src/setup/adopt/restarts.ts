// Which restarts an adoption needs, and how the primary's is done. Both follow from the running servers, so a second run repeats none.
import { canTakeOver } from '../../client/members/roles.ts';
import { splitListen } from '../../config/values/address.ts';
import { isNeverLeader } from '../../core/model/tags.ts';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { COMMAND_LINE_PARAMETERS, controlledParameter } from '../../core/settings/controlled-parameters.ts';
import { decodeDynamicConfig } from '../../core/settings/dynamic-config.ts';
import { parameterText } from '../../core/settings/parameter-text.ts';
import { type ClusterSpec, hostsWith } from '../cluster-file/cluster-spec.ts';
import {
  consumerSlots,
  hasOwnArchiving,
  importedParameters,
  listItems,
  otherStandbys,
  sendersNeeded,
  SOCKET_DIR,
} from './import.ts';
import { textAt } from './inspect.ts';
import type { Adoption, SourceNode } from './observe.ts';

export type RestartMethod =
  | { readonly kind: 'none' }
  | { readonly kind: 'first' | 'inPlace'; readonly why: string }
  | { readonly kind: 'switchover'; readonly candidate: string };

/** The parameters that the cluster file adds, removes or changes. */
export function changedParameters({ server }: SourceNode, { postgres }: ClusterSpec): readonly string[] {
  const current = importedParameters(server);
  const wanted = new Map(
    Object.entries(postgres.parameters).map(([name, value]) => [name.toLowerCase(), parameterText(value)]),
  );
  return [...new Set([...Object.keys(current), ...wanted.keys()])].filter((name) => current[name] !== wanted.get(name));
}

export function controlledValues({ postgres }: ClusterSpec): readonly (readonly [name: string, value: string])[] {
  return COMMAND_LINE_PARAMETERS.map(({ name, read, fallback }) => [name, read(postgres.parameters[name]) ?? fallback]);
}

/** The parameters that take effect only with a restart. */
export function restartReasons(node: SourceNode, spec: ClusterSpec): readonly string[] {
  const { running, dataDir, pendingRestart, isMainProcess } = node.server;
  const member = spec.adopt?.member;
  const listen = textAt(member, 'postgresql.listen');
  const wanted: readonly (readonly [string, string | undefined])[] = [
    ['config_file', `${dataDir}/postgresql.conf`],
    ['hba_file', `${dataDir}/pg_hba.conf`],
    ['ident_file', `${dataDir}/pg_ident.conf`],
    ['external_pid_file', ''],
    ['cluster_name', spec.name],
    ['listen_addresses', listen === undefined ? `${node.address},localhost` : splitListen(listen)?.addresses.join(',')],
    ['unix_socket_directories', textAt(member, 'postgresql.parameters.unix_socket_directories') ?? SOCKET_DIR],
    ...controlledValues(spec),
  ];
  const isEdited = (name: string): boolean =>
    node.facts.parameters.get(name) === 'postmaster' &&
    controlledParameter(name) === undefined &&
    name !== 'archive_mode';
  const reasons = new Set([
    ...wanted.filter(([name, value]) => running[name] !== value).map(([name]) => name),
    ...(spec.backup !== undefined && running['archive_mode'] === 'off' ? ['archive_mode'] : []),
    ...changedParameters(node, spec).filter(isEdited),
    ...pendingRestart,
    ...(isMainProcess ? ['its new service'] : []),
  ]);
  return [...new Set([...reasons].map((name) => (name.endsWith('_file') ? 'its file locations' : name)))];
}

/** `config` is the dynamic configuration that the cluster will have. */
export function restartMethod({ origin, settings }: Adoption, spec: ClusterSpec, config: JsonRecord): RestartMethod {
  const { server } = origin;
  if (restartReasons(origin, spec).length === 0) return { kind: 'none' };
  const nodes = hostsWith('database', spec.hosts);
  const names = nodes.map(({ name }) => name);
  const first = whyNoReplicaYet(origin, spec, names);
  if (first !== undefined) return { kind: 'first', why: first };
  const dynamic = decodeDynamicConfig(config).config;
  const candidate = nodes.find((node) => node.name !== origin.name && canTakeOver(node, dynamic, origin.site));
  if (candidate === undefined) return { kind: 'inPlace', why: 'no other node can take over' };
  const { synchronousMode, permanentSlots } = dynamic;
  // A copy becomes usable only when its consumer has advanced beyond the start of the clone.
  const slot = consumerSlots(server, names).find(
    ({ name, plugin, isActive, isFailover }) => plugin === null || !isActive || isFailover || !(name in permanentSlots),
  );
  const reasons: readonly (readonly [boolean, string])[] = [
    [settings.restart === 'in-place', 'adopt.restart says so'],
    [server.hasUnloggedTables, 'a switchover would empty the unlogged tables'],
    [slot !== undefined, `the slot ${slot?.name} might have no usable copy`],
    [
      otherStandbys(server, names).length > 0,
      'it has standbys outside the cluster, which might not follow a switchover',
    ],
    [
      hasOwnArchiving(spec.postgres.parameters),
      'another node might archive its WAL elsewhere, and leave a gap in your archive',
    ],
    [synchronousMode !== 'off', 'in synchronous mode it might not be allowed to take over again'],
    [isNeverLeader(origin.tags ?? {}), 'its tags keep it from taking over again'],
  ];
  const [, why] = reasons.find(([applies]) => applies) ?? [];
  return why === undefined ? { kind: 'switchover', candidate: candidate.name } : { kind: 'inPlace', why };
}

function whyNoReplicaYet(
  { server, address }: SourceNode,
  spec: ClusterSpec,
  names: readonly string[],
): string | undefined {
  const { running } = server;
  const everywhere = address.includes(':') ? '::' : '0.0.0.0';
  if (!listItems(running['listen_addresses']).some((each) => ['*', everywhere, address].includes(each)))
    return `it does not listen on ${address} yet`;
  const [name] = [
    ...(running['wal_level'] === 'minimal' ? ['wal_level'] : []),
    ...['max_wal_senders', 'max_replication_slots'].filter(
      (each) => Number(running[each]) < sendersNeeded(server, names),
    ),
    // A standby cannot have a lower value than its primary.
    ...controlledValues(spec).flatMap(([each, value]) => (Number(value) < Number(running[each]) ? each : [])),
  ];
  return name && `the replicas need its new ${name}`;
}
