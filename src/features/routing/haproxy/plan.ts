// Decides which runtime commands bring HAProxy in line with the cluster. HAProxy's own checks undo any change of a server's
// health within seconds. The router never uses maintenance mode to steer clients, because that would outlast a router that dies.
import type { HostPort } from '../../../config/values/address.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import { type RoutedMember, runningPrimary } from '../members.ts';
import { BACKENDS, CHECK_OPTIONS, serverArguments, serverId, serverName } from './config.ts';
import type { LoginOrder } from './login-hold.ts';
import type { Server } from './runtime-socket.ts';

export interface Situation {
  readonly view: ClusterView;
  readonly members: readonly RoutedMember[];
  /** Of the write and read backends. */
  readonly servers: readonly Server[];
  /** The IP addresses of a host. Empty while they are unknown. */
  readonly resolve: (host: string) => readonly string[];
  /** A role has just changed, so the checks are out of date. At other times the checks win, because the view may be stale. */
  readonly isChangeRecent: boolean;
  /** The primary itself has just been promoted or started, so its last check may be from before that. */
  readonly isPrimaryNew: boolean;
  /** Present if HAProxy makes logins wait for a primary. */
  readonly loginWait?: LoginWait | undefined;
  /** What a planned stop asks for the leader's new logins. */
  readonly logins?: LoginOrder;
}

interface LoginWait {
  readonly server: Server;
  /** The servers that have been draining for so long that no login is still connecting to them. */
  readonly drainedPaths: readonly string[];
}

/** Recent evidence about servers whose agents do not answer. */
export interface Confirmation {
  /** From a linearizable read. */
  readonly view: ClusterView;
  /** The servers whose PostgreSQL accepts connections, and whose agent's last answer was not an error status. */
  readonly paths: readonly string[];
}

/** By name, or by address in a configuration that uses other names. */
export function memberOf(server: Server, { members, resolve }: Situation): RoutedMember | undefined {
  return (
    members.find(({ name }) => serverName(name) === server.name) ??
    members.find(({ postgres }) => isAt(server.address, postgres, resolve))
  );
}

export function writeServerOf(member: string | undefined, situation: Situation): Server | undefined {
  if (member === undefined) return undefined;
  return situation.servers.find((it) => it.backend === BACKENDS.write && memberOf(it, situation)?.name === member);
}

/** Servers go down or drain first, so that two never take new connections for writes. */
export function healthCommands(situation: Situation): readonly string[] {
  const servers = situation.servers.filter(({ isDisabled }) => !isDisabled);
  const primary = writeServerOf(runningPrimary(situation.view), situation);
  const down = servers.filter((server) => server.isUp && shouldGoDown(server, primary, situation));
  const up = servers.filter(
    (server) => isReleased(server, situation) || (server === primary && shouldGoUp(server, situation)),
  );
  // Logins cannot wait on a server that is marked as down.
  if (situation.loginWait?.server.isUp === false) up.push(situation.loginWait.server);
  const draining = servers.filter((it) =>
    down.includes(it) ? mayHaveLogins(it, situation) : isLeaderWithoutPostgres(it, situation),
  );
  return [
    ...down.filter((it) => !draining.includes(it)).map((it) => `set server ${pathOf(it)} health down`),
    ...draining.filter((it) => !it.isDraining).map((it) => `set server ${pathOf(it)} health stopping`),
    ...up.map((it) => `set server ${pathOf(it)} health up`),
  ];
}

/** Whether waiting logins may be in a handshake with the server. Marking it as down would end them with its sessions. */
function mayHaveLogins(server: Server, { loginWait }: Situation): boolean {
  if (loginWait === undefined || server.backend !== BACKENDS.write || server.lastCheck === 'none') return false;
  return !loginWait.drainedPaths.includes(pathOf(server));
}

/** Logins wait for such a leader, because a PostgreSQL that is starting or stopping would accept their connections and then reject them. */
function isLeaderWithoutPostgres(server: Server, situation: Situation): boolean {
  const { view, loginWait, isChangeRecent } = situation;
  if (loginWait === undefined || !server.isUp || server !== writeServerOf(view.leader?.name, situation)) return false;
  if (situation.logins === 'hold') return true;
  const state = view.members.find(({ name }) => name === view.leader?.name)?.data.state ?? 'running';
  if (server.lastCheck === 'denied') return state !== 'running';
  return isChangeRecent && ['crashed', 'stopped', 'starting'].includes(state);
}

function isReleased(server: Server, situation: Situation): boolean {
  if (situation.logins !== 'release' || !server.isDraining || server.lastCheck !== 'passed') return false;
  return (
    server === writeServerOf(situation.view.leader?.name, situation) && !isLeaderWithoutPostgres(server, situation)
  );
}

function shouldGoUp({ isUp, isDraining, lastCheck }: Server, { isPrimaryNew, logins }: Situation): boolean {
  if (logins === 'hold') return false;
  return isUp ? isPrimaryNew && (isDraining || lastCheck !== 'passed') : isPrimaryNew || lastCheck === 'none';
}

export function isUnanswered({ lastCheck }: Server): boolean {
  return lastCheck === 'refused' || lastCheck === 'silent';
}

/**
 * Keeps the sessions of servers whose agents do not answer. Each command only resets the count of failed checks, so it must be
 * repeated. A replica gets no new connections meanwhile, because its lag is unknown.
 */
export function keepCommands(situation: Situation, confirmation: Confirmation | undefined): readonly string[] {
  if (confirmation === undefined) return [];
  // Either view may be the newer one.
  const views = [situation.view, confirmation.view];
  const hasRival = situation.servers.some((it) => it.backend === BACKENDS.write && it.lastCheck === 'passed');
  return situation.servers
    .filter((it) => it.isUp && !it.isDisabled && isUnanswered(it) && confirmation.paths.includes(pathOf(it)))
    .flatMap((server) => {
      const name = memberOf(server, situation)?.name;
      if (name === undefined) return [];
      const health = `set server ${pathOf(server)} health`;
      if (server.backend !== BACKENDS.write)
        return views.every((view) => isRunningReplica(name, view)) ? [`${health} stopping`] : [];
      return !hasRival && views.every((view) => runningPrimary(view) === name) ? [`${health} up`] : [];
    });
}

function isRunningReplica(member: string, { leader, members }: ClusterView): boolean {
  return member !== leader?.name && members.some(({ name, data }) => name === member && data.state === 'running');
}

function shouldGoDown(server: Server, primary: Server | undefined, situation: Situation): boolean {
  const mayOverride = situation.isChangeRecent || server.lastCheck !== 'passed';
  if (server.backend !== BACKENDS.write) return mayOverride && cannotServeReads(server, situation);
  return (mayOverride || primary?.lastCheck === 'passed') && cannotServeWrites(server, situation);
}

/** A leader that is about to stop stays up, so that open transactions can finish. */
function cannotServeWrites(server: Server, situation: Situation): boolean {
  const { leader, members } = situation.view;
  const name = memberOf(server, situation)?.name;
  if (leader !== undefined)
    return name === undefined ? writeServerOf(leader.name, situation) !== undefined : name !== leader.name;
  // In failsafe mode, a primary keeps serving without a leader key.
  const data = members.find((member) => member.name === name)?.data;
  return data !== undefined && (data.role !== 'primary' || data.state !== 'running');
}

/** Only the checks bring a replica up, because they know the lag limit and the tags. */
function cannotServeReads(server: Server, situation: Situation): boolean {
  const { leader, members } = situation.view;
  const name = memberOf(server, situation)?.name;
  const member = members.find((it) => it.name === name);
  return member !== undefined && (member.name === leader?.name || member.data.state !== 'running');
}

export interface MissingServer {
  readonly backend: string;
  /** With IP addresses: HAProxy does not resolve names at run time. */
  readonly member: RoutedMember;
  /** The backend's other servers. */
  readonly others?: readonly Server[];
}

export function missingServers(situation: Situation): readonly MissingServer[] {
  return [...new Set(situation.servers.map(({ backend }) => backend))].flatMap((backend) => {
    const others = situation.servers.filter((it) => it.backend === backend);
    const present = others.map((it) => memberOf(it, situation));
    return situation.members
      .filter((member) => !present.includes(member))
      .flatMap((member) => resolved(member, situation) ?? [])
      .map((member) => ({ backend, member, others }));
  });
}

/** A new server starts in maintenance mode, and would count as up when it leaves it. */
export function addCommands({ backend, member, others = [] }: MissingServer, options: string): readonly string[] {
  const path = pathOf({ backend, name: serverName(member.name) });
  const taken = others.map(({ id }) => id);
  const id = backend === BACKENDS.write ? '' : ` id ${serverId(member.name, taken)}`;
  return [
    `add server ${path} ${serverArguments(member)}${id} ${options}`,
    `enable health ${path}`,
    `set server ${path} state ready`,
    `set server ${path} health down`,
  ];
}

export function removeCommands(server: Server): readonly string[] {
  const path = pathOf(server);
  return [`set server ${path} state maint`, `shutdown sessions server ${path}`, `del server ${path}`];
}

/**
 * For members that have come back at another address. `options` are those of a server that has to be added again. With `replaces`,
 * every such server is, which ends its sessions.
 */
export function moveCommands(situation: Situation, options = CHECK_OPTIONS, replaces = false): readonly string[] {
  return situation.servers.flatMap((server) => {
    const member = memberOf(server, situation);
    const target = member && resolved(member, situation);
    if (member === undefined || target === undefined) return [];
    const { resolve } = situation;
    if (isAt(server.address, member.postgres, resolve) && isAt(server.checkAddress, member.api, resolve)) return [];
    const others = situation.servers.filter((it) => it.backend === server.backend && it !== server);
    // HAProxy cannot give an address to a server that started without one. A new server would not be in maintenance mode.
    if (replaces || server.address.host === '-')
      return server.isDisabled
        ? []
        : [...removeCommands(server), ...addCommands({ ...server, member: target, others }, options)];
    return [
      `set server ${pathOf(server)} addr ${target.postgres.host} port ${target.postgres.port}`,
      `set server ${pathOf(server)} check-addr ${target.api.host} port ${target.api.port}`,
    ];
  });
}

export function pathOf({ backend, name }: Pick<Server, 'backend' | 'name'>): string {
  return `${backend}/${name}`;
}

function isAt(actual: HostPort, wanted: HostPort, resolve: Situation['resolve']): boolean {
  return actual.port === wanted.port && resolve(wanted.host).includes(actual.host);
}

function resolved({ name, postgres, api }: RoutedMember, { resolve }: Situation): RoutedMember | undefined {
  const [postgresHost] = resolve(postgres.host);
  const [apiHost] = resolve(api.host);
  if (postgresHost === undefined || apiHost === undefined) return undefined;
  return { name, postgres: { ...postgres, host: postgresHost }, api: { ...api, host: apiHost } };
}
