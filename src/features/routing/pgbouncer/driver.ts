// Keeps one PgBouncer pointed at the primary, and pauses it when the leader asks.
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { type HostPort, hostPortText } from '../../../config/values/address.ts';
import { ROUTING_ERRORS } from '../../../errors/features/routing.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import {
  type ClientUsage,
  clientUsage,
  type DriverContext,
  LOAD_INTERVAL_MS,
  routingProblem,
  type ProxyDriver,
} from '../driver.ts';
import { routedMembers, runningPrimary } from '../members.ts';
import { currentHold, currentNotice, reconnectRequests, registeredProxies } from '../records.ts';
import type { ProxyIdentity, ProxyReport } from '../status.ts';
import { AuthFileWatch } from './auth-file-watch.ts';
import { ClientGroups } from './client-groups.ts';
import { AdminConsole, type ConsoleLogin } from './console.ts';
import { pointFileAt } from './databases-file.ts';
import { Pause, type PauseOptions } from './pause.ts';
import { machineMs, readPauseRecord } from './pause-record.ts';
import { Preparation } from './preparation.ts';
import { StalledPools } from './stalled-pools.ts';

export interface PgbouncerSettings extends ConsoleLogin {
  readonly databasesFile: string | undefined;
  readonly pauseFile?: string | undefined;
}

/** How long an HAProxy without a router needs to find the primary: another member, or the same one after a restart. */
const CHECKS_MS = { newLeader: 7_000, sameLeader: 1_000 };
const RETRY_MS = 100;
/** Not zero, because it stays in effect until a reload if the router dies between two commands. */
const SHORT_RETRY_S = 0.005;

type Queue = ClientUsage &
  Pick<ProxyReport, 'waiting' | 'longestWaitSeconds' | 'stalledSeconds' | 'waitTimeoutSeconds' | 'largestClientGroup'>;

export class PgbouncerDriver implements ProxyDriver {
  readonly identity: ProxyIdentity;
  readonly #databasesFile: string | undefined;
  readonly #context: DriverContext;
  readonly #pauseOptions: PauseOptions;
  readonly #authFile = new AuthFileWatch();
  readonly #stalls = new StalledPools();
  readonly #groups = new ClientGroups();
  #admin: AdminConsole | undefined;
  #pause: Pause | undefined;
  /** The request that was last taken up. Undefined until the record of an earlier router has been read. */
  #lastHoldId: string | undefined;
  #primarySinceMs: number | undefined;
  /** The primary that new connections reached at the last sync: empty if none, and undefined before the first sync. */
  #reached: string | undefined;
  /** The value of server_login_retry that has yet to be restored. */
  #loginRetryS: number | undefined;
  #upstreams: ReadonlySet<string> = new Set();
  #haproxyPid: number | undefined;
  #reconnects: readonly string[] = [];
  #queue: Queue = {};
  #queueReadMs = -Infinity;

  constructor({ databasesFile, pauseFile, ...login }: PgbouncerSettings, context: DriverContext) {
    this.identity = { kind: 'pgbouncer', router: context.name, address: hostPortText(login) };
    this.#databasesFile = databasesFile;
    this.#context = context;
    const hash = createHash('sha256').update(this.identity.address).digest('hex').slice(0, 12);
    this.#pauseOptions = {
      login,
      context,
      preparation: new Preparation(login),
      recordFile: pauseFile ?? join(context.dir, `pause-${hash}.json`),
    };
  }

  async sync(): Promise<ProxyReport> {
    this.#lastHoldId ??= await this.#adopt();
    const { preparation } = this.#pauseOptions;
    await preparation.follow(currentNotice(this.#context.keys));
    this.#takeUpHold();
    const id = this.#pause?.record.id;
    try {
      const admin = await this.#console();
      const report = await this.#route(admin);
      const state = await this.#holdClients(admin, report);
      await this.#useNewRoute(admin, report);
      await this.#leaveOldHaproxy(admin);
      await this.#readQueue(admin, id !== undefined);
      if (id === undefined) await this.#authFile.check(admin, this.#context.clock.bootMs());
      const hold = id === undefined || state === undefined ? undefined : { id, state };
      return { ...report, ...this.#queue, hold, preparedFor: preparation.id, reconnects: await this.#reconnect(admin) };
    } catch (error) {
      const isHolding = id !== undefined && (this.#pause?.leftMs ?? 0) > 0;
      if (isHolding) this.#context.wake(RETRY_MS);
      const hold = isHolding ? ({ id, state: 'failed' } as const) : undefined;
      // Without preparedFor, the leader would not wait for this router to prepare.
      return { problem: routingProblem(error), hold, preparedFor: preparation.id };
    }
  }

  /** Nobody will see the new primary, so clients wait only until HAProxy's checks have found it. */
  async abandon(): Promise<void> {
    await this.#pause?.limitTo(CHECKS_MS.newLeader);
  }

  close(): void {
    this.#admin?.close();
    this.#pauseOptions.preparation.discard();
    this.#pause?.disconnect();
  }

  async #console(): Promise<AdminConsole> {
    if (this.#admin?.isOpen !== true) this.#admin = await AdminConsole.open(this.#pauseOptions.login);
    return this.#admin;
  }

  /** After a failover, PgBouncer would refuse its clients until server_login_retry had passed. */
  async #useNewRoute(admin: AdminConsole, report: ProxyReport): Promise<void> {
    const { view } = this.#context.cluster();
    if (view === undefined) return;
    const primary = runningPrimary(view);
    const before = this.#reached;
    this.#reached = primary !== undefined && this.#reaches(primary, report) ? primary : '';
    if (before !== undefined && this.#reached !== '' && this.#reached !== before)
      this.#loginRetryS ??= await admin.setting('server_login_retry');
    if (this.#loginRetryS === undefined) return;
    // Between any two commands, PgBouncer opens connections for its waiting clients.
    for (const seconds of [SHORT_RETRY_S, this.#loginRetryS])
      await admin.query(`SET server_login_retry = '${seconds}'`);
    this.#loginRetryS = undefined;
  }

  /** After a reload, the old process keeps its connections but no longer closes them when their server fails. */
  async #leaveOldHaproxy(admin: AdminConsole): Promise<void> {
    const { pid, isReady } = this.#context.localHaproxy() ?? {};
    if (pid === undefined || isReady !== true || this.#databasesFile !== undefined) return;
    // At the router's start too, because it may have missed a reload.
    if (pid !== this.#haproxyPid) await admin.query('RECONNECT');
    this.#haproxyPid = pid;
  }

  /** PgBouncer closes each server connection when its transaction has ended, so no client notices. */
  async #reconnect(admin: AdminConsole): Promise<ProxyReport['reconnects']> {
    const requests = reconnectRequests(this.#context.keys);
    if (requests.some((id) => !this.#reconnects.includes(id))) await admin.query('RECONNECT');
    this.#reconnects = requests;
    return requests.length === 0 ? undefined : requests;
  }

  /** Clients that a planned stop holds are not a queue, and neither are they just after it. */
  async #readQueue(admin: AdminConsole, isHolding: boolean): Promise<void> {
    const nowMs = this.#context.clock.bootMs();
    if (!isHolding && nowMs - this.#queueReadMs < LOAD_INTERVAL_MS) return;
    if (isHolding) this.#stalls.reset();
    this.#queue = isHolding ? {} : await readQueue(admin, this.#stalls, this.#groups, nowMs);
    this.#queueReadMs = nowMs;
  }

  /** Continues the pause of a router that died. Returns the id of its request. */
  async #adopt(): Promise<string> {
    const record = await readPauseRecord(this.#pauseOptions.recordFile);
    if (record?.isOver === false) {
      // The record may be from before a reboot.
      const untilMs = Math.min(record.untilMs, machineMs() + record.pauseMs);
      this.#pause = new Pause({ ...record, untilMs }, this.#pauseOptions, true);
    }
    return record?.id ?? '';
  }

  #takeUpHold(): void {
    const hold = currentHold(this.#context.keys);
    if (hold === undefined || hold.id === this.#lastHoldId || !this.#isRequested(hold.id)) return;
    const untilMs = machineMs() + hold.pauseMs;
    this.#pause?.disconnect();
    this.#pause = new Pause({ ...hold, untilMs, isOver: false }, this.#pauseOptions, this.#pause?.isOurs ?? false);
    this.#lastHoldId = hold.id;
    this.#context.log.log('INFO', 'pausing PgBouncer for a planned stop of the primary');
  }

  #isRequested(id: string): boolean {
    const hold = currentHold(this.#context.keys);
    return hold?.id === id && hold.term === this.#context.cluster().view?.leader?.term;
  }

  /** Returns the state of the pause, if there still is one. */
  async #holdClients(admin: AdminConsole, report: ProxyReport): Promise<'draining' | 'paused' | undefined> {
    const pause = this.#pause;
    if (pause === undefined) return undefined;
    const waitMs = this.#untilReadyMs(pause, report);
    if (waitMs > 0 && pause.leftMs > 0) {
      this.#context.wake(Math.min(waitMs, pause.leftMs));
      return pause.maintain(admin);
    }
    await pause.end(admin);
    this.#pause = undefined;
    const problem = waitMs > 0 ? ROUTING_ERRORS.pauseExpired() : undefined;
    if (problem === undefined) this.#context.log.log('INFO', 'the primary is ready; PgBouncer no longer holds clients');
    else this.#context.publish({ kind: 'routing.pause_expired', level: 'WARNING', text: problem.message, problem });
    return undefined;
  }

  /** The time until new connections are known to reach a running primary. */
  #untilReadyMs({ record }: Pause, report: ProxyReport): number {
    const { view } = this.#context.cluster();
    const primary = this.#isRequested(record.id) ? undefined : view && runningPrimary(view);
    const nowMs = this.#context.clock.bootMs();
    if (primary === undefined) {
      this.#primarySinceMs = undefined;
      return Infinity;
    }
    this.#primarySinceMs ??= nowMs;
    if (this.#reaches(primary, report)) return 0;
    if (this.#databasesFile !== undefined) return Infinity;
    return this.#primarySinceMs + CHECKS_MS[view?.leader?.term === record.term ? 'sameLeader' : 'newLeader'] - nowMs;
  }

  /** PgBouncer is assumed to use the HAProxy on its own machine, if there is one. */
  #reaches(primary: string, report: ProxyReport): boolean {
    if (this.#databasesFile !== undefined) return report.writesTo === primary;
    const own = this.#context.localHaproxy();
    if (own !== undefined) return own.isReady === true && own.writesTo === primary;
    const all = registeredProxies(this.#context.keys).filter(({ kind }) => kind === 'haproxy');
    const local = all.filter(({ router }) => router === this.identity.router);
    const used = local.length > 0 ? local : all;
    return used.length > 0 && used.every((it) => it.state !== 'offline' && it.isReady && it.writesTo === primary);
  }

  /** A problem with the file is returned, not thrown, because it must not prevent a pause or its end. */
  async #route(admin: AdminConsole): Promise<ProxyReport> {
    const { view, isCurrent } = this.#context.cluster();
    const members = view === undefined ? [] : routedMembers(view);
    const primary = members.find(({ name }) => isCurrent && name === (view && runningPrimary(view)));
    const problem =
      primary === undefined || this.#databasesFile === undefined
        ? undefined
        : await repoint(admin, this.#databasesFile, primary.postgres).then(() => undefined, routingProblem);
    // Without a databases file the addresses decide nothing, so a pause and its end do not wait for them.
    if (this.#pause === undefined || this.#databasesFile !== undefined)
      this.#upstreams = new Set((await readDatabases(admin)).values());
    const upstreams = this.#upstreams;
    const reached = members.filter(({ postgres }) => upstreams.has(hostPortText(postgres)));
    const writesTo = (problem === undefined && reached.find((member) => member === primary)) || reached[0];
    return { upstream: [...upstreams].join(', ') || undefined, writesTo: writesTo?.name, problem };
  }
}

/** RELOAD reports success even for a broken file, so the result is read back. */
async function repoint(admin: AdminConsole, file: string, target: HostPort): Promise<void> {
  const { isChanged, names } = await pointFileAt(file, target);
  const mismatch = async (): Promise<string | undefined> => {
    const databases = await readDatabases(admin);
    const name = names.find((it) => it !== '*' && databases.get(it) !== hostPortText(target));
    if (name === undefined) return undefined;
    return `database ${name} ${databases.has(name) ? `still points at ${databases.get(name)}` : 'is missing'}`;
  };
  if (!isChanged && (await mismatch()) === undefined) return;
  await admin.query('RELOAD');
  const detail = await mismatch();
  if (detail !== undefined) throw new KornakError(ROUTING_ERRORS.reloadIneffective({ file, detail }));
}

/** The address of each database, by name. */
async function readDatabases(admin: AdminConsole): Promise<ReadonlyMap<string, string>> {
  const rows = await admin.query('SHOW DATABASES');
  return new Map(
    rows.flatMap(({ name, host, port }) =>
      typeof host === 'string' ? [[String(name), hostPortText({ host, port: Number(port) })] as const] : [],
    ),
  );
}

async function readQueue(
  admin: AdminConsole,
  stalls: StalledPools,
  groups: ClientGroups,
  nowMs: number,
): Promise<Queue> {
  const pools = await admin.query('SHOW POOLS');
  const [timeout, clientsMax] = await admin.settings('query_wait_timeout', 'max_client_conn');
  const clients = (await admin.query('SHOW LISTS')).find(({ list }) => list === 'used_clients')?.['items'];
  const usage = clientUsage(Number(clients), Number(clientsMax));
  return {
    ...usage,
    largestClientGroup: await groups.largest(admin, usage, nowMs),
    waitTimeoutSeconds: timeout === undefined ? undefined : Math.ceil(timeout),
    waiting: pools.reduce((sum, pool) => sum + Number(pool['cl_waiting']), 0),
    stalledSeconds: await stalls.read(admin, pools, nowMs),
    longestWaitSeconds: pools.reduce((longest, pool) => Math.max(longest, Number(pool['maxwait'])), 0),
  };
}
