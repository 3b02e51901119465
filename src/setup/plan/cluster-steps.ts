// The steps that change the cluster as a whole: its settings, databases and users.
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { decodeDynamicConfig } from '../../core/settings/dynamic-config.ts';
import { identifier } from '../../core/model/sql-quote.ts';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { groupName, GROUPS } from '../../features/admin/roles/groups.ts';
import { Refusal } from '../../system/refusal.ts';
import { shellCommand } from '../../system/shell-quote.ts';
import { type ClusterSpec, type Host, hostsWith, type Role, type UserSpec } from '../cluster-file/cluster-spec.ts';
import {
  type Catalog,
  hasPendingRestart,
  type LiveCluster,
  type Observation,
  type RoleState,
} from '../observe/facts.ts';
import type { Blueprint } from '../render/blueprint.ts';
import { configPatch, parametersIn } from '../render/dynamic-config.ts';
import { NEW_ROLE, roleChanges } from './role-options.ts';
import { bridgeToFirstStandby } from './standby-steps.ts';
import type { Action } from './step.ts';

/** `contexts` says which parameters need a restart. */
export function settingsActions(
  cluster: LiveCluster,
  blueprint: Blueprint,
  contexts: ReadonlyMap<string, string>,
): readonly Action[] {
  const { config, members } = cluster;
  if (config === undefined) return [];
  const patch = configPatch(config, blueprint);
  const parameters = Object.keys(parametersIn(patch)).filter((name) => needsRestart(name.toLowerCase(), contexts));
  const isRestartDue = parameters.length > 0 || members.some(hasPendingRestart);
  return [
    ...bridgeToFirstStandby(config, patch, members),
    ...(Object.keys(patch).length === 0 ? [] : [{ kind: 'editConfig', before: config, patch } as const]),
    ...(isRestartDue ? [{ kind: 'rollingRestart', parameters } as const] : []),
  ];
}

/** `postgres --describe-config` omits the parameters of extensions. Those may need a restart. */
function needsRestart(name: string, contexts: ReadonlyMap<string, string>): boolean {
  return (contexts.get(name) ?? 'postmaster') === 'postmaster';
}

/** Setup creates, and never drops. Each action can be repeated, so without a catalog all of them are planned. */
export function accessActions(spec: ClusterSpec, catalog: Catalog | undefined): readonly Action[] {
  const roles = new Map(Object.entries(catalog?.roles ?? {}));
  const users = spec.users.filter(
    ({ name, database, access }) => roles.get(name)?.includes(groupName(database, access)) !== true,
  );
  for (const user of users) checkAccessIsNew(user, roles.get(user.name) ?? [], catalog?.owners?.[user.database]);
  // A database gets its first owner login only after its roles and grants.
  const isPrepared = (name: string): boolean =>
    [...roles.values()].some((groups) => groups.includes(groupName(name, 'owner')));
  const databases = spec.databases.filter((name) => catalog?.databases.includes(name) !== true || !isPrepared(name));
  const needsPooler =
    hostsWith('proxy', spec.hosts).length > 0 && (databases.length > 0 || catalog?.hasPoolerAccess !== true);
  return [
    ...databases.map((database) => ({ kind: 'createDatabase', database }) as const),
    ...users.map((user) => ({ kind: 'createUser', user, isNew: !roles.has(user.name) }) as const),
    ...(needsPooler ? [{ kind: 'poolerAccess' } as const] : []),
  ];
}

/** These come last, so that a value that PostgreSQL rejects leaves a cluster to which clients can connect. */
export function applicationActions(spec: ClusterSpec, catalog: Catalog | undefined): readonly Action[] {
  const states = new Map(Object.entries(catalog?.roleStates ?? {}));
  const isNew = spec.adopt === undefined && !spec.databases.some((name) => catalog?.databases.includes(name));
  // A new second owner starts with the settings of the first.
  const initialState = (name: string): RoleState => {
    const { database = '', access } = spec.users.find((user) => user.name === name) ?? {};
    const first = access === 'owner' ? states.get(catalog?.owners?.[database] ?? '') : undefined;
    return { ...NEW_ROLE, settings: first?.settings ?? [] };
  };
  // `kornakctl stats queries` reads it there.
  const statements = isNew ? [{ name: 'pg_stat_statements', database: 'postgres' }] : [];
  const missing = [...statements, ...spec.extensions].filter(
    ({ name, database }) => catalog?.extensions?.get(database)?.includes(name) !== true,
  );
  return [
    ...missing.map(({ name, database }) => ({ kind: 'createExtension', name, database }) as const),
    ...spec.extensions
      .filter(
        (it) => it.name === 'pg_cron' && (missing.includes(it) || catalog?.closedSchedulers?.includes(it.database)),
      )
      .map(({ database }) => ({ kind: 'schedulerAccess', database }) as const),
    ...spec.roleOptions
      .map(
        (role) =>
          ({
            kind: 'alterUser',
            name: role.name,
            changes: roleChanges(role, states.get(role.name) ?? initialState(role.name)),
          }) as const,
      )
      .filter(({ changes }) => changes.length > 0),
  ];
}

/** Setup takes no rights away, so it cannot replace one kind of access with another. */
function checkAccessIsNew({ name, database, access }: UserSpec, memberOf: readonly string[], owner = ''): void {
  const current = GROUPS.find((each) => memberOf.includes(groupName(database, each)));
  if (current === undefined) return;
  const groups = new Set([groupName(database, current), ...(memberOf.includes(owner) ? [owner] : [])]);
  const revoke = `REVOKE ${[...groups].map(identifier).join(', ')} FROM ${identifier(name)};`;
  const reset = `ALTER ROLE ${identifier(name)} IN DATABASE ${identifier(database)} RESET role;`;
  const statements = current === 'owner' ? `${revoke} ${reset}` : revoke;
  // The real owner must hand its objects on. The next apply creates it again.
  const sql = owner === name ? shellCommand('kornakctl', 'user', 'drop', name) : statements;
  throw new Refusal(SETUP_ERRORS.otherAccess({ name, database, current, wanted: access, sql }));
}

/** Clears what removed hosts leave in the cluster. A name that a new host has taken stays in use. */
export function cleanupActions(
  spec: ClusterSpec,
  before: readonly Host[],
  { leaving, cluster }: Observation,
): readonly Action[] {
  const dropped = (role: Role, hosts: readonly Host[]): readonly string[] =>
    hostsWith(role, hosts)
      .map(({ name }) => name)
      .filter((name) => !hostsWith(role, spec.hosts).some((host) => host.name === name));
  const names = [...new Set(dropped('database', [...before, ...leaving]))];
  const lost = dropped(
    'proxy',
    leaving.filter(({ facts }) => facts === undefined),
  );
  if (cluster?.config === undefined) return [];
  return [
    ...names.map((name) => ({ kind: 'forgetMember', name }) as const),
    ...(names.length === 0 ? [] : [{ kind: 'dropSlots', names, slotsTtl: validSlotsTtl(cluster.config) } as const]),
    ...lost.map((name) => ({ kind: 'forgetProxy', name }) as const),
  ];
}

/** An invalid value could not be written back, and the agents do not use it. */
function validSlotsTtl({ member_slots_ttl: stored }: JsonRecord): unknown {
  return decodeDynamicConfig({ member_slots_ttl: stored }).problems.length === 0 ? stored : undefined;
}
