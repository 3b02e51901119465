// Keeps one HAProxy up to date through its runtime socket.
import type { ClusterView } from '../../../core/model/cluster.ts';
import { ROUTING_ERRORS } from '../../../errors/features/routing.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import type { Problem } from '../../../errors/problem.ts';
import { type ClientUsage, type DriverContext, LOAD_INTERVAL_MS, routingProblem, type ProxyDriver } from '../driver.ts';
import { routedMembers, runningPrimary } from '../members.ts';
import { currentNotice } from '../records.ts';
import type { ProxyIdentity, ProxyReport } from '../status.ts';
import { BACKENDS, CHECK_OPTIONS, LOCAL_BACKEND } from './config.ts';
import { LoginHold } from './login-hold.ts';
import { ATTEMPT_MS } from './login-wait.ts';
import { NameCache } from './name-cache.ts';
import {
  addCommands,
  healthCommands,
  keepCommands,
  memberOf,
  missingServers,
  moveCommands,
  pathOf,
  removeCommands,
  type Situation,
  writeServerOf,
} from './plan.ts';
import { readServerOptions, readWorker, runCommands, type Server, takesConnections } from './runtime-socket.ts';
import { SilentAgents } from './silent-agents.ts';

export interface HaproxySettings {
  readonly socket: string;
  readonly removeAfterMs: number;
}

/** Longer than the interval of the checks, after which they have seen a change too. */
const RECENT_MS = 3_000;
/** How long a former primary drains before its sessions end. */
const DRAIN_MS = ATTEMPT_MS.oneSite + 20;
/** A check that passes admits logins again, so a hold is renewed this often until PostgreSQL has stopped. */
const RENEW_HOLD_MS = 40;

export class HaproxyDriver implements ProxyDriver {
  readonly identity: ProxyIdentity;
  readonly #settings: HaproxySettings;
  readonly #context: DriverContext;
  readonly #names = new NameCache();
  readonly #silentAgents: SilentAgents;
  readonly #loginHold = new LoginHold();
  #noticeId = '';
  #pid: number | undefined;
  #load: { readonly usage: ClientUsage; readonly atMs: number } = { usage: {}, atMs: -Infinity };
  #roles = { text: '', sinceMs: 0 };
  #primary: { readonly text: string; readonly sinceMs: number } | undefined;
  /** Since when each server has had no member and has been down. */
  #absentSinceMs = new Map<string, number>();
  /** When each draining server for writes may go down. */
  #drainedAtMs = new Map<string, number>();
  #loginWait: Situation['loginWait'];

  constructor(settings: HaproxySettings, context: DriverContext) {
    this.identity = { kind: 'haproxy', router: context.name, address: settings.socket };
    this.#settings = settings;
    this.#context = context;
    this.#silentAgents = new SilentAgents(context);
  }

  async sync(): Promise<ProxyReport> {
    const servers = await this.#read();
    const { view, isCurrent } = this.#context.cluster();
    if (view === undefined) return {};
    let situation = this.#situation(view, servers);
    const confirmation = this.#silentAgents.confirmation(servers);
    // Without etcd, HAProxy's checks know more than the router does.
    if (!isCurrent) return reportOf(situation);
    const health = [...healthCommands(situation), ...keepCommands(situation, confirmation)];
    if (health.length > 0) {
      await runCommands(this.#settings.socket, health);
      situation = { ...situation, servers: await this.#read() };
    }
    const problem = await this.#updateMembers(situation).then(() => this.#problemIn(situation), routingProblem);
    if (situation.logins === 'hold' && mayPassCheck(situation)) this.#context.wake(RENEW_HOLD_MS);
    return { ...reportOf(situation), ...this.#load.usage, ...this.#answers(), pid: this.#pid, problem };
  }

  #answers(): Pick<ProxyReport, 'preparedFor' | 'holdsLoginsFor'> {
    this.#noticeId = currentNotice(this.#context.keys) ?? this.#noticeId;
    return this.#loginWait === undefined ? {} : { preparedFor: this.#noticeId, holdsLoginsFor: this.#loginHold.id };
  }

  async #read(): Promise<readonly Server[]> {
    const { pid, usage, servers: all, waitServer } = await readWorker(this.#settings.socket);
    this.#pid = pid;
    const atMs = this.#context.clock.bootMs();
    if (atMs - this.#load.atMs >= LOAD_INTERVAL_MS) this.#load = { usage, atMs };
    const servers = all.filter(({ backend }) => [BACKENDS.write, BACKENDS.read, LOCAL_BACKEND].includes(backend));
    this.#loginWait = waitServer && { server: waitServer, drainedPaths: this.#drainedPaths(servers, atMs) };
    if (servers.some(({ backend }) => backend === BACKENDS.write)) return servers;
    throw new KornakError(ROUTING_ERRORS.backendMissing({ backend: BACKENDS.write }));
  }

  /** Also schedules a sync for the end of the next drain. */
  #drainedPaths(servers: readonly Server[], nowMs: number): readonly string[] {
    const paths = servers.filter((it) => it.backend === BACKENDS.write && it.isDraining).map(pathOf);
    const ends = paths.map((path) => [path, this.#drainedAtMs.get(path) ?? nowMs + DRAIN_MS] as const);
    this.#drainedAtMs = new Map(ends);
    const waitsMs = ends.map(([, atMs]) => atMs - nowMs).filter((ms) => ms > 0);
    if (waitsMs.length > 0) this.#context.wake(Math.min(...waitsMs));
    return ends.filter(([, atMs]) => atMs <= nowMs).map(([path]) => path);
  }

  #situation(view: ClusterView, servers: readonly Server[]): Situation {
    const nowMs = this.#context.clock.bootMs();
    const text = JSON.stringify([view.leader, view.members.map(({ name, data }) => [name, data.role, data.state])]);
    if (text !== this.#roles.text) this.#roles = { text, sinceMs: nowMs };
    const primary = JSON.stringify([view.leader?.term, runningPrimary(view)]);
    // The primary that a starting router finds is not new.
    this.#primary ??= { text: primary, sinceMs: -Infinity };
    if (primary !== this.#primary.text) this.#primary = { text: primary, sinceMs: nowMs };
    const members = routedMembers(view);
    this.#names.keepOnly(members.flatMap(({ postgres, api }) => [postgres.host, api.host]));
    const isChangeRecent = nowMs - this.#roles.sinceMs < RECENT_MS;
    const isPrimaryNew = nowMs - this.#primary.sinceMs < RECENT_MS;
    return {
      view,
      members,
      servers,
      resolve: (host) => this.#names.resolve(host),
      isChangeRecent,
      isPrimaryNew,
      loginWait: this.#loginWait,
      logins: this.#loginWait && this.#loginHold.next(this.#context.keys, view, nowMs),
    };
  }

  async #updateMembers(situation: Situation): Promise<void> {
    const options = async (): Promise<string> => (await readServerOptions(this.#settings.socket)) ?? CHECK_OPTIONS;
    if (moveCommands(situation).length > 0) await this.#move(situation, await options());
    for (const missing of missingServers(situation)) {
      const text = `added member ${missing.member.name} to HAProxy backend ${missing.backend}`;
      await this.#change(text, addCommands(missing, await options()));
    }
    for (const server of this.#expiredServers(situation))
      await this.#change(`removed server ${pathOf(server)} from HAProxy`, removeCommands(server));
  }

  /** HAProxy 3.4 refuses to change the address of a check, so the server is replaced there. */
  async #move(situation: Situation, options: string): Promise<void> {
    const text = 'updated the address of a member in HAProxy';
    try {
      await this.#change(text, moveCommands(situation, options));
    } catch (error) {
      const replacing = moveCommands(situation, options, true);
      const isRefused = error instanceof KornakError && error.problem.code === ROUTING_ERRORS.commandRefused.code;
      if (!isRefused || replacing.length === 0) throw error;
      await this.#change(text, replacing);
    }
  }

  async #change(text: string, commands: readonly string[]): Promise<void> {
    await runCommands(this.#settings.socket, commands);
    this.#context.log.log('INFO', text);
    this.#context.wake(100);
  }

  /** A member that is only down keeps its server for a while, so that the checks find it again even if the router dies. */
  #expiredServers(situation: Situation): readonly Server[] {
    const nowMs = this.#context.clock.bootMs();
    const isAbsent = (server: Server): boolean => !server.isUp && memberOf(server, situation) === undefined;
    const absent = runningPrimary(situation.view) === undefined ? [] : situation.servers.filter(isAbsent);
    const sinceMs = (server: Server): number => this.#absentSinceMs.get(pathOf(server)) ?? nowMs;
    this.#absentSinceMs = new Map(absent.map((server) => [pathOf(server), sinceMs(server)]));
    return absent.filter((server) => nowMs - sinceMs(server) >= this.#settings.removeAfterMs);
  }

  #problemIn(situation: Situation): Problem | undefined {
    for (const { name, postgres, api } of situation.members) {
      const detail = this.#names.errorOf(postgres.host) ?? this.#names.errorOf(api.host);
      if (detail !== undefined) return ROUTING_ERRORS.nameUnresolved({ member: name, detail });
    }
    const member = runningPrimary(situation.view);
    const server = writeServerOf(member, situation);
    if (member === undefined || server === undefined || (server.isUp && !server.isDisabled)) return undefined;
    const reason = server.isDisabled ? 'its server is in maintenance or drain mode' : 'its health check fails';
    return ROUTING_ERRORS.primaryNotServed({ member, reason });
  }
}

function mayPassCheck(situation: Situation): boolean {
  const leader = situation.view.members.find(({ name }) => name === situation.view.leader?.name);
  return leader?.data.role === 'primary' && writeServerOf(leader.name, situation)?.lastCheck === 'passed';
}

function reportOf(situation: Situation): ProxyReport {
  const serving = (backend: string): readonly string[] =>
    situation.servers
      .filter((server) => server.backend === backend && takesConnections(server))
      .map((server) => memberOf(server, situation)?.name ?? server.name);
  const writers = serving(BACKENDS.write);
  const readers = [serving(LOCAL_BACKEND), serving(BACKENDS.read)].find((names) => names.length > 0);
  const writesTo = writers.length === 1 ? writers[0] : undefined;
  const isReady = writesTo !== undefined && writesTo === runningPrimary(situation.view);
  return { writesTo, isReady, readsFrom: (readers ?? writers).toSorted() };
}
