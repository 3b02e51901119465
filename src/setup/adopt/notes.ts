// What an adoption changes for the server's clients and operators. The plan ends with these notes.
import { isDeepStrictEqual } from 'node:util';
import { masked } from '../../core/settings/mask.ts';
import { type ClusterSpec, hostsWith } from '../cluster-file/cluster-spec.ts';
import { withSecrets } from '../cluster-file/feature-sections.ts';
import { hbaRules, mayMatch } from '../cluster-file/hba-line.ts';
import { secretLine } from '../render/secrets.ts';
import type { Blueprint } from '../render/blueprint.ts';
import { ruleLines } from './access-rules.ts';
import {
  certificateNames,
  consumerSlots,
  dormantCommands,
  listItems,
  memberSettings,
  otherStandbys,
} from './import.ts';
import { type Server, settingAt, textAt } from './inspect.ts';
import type { Adoption, SourceNode } from './observe.ts';
import { changedParameters, controlledValues } from './restarts.ts';
import { KEPT } from '../plan/adopt-steps.ts';

type Note = readonly [applies: boolean, text: string];

export function changeNotes(adoption: Adoption, blueprint: Blueprint): readonly string[] {
  const { server } = adoption.origin;
  const { spec } = blueprint;
  const notes = [...generalNotes(adoption, spec), ...replicationNotes(server, spec), ...accessNotes(server, spec)];
  return [
    ...notes.flatMap(([applies, text]) => (applies ? text : [])),
    ...adoption.sources.flatMap((node) => [...differences(node, blueprint)]),
  ];
}

function generalNotes({ origin: { server }, record }: Adoption, spec: ClusterSpec): readonly Note[] {
  const isManaged = record.agent !== undefined;
  return [
    [true, `The cluster file replaces the configuration files and ALTER SYSTEM. Their copies are named *${KEPT}.`],
    [true, "The servers get certificates from setup's CA. Clients that verify them need its ca.crt."],
    [
      isManaged,
      "A member's health checks fail for a few seconds while its agent is replaced. Your own load balancers may drop it for that time.",
    ],
    [
      isManaged && spec.firewall !== undefined,
      'The firewall closes the REST API to load balancers that are not in firewall.admins.',
    ],
    [
      record.changesStore,
      'vip-manager, confd and patronictl keep reading the old store. Point them at etcd v3, and leave the old store paused.',
    ],
    [
      spec.postgres.synchronousMode === 'off',
      'A failover can lose recent commits until you set postgresql.synchronous_mode to on.',
    ],
    [
      spec.clients.length === 0 && hostsWith('proxy', spec.hosts).length > 0,
      'Only the hosts of the cluster may use the proxies until you fill in allowed_clients.',
    ],
    [record.agent === 'Patroni', 'docs/reference/patroni-differences.md lists the settings that behave differently.'],
    [
      'archive_command' in spec.postgres.parameters,
      `archive_command is kept. It must work on every node, without the environment of the old service.`,
    ],
    [
      server.debianCluster !== '',
      `Debian's tools will no longer know the cluster ${server.debianCluster}. Local programs need PGPORT if its port is not 5432.`,
    ],
    [server.hasUnloggedTables, 'Unlogged tables are not replicated. Every later switchover or failover empties them.'],
    [
      server.staleCollations.length > 0,
      `These databases have text that was sorted with another collation version, and need REINDEX: ${server.staleCollations.join(', ')}.`,
    ],
  ];
}

function namesOf(items: readonly { readonly name: string }[]): string {
  return items.map(({ name }) => name).join(', ');
}

function replicationNotes(server: Server, spec: ClusterSpec): readonly Note[] {
  const members = hostsWith('database', spec.hosts).map(({ name }) => name);
  const isPlain = server.agent === undefined;
  const slots = consumerSlots(server, members).filter(({ isFailover }) => isPlain && !isFailover);
  const idle = slots.filter(({ isActive }) => !isActive);
  const standbys = otherStandbys(server, members).map(({ name, address }) => `${name} (${address})`);
  const raised = controlledValues(spec)
    .filter(([name, value]) => name !== 'max_replication_slots' && Number(value) > Number(server.running[name]))
    .map(([name, value]) => `${name} = ${value}`);
  const dormant = dormantCommands(server).filter((name) => !(name in spec.postgres.parameters));
  return [
    [
      slots.length > 0,
      `These slots become permanent: ${namesOf(slots)}. Each new replica restarts to load its copy of a logical one. In synchronous mode, commits may wait for that.`,
    ],
    [
      idle.length > 0,
      `These slots are idle, and will retain WAL on every node: ${namesOf(idle)}. Drop those that you no longer need before the adoption.`,
    ],
    [
      isPlain,
      'Kornak drops idle slots that it does not know. Before a client creates a slot, add it to slots or ignore_slots with "kornakctl edit-config".',
    ],
    [
      standbys.length > 0,
      `These standbys stay outside the cluster, and keep streaming from this host after a failover: ${standbys.join(', ')}.`,
    ],
    [
      standbys.length > 0 && raised.length > 0,
      `Restart those standbys with ${raised.join(', ')} first. A standby stops replaying if its primary has a higher value.`,
    ],
    [
      dormant.length > 0,
      `These settings do nothing on a primary, and are left out so that the replicas do not run them: ${dormant.join(', ')}.`,
    ],
    [
      server.walLink !== '',
      `pg_wal is a link to ${server.walLink}. A clone keeps its WAL in the data directory, unless you set waldir in adopt.member.postgresql.basebackup.`,
    ],
  ];
}

function accessNotes(server: Server, spec: ClusterSpec): readonly Note[] {
  const wildcards = certificateNames(server).filter((name) => name.startsWith('*'));
  const listensEverywhere = listItems(server.running['listen_addresses']).some((each) =>
    ['*', '0.0.0.0'].includes(each),
  );
  const blocking = new Set(hostsWith('proxy', spec.hosts).flatMap(({ address }) => blockingLine(spec, address) ?? []));
  return [
    [
      wildcards.length > 0,
      `The new certificates do not cover ${wildcards.join(', ')}. List the names that clients verify in proxy.names.`,
    ],
    [
      !listensEverywhere && textAt(spec.adopt?.member, 'postgresql.listen')?.startsWith('*') === true,
      'PostgreSQL will listen on all interfaces, because the nodes do not share its addresses. To listen only on the address in nodes and on localhost, remove adopt.member.postgresql.listen.',
    ],
    ...[...blocking].map((line): Note => [
      true,
      `PgBouncer cannot log in with a password until postgresql.pg_hba has a rule for the proxy hosts before this one: ${masked(line)}`,
    ]),
  ];
}

/** PgBouncer connects with TLS, from the address of its host. */
function blockingLine({ postgres }: ClusterSpec, address: string): string | undefined {
  for (const line of ruleLines(postgres.pgHba.join('\n'))) {
    const [rule] = /^host(nossl|gssenc)/.test(line) ? [] : hbaRules([line]);
    if (rule?.isForAll === true && rule.networks !== undefined && mayMatch(rule, address))
      return rule.isPasswordOnly || rule.method === 'trust' ? undefined : line;
  }
  return undefined;
}

/** The file may have been edited, the server may have changed since `init`, and members may differ. */
function* differences(node: SourceNode, { spec, secrets }: Blueprint): Generator<string> {
  const wanted = withSecrets(spec.adopt?.member ?? {}, (name) => secretLine(secrets, name));
  const current = memberSettings(node.server, node.address);
  const keys = ['restapi', 'postgresql', 'kornak']
    .flatMap((section) =>
      Object.keys(Object.assign({}, current[section], wanted[section])).map((key) => `${section}.${key}`),
    )
    .filter((path) => !isDeepStrictEqual(settingAt(current, path), settingAt(wanted, path)));
  const changed = [...changedParameters(node, spec), ...keys];
  if (changed.length > 0)
    yield `The cluster file changes or removes these settings of ${node.name}: ${changed.join(', ')}.`;
  const lines = ruleLines(spec.postgres.pgHba.join('\n'));
  for (const line of ruleLines(node.server.hba).filter((each) => !lines.includes(each)))
    yield `The cluster file lacks this pg_hba line of ${node.name}: ${masked(line)}`;
}
