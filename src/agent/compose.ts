// Wires the adapters together. No other module knows all of them.
import { setTimeout as sleep } from 'node:timers/promises';
import type { ApiSettings } from '../api/api-settings.ts';
import { type ApiClientOptions, loadTrust, trust } from '../api/client.ts';
import { type ApiServer, createApiServer } from '../api/server.ts';
import { Operations } from '../client/record/operations.ts';
import type { ConfigDocument } from '../config/sources/config-document.ts';
import { featureRefusals } from '../config/features/feature-settings.ts';
import type { LocalConfig } from '../config/local-config.ts';
import { peerAccessOf } from '../config/peer-access.ts';
import { unusedDynamicKeys } from '../config/review/unused-dynamic-keys.ts';
import { hasCode, reasonOf } from '../core/basics/thrown.ts';
import { decide } from '../core/decide/decide.ts';
import { keysBelow } from '../core/layout/keys.ts';
import type { JsonRecord } from '../core/basics/json-record.ts';
import type { LocalPostgres } from '../core/model/local-postgres.ts';
import { HOLD_INCOMPLETE } from '../core/operations/leader-change.ts';
import type { SettingMap } from '../core/settings/read-settings.ts';
import { AGENT_ERRORS } from '../errors/agent.ts';
import type { Clock } from '../ports/clock.ts';
import type { ConfigApi } from '../ports/config-api.ts';
import type { FeatureApi } from '../ports/feature-api.ts';
import type { RuntimeApi } from '../ports/runtime-api.ts';
import { LocalServer } from '../postgres/local-server.ts';
import type { PostgresOptions } from '../postgres/access/base/options.ts';
import { ServedAddress } from '../postgres/access/processes/served-address.ts';
import { MemoryLimiter } from '../postgres/jobs/server/memory-limiter.ts';
import { localPlace } from '../postgres/access/sql/sql-places.ts';
import { CrashWatch } from '../postgres/observe/health/crash-watch.ts';
import { createRuntime, type Runtime } from '../runtime/runtime.ts';
import { AuditTrail } from '../store/audit-trail.ts';
import type { EtcdStore } from '../store/etcd-store.ts';
import { CallbackRunner } from './callbacks/callback-runner.ts';
import { EtcdLeaderMover } from './etcd-leader-mover.ts';
import { followMembers } from './etcd-members.ts';
import { watchEtcdSpace } from './etcd-space.ts';
import { ClientHold } from './features/client-hold.ts';
import { composeFeatures } from './features/compose-features.ts';
import type { FeatureHost } from './features/feature-host.ts';
import { GuardClient } from './guard/guard-client.ts';
import { HttpPeers } from './http-peers.ts';
import type { AgentLog } from './log/agent-log.ts';
import { keepRotatingServerLog } from './log/rotate-server-log.ts';
import { contractVersion } from './member-version.ts';
import { awaitRunningCluster, lacksCluster } from './upstream-check.ts';
import { checkName } from './name-check.ts';
import { storedConfig } from './open-store.ts';
import type { Place } from './prepare.ts';
import { refuseOldMembers } from './release-check.ts';
import { Refusal } from '../system/refusal.ts';
import { guardProgram } from './own-programs.ts';
import { serviceStatusReporter } from './service-status.ts';
import { withBackups } from './settings/backup-options.ts';
import { configApiOf } from './settings/config-api.ts';
import type { LiveConfig } from './settings/live-config.ts';
import { updateFingerprint } from './settings/login-fingerprint.ts';
import { selfOf } from './settings/self-of.ts';
import { serverOptions } from './settings/server-options.ts';
import { SettingsGate } from './settings/settings-gate.ts';
import { settingsKeeper } from './settings/settings-keeper.ts';
import { TriedSettings } from './settings/tried-settings.ts';
import { viewOf } from './settings/view-of.ts';
import { hasGranted, GrantStateFile } from './grant-state-file.ts';
import { DeviceWatchdog } from './watchdog/device-watchdog.ts';
import { loadIoctl } from './watchdog/native-ioctl.ts';
import { systemRandom } from './system-random.ts';
import type { HandOver } from './renew-first.ts';
import { recordSwitchovers } from './switchover-recorder.ts';
import { refuseRenamedStandby } from './takeover-check.ts';
import { awaitPatroniStopped } from './migration-check.ts';
import type { ConfigMove } from '../system/upgrade-file.ts';
import { memberPauseProblem } from '../core/settings/pause-tolerance.ts';
import { decodeDynamicConfig } from '../core/settings/dynamic-config.ts';

export interface Agent {
  readonly runtime: Runtime;
  /** Waits for etcd, checks the member name and the PostgreSQL login, starts the REST API and then the HA loop. */
  start(isOver: () => boolean): Promise<void>;
  /** Wraps a reload, so that a restart waits for it. */
  readonly duringReload: SettingsGate['duringReload'];
  /** Applies a reloaded local configuration. If it rejects, nothing has changed. */
  readonly reconfigure: (document: ConfigDocument) => Promise<void>;
  /** Called after a shutdown, which releases the leader lock without waiting for the archiver. */
  awaitArchiver(): Promise<void>;
  /** Releases all resources. PostgreSQL and the guard keep running. */
  close(): Promise<void>;
}

const firstLookMs = 5_000;
/** How long an exiting agent waits for its last callbacks. */
const callbacksEndMs = 10_000;

export interface Owner {
  readonly onExit: (code: number, why: string) => void;
  readonly onReload: () => void;
}

/** The parts that exist before `compose` runs. */
export interface InitialState {
  readonly live: LiveConfig;
  /** The files that a reload reads. */
  readonly configPaths: readonly string[];
  /** Written to etcd if it has no dynamic configuration. */
  readonly initialConfig: SettingMap;
  readonly hasKeptConfig: boolean;
  readonly store: EtcdStore;
  readonly clock: Clock;
  readonly place: Place;
  readonly log: AgentLog;
  readonly handOver: HandOver;
}

export function compose(initial: InitialState, owner: Owner): Agent {
  const { live, store, clock, place, log, initialConfig, hasKeptConfig } = initial;
  const around = { ...place, clock, served: new ServedAddress(), log: log.of('postgresql') };
  const tried = new TriedSettings(live, around, log.of('config'));
  const wake = (): void => runtime.wake('settings were tested');
  const gate = new SettingsGate({ live, tried, log: log.of('config'), wake });
  const crashes: CrashWatch = new CrashWatch({ ...around, fencedMs: () => lastFenceMs(runtime.runtimeApi) });
  const postgres = viewOf(
    () => [live.now, gate.leadsStandby],
    () => ({
      ...withBackups(serverOptions(live.now, around, gate.leadsStandby), live.outcome),
      misspelledFiles: live.outcome.document.misspelledFiles,
      onConfigMove: (move: ConfigMove) => live.moveConfig(move),
      onExit: (pid: number, signal: NodeJS.Signals | undefined) => void crashes.noteExit(pid, signal),
      holdClients: (isForced: boolean) => hold.begin(isForced),
    }),
  );
  const ports = portsOf(initial, postgres);
  const features = composeFeatures({ ...initial, postgres, log: log.of('features') }, () => runtime.runtimeApi);
  const hold: ClientHold = clientHoldOf(initial, features, () => runtime.standBack());
  const runtime: Runtime = createRuntime(ports, {
    self: selfOf(live, gate, { initialConfig, hasKeptConfig, ...place.takeover }, features),
    keys: keysBelow(live.now.storePrefix),
    decide,
    reviewConfig: unusedDynamicKeys,
    refuseConfig: (shared) => refusalsOn(live, shared),
    ...owner,
  });
  const { runtimeApi } = runtime;
  runtimeApi.onSnapshot((snapshot) => gate.look(snapshot));
  runtimeApi.onSnapshot(settingsKeeper(live, tried, place, log.of('config')));
  informOthers(initial, runtimeApi, features, hold);
  const switchovers = recordSwitchovers(initial, runtimeApi);
  const api = apiOf(initial, runtime, configApiOf(live, tried, runtimeApi), features);
  return {
    runtime,
    async start(isOver) {
      watchServer(crashes, new MemoryLimiter({ ...around, place: () => localPlace(postgres) }), runtimeApi, isOver);
      const { found, isAwaited } = await checkBeforeStart(initial, ports, postgres, isOver);
      await gate.begin(found, isAwaited);
      if (isOver()) return;
      await listen(api, live.now);
      await initial.handOver();
      if (isOver()) return;
      runtime.start();
    },
    duringReload: (reload) => gate.duringReload(reload),
    async reconfigure(document) {
      await putInEffect(initial, document, api, ports.peers);
      gate.reloaded();
      features.wake();
    },
    awaitArchiver: () => ports.postgres.awaitArchiver(),
    async close() {
      for (const part of [features, switchovers]) part.close();
      await Promise.all([api.close(), ports.callbacks.close(callbacksEndMs)]);
      for (const part of [ports.postgres, ports.guard, store]) part.close();
    },
  };
}

function watchServer(crashes: CrashWatch, limiter: MemoryLimiter, runtimeApi: RuntimeApi, isOver: () => boolean): void {
  const server = () => {
    const { observation, config } = runtimeApi.snapshot() ?? {};
    const { postmaster, sql } = observation?.postgres ?? {};
    return { postmaster, isAnswering: sql?.kind === 'seen', limit: config?.sessionMemoryLimit };
  };
  void crashes.run(() => server().postmaster, isOver);
  void limiter.run(server, isOver);
}

/** If the guard was faster than the agent, only the loss of the lease is reported. */
function lastFenceMs(runtimeApi: RuntimeApi): number | undefined {
  return runtimeApi.snapshot()?.events.findLast(({ kind }) => kind === 'postgres.fenced' || kind === 'leader.lost')
    ?.atMs;
}

function placeEtcdLeader({ live, store, clock, log }: InitialState, runtimeApi: RuntimeApi): void {
  const keys = keysBelow(live.now.storePrefix);
  const operations = new Operations(store, keys, clock, { member: live.now.name, requestedBy: 'the agent' });
  const isEnabled = (): boolean => live.now.kornak.movesEtcdLeader;
  const mover = new EtcdLeaderMover({
    isEnabled,
    etcd: store.leadership,
    store,
    keys,
    operations,
    clock,
    log: log.of('dcs'),
  });
  runtimeApi.onSnapshot(({ observation }) => mover.look(observation));
}

function clientHoldOf(
  { live, store, clock, log }: InitialState,
  features: FeatureHost,
  standBack: () => Promise<void>,
): ClientHold {
  const keys = keysBelow(live.now.storePrefix);
  const events = new AuditTrail<JsonRecord & { readonly wallAt: string }>(store, keys.featureEvents);
  const event = { kind: HOLD_INCOMPLETE, member: live.now.name, rule: 'routing', level: 'WARNING' };
  return new ClientHold({
    features,
    store,
    clock,
    keys,
    standBack,
    recordUnheld: ({ message: text, code, hint }) =>
      void events.add({ ...event, wallAt: clock.wallAt(), text, code, hint }),
    sources: () => ({ local: live.outcome.document.map, shared: live.outcome.shared }),
    log: log.of('features'),
  });
}

function informOthers(initial: InitialState, runtimeApi: RuntimeApi, features: FeatureHost, hold: ClientHold): void {
  runtimeApi.onSnapshot(() => features.wake());
  runtimeApi.onSnapshot((snapshot) => hold.look(snapshot));
  runtimeApi.onSnapshot(serviceStatusReporter(initial.live.now.scope));
  placeEtcdLeader(initial, runtimeApi);
}

function apiOf(
  { live, store, log }: InitialState,
  runtime: Runtime,
  configApi: ConfigApi,
  features: FeatureApi,
): ApiServer {
  const { scope, name, storePrefix } = live.now;
  const trail = new AuditTrail(store, keysBelow(storePrefix).audit);
  return createApiServer(runtime.runtimeApi, {
    ...apiSettings(live.now),
    scope,
    name,
    configApi,
    features,
    log: log.of('api'),
    logBacklog: () => log.backlog(),
    recentLog: () => log.recent.list(),
    onAudit(entry) {
      // This answer is sent in the middle of the clients' wait, and the entry of its request is already stored.
      const isInPause = entry.kind === 'request.answered' && entry.request?.route === 'POST /switchover';
      void (isInPause ? runtime.standBack().then(() => trail.add(entry)) : trail.add(entry));
    },
  });
}

function portsOf({ live, store, clock, place: { dataDir, stateDir }, log }: InitialState, options: PostgresOptions) {
  const watchdogLog = log.of('watchdog');
  const note = (text: string): void => watchdogLog.log('WARNING', text);
  return {
    store,
    postgres: new LocalServer(options),
    guard: new GuardClient({ dataDir, stateDir, program: guardProgram }, (text, level, fields) =>
      watchdogLog.log(level, text, fields),
    ),
    grantFile: new GrantStateFile(stateDir),
    peers: new HttpPeers(clock, checkedAccess(live.now)),
    clock,
    random: systemRandom,
    log: log.of('ha'),
    callbacks: new CallbackRunner(live, log.of('postgresql')),
    watchdog: new DeviceWatchdog({ wanted: () => live.now.watchdog, ioctl: loadIoctl, note }),
  };
}

async function checkBeforeStart(
  initial: InitialState,
  ports: ReturnType<typeof portsOf>,
  postgres: PostgresOptions,
  isOver: () => boolean,
): Promise<{ readonly found: LocalPostgres; readonly isAwaited: boolean }> {
  const { live, store, clock, log } = initial;
  const { storePrefix, name } = live.now;
  void followMembers({ store, etcd: live.now.etcd, clock, log: log.of('dcs'), isOver });
  void watchEtcdSpace({ store, ownKey: keysBelow(storePrefix).events, log: log.of('dcs'), isOver });
  void keepRotatingServerLog(initial.place.stateDir, log.of('postgresql'), isOver);
  await refuseWithoutWatchdog(live.now);
  // An agent with an active failsafe grant was a member seconds ago, and a leader without etcd is waiting for its response.
  // That does not hold if this is a new etcd, which has answered without knowing the cluster.
  const [found, isAwaited] = await Promise.all([
    ports.postgres.observe(firstLookMs),
    hasGranted(ports.grantFile, clock).then(async (has) => has && !(await lacksCluster(store, storePrefix))),
    updateFingerprint(live),
  ]);
  refuseLogin(found);
  if (isAwaited) return { found, isAwaited };
  const check = { log: log.of('dcs'), access: ports.peers.access, sleep };
  const readAgain = () => checkName({ ...check, store, storePrefix, name, isOver });
  await refuseOldMembers(await readAgain(), { ...check, readAgain, isPostgresRunning: found.postmaster !== undefined });
  await checkEtcd(initial, postgres, found, isOver);
  return { found, isAwaited };
}

/** Loads the current dynamic configuration, and checks that it is safe to manage the local server through this etcd. */
async function checkEtcd(
  { live, store, log, place, initialConfig }: InitialState,
  postgres: PostgresOptions,
  found: LocalPostgres,
  isOver: () => boolean,
): Promise<void> {
  await awaitPatroniStopped(store, live.now, log.of('dcs'), { ...place.takeover, isOver });
  const stored = await storedConfig(store, live.now, firstLookMs);
  // A standby cluster's upstream is another cluster, and rule F04 refuses a running server that no agent has managed.
  const isRemote = decodeDynamicConfig(stored ?? initialConfig).config.standbyCluster !== undefined;
  const mayWait = !isRemote && place.takeover.unmanagedPid === undefined;
  const around = { store, storePrefix: live.now.storePrefix, log: log.of('dcs'), isOver };
  const hasWaited = mayWait && (await awaitRunningCluster(postgres, found, around));
  const shared = hasWaited ? await storedConfig(store, live.now, firstLookMs) : stored;
  if (shared !== undefined) live.take({ shared });
  await refuseRenamedStandby(postgres, place.takeover, decodeDynamicConfig(shared ?? initialConfig).config);
}

/** The steps that can fail come first. */
async function putInEffect(
  { live, store, log }: InitialState,
  document: ConfigDocument,
  api: ApiServer,
  peers: HttpPeers,
): Promise<void> {
  const { config } = live.outcomeOf({ document });
  const access = peerAccessOf(config);
  await loadTrust(access).catch(refuseClientTls);
  await api.reconfigure(apiSettings(config));
  live.take({ document });
  peers.access = access;
  store.logInAs({ username: config.etcd.username, password: config.etcd.password?.reveal() });
  log.configure(config.log);
  for (const text of live.outcome.warnings) log.of('config').log('WARNING', text);
  await updateFingerprint(live);
}

/** Reads the TLS files synchronously, so it is for startup only. */
function checkedAccess(config: LocalConfig): ApiClientOptions {
  const access = peerAccessOf(config);
  try {
    trust(access);
    return access;
  } catch (error) {
    return refuseClientTls(error);
  }
}

function refuseClientTls(error: unknown): never {
  throw new Refusal(AGENT_ERRORS.clientTlsUnusable({ detail: reasonOf(error) }));
}

function apiSettings({ restapi }: LocalConfig): ApiSettings {
  const tokens = { original: 'Kornak', minimal: `Patroni/${contractVersion}`, productonly: 'Patroni' };
  return { ...restapi, extraHeaders: { Server: tokens[restapi.serverTokens], ...restapi.extraHeaders } };
}

async function listen(api: ApiServer, { restapi }: LocalConfig): Promise<void> {
  try {
    await api.start();
  } catch (error) {
    const { host, port } = restapi.listen;
    const detail = reasonOf(error);
    if (hasCode(error, 'EADDRNOTAVAIL')) throw new Refusal(AGENT_ERRORS.addressGone({ host }));
    const isSocketError =
      error instanceof Error && 'syscall' in error && (error.syscall === 'listen' || error.syscall === 'getaddrinfo');
    throw new Refusal(
      isSocketError
        ? AGENT_ERRORS.apiListenFailed({ address: `${host}:${port}`, detail })
        : AGENT_ERRORS.apiTlsUnusable({ detail }),
    );
  }
}

/** A member that requires a watchdog but can never use one could never become leader. */
async function refuseWithoutWatchdog({ watchdog }: LocalConfig): Promise<void> {
  if (watchdog.mode !== 'required' || watchdog.driver === 'testing') return;
  const ioctl = await loadIoctl();
  if (ioctl.kind === 'failed') throw new Refusal(AGENT_ERRORS.watchdogUnavailable({ reason: ioctl.why }));
}

/** Detects a rejected login on a running server at startup, before this member is needed as leader. */
function refuseLogin({ loginRefused, sql }: LocalPostgres): void {
  if (loginRefused !== undefined && sql.kind !== 'seen')
    throw new Refusal(AGENT_ERRORS.postgresLoginRefused({ detail: sql.why }));
}

/** The errors in a dynamic configuration that the core cannot find, including its conflicts with this member's file. */
function refusalsOn(live: LiveConfig, shared: unknown): readonly string[] {
  const pause = memberPauseProblem(decodeDynamicConfig(shared).config, live.now);
  return [...featureRefusals(shared), ...(pause === undefined ? [] : [pause])];
}
