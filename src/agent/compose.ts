// Which adapter goes where: the only place that knows all of them.
import { setTimeout as sleep } from 'node:timers/promises';
import type { ApiSettings } from '../api/api-settings.ts';
import { type ApiClientOptions, trust } from '../api/client.ts';
import { type ApiServer, createApiServer } from '../api/server.ts';
import type { ConfigDocument } from '../config/sources/config-document.ts';
import type { LocalConfig } from '../config/local-config.ts';
import { unusedDynamicKeys } from '../config/review/unused-dynamic-keys.ts';
import { decide } from '../core/decide/decide.ts';
import { keysBelow } from '../core/layout/keys.ts';
import type { LocalPostgres } from '../core/model/local-postgres.ts';
import type { SettingMap } from '../core/settings/read-settings.ts';
import type { Clock } from '../ports/clock.ts';
import type { ConfigApi } from '../ports/config-api.ts';
import type { RuntimeApi } from '../ports/runtime-api.ts';
import { reasonOf } from '../postgres/job-failure.ts';
import { LocalServer } from '../postgres/local-server.ts';
import type { PostgresOptions } from '../postgres/options.ts';
import { ServedAddress } from '../postgres/control/served-address.ts';
import { createRuntime, type Runtime } from '../runtime/runtime.ts';
import { AuditTrail } from '../store/audit-trail.ts';
import type { EtcdStore } from '../store/etcd-store.ts';
import { CallbackRunner } from './callbacks/callback-runner.ts';
import { followMembers } from './etcd-members.ts';
import { watchEtcdSpace } from './etcd-space.ts';
import { GuardClient } from './guard/guard-client.ts';
import { HttpPeers } from './http-peers.ts';
import type { AgentLog } from './log/agent-log.ts';
import { contractVersion } from './member-version.ts';
import { checkName } from './name-check.ts';
import { storedConfig } from './open-store.ts';
import type { Place } from './prepare.ts';
import { Refusal } from '../system/refusal.ts';
import { guardProgram } from './own-programs.ts';
import { configApiOf } from './settings/config-api.ts';
import type { LiveConfig } from './settings/live-config.ts';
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

export interface Agent {
  readonly runtime: Runtime;
  /** Waits for the store, refuses a name or a server that is not ours to use, listens, and begins. */
  start(isOver: () => boolean): Promise<void>;
  /** Wraps a reload, so that a restart waits for it. */
  readonly duringReload: SettingsGate['duringReload'];
  /** Puts the own file in force as it was read again. Rejects where that cannot be done, and then nothing has changed. */
  readonly reconfigure: (document: ConfigDocument) => Promise<void>;
  /** After a shutdown, which releases the key without waiting for the archive. */
  awaitArchiver(): Promise<void>;
  /** Lets go of everything; PostgreSQL and the guard go on as they are. */
  close(): Promise<void>;
}

const firstLookMs = 5_000;
/** What a callback of the last stop may still take when the agent ends. */
const callbacksEndMs = 10_000;

export interface Owner {
  readonly onExit: (code: number, why: string) => void;
  readonly onReload: () => void;
}

/** What is there before anything is put together. */
export interface InitialState {
  readonly live: LiveConfig;
  /** What the store is given where it has no dynamic configuration. */
  readonly initialConfig: SettingMap;
  readonly store: EtcdStore;
  readonly clock: Clock;
  readonly place: Place;
  readonly log: AgentLog;
  readonly handOver: HandOver;
}

export function compose(initial: InitialState, owner: Owner): Agent {
  const { live, store, clock, place, log } = initial;
  const { storePrefix } = live.now;
  const around = { ...place, clock, served: new ServedAddress(), log: log.of('postgresql') };
  const tried = new TriedSettings(live, around, log.of('config'));
  const gate = new SettingsGate({
    live,
    tried,
    log: log.of('config'),
    wake: () => runtime.wake('settings were tried'),
  });
  const ports = portsOf(
    initial,
    viewOf(
      () => [live.now, gate.leadsStandby],
      () => serverOptions(live.now, around, gate.leadsStandby),
    ),
  );
  const self = selfOf(live, gate, { initialConfig: initial.initialConfig, unmanagedPid: place.unmanagedPid });
  const runtime = createRuntime(ports, {
    self,
    keys: keysBelow(storePrefix),
    decide,
    reviewConfig: unusedDynamicKeys,
    ...owner,
  });
  const { runtimeApi } = runtime;
  runtimeApi.onSnapshot((snapshot) => gate.look(snapshot));
  runtimeApi.onSnapshot(settingsKeeper(live, tried, place, log.of('config')));
  const api = apiOf(initial, runtimeApi, configApiOf(live, tried, runtimeApi));
  return {
    runtime,
    async start(isOver) {
      void followMembers({ store, etcd: live.now.etcd, clock, log: log.of('dcs'), isOver });
      void watchEtcdSpace({ store, ownKey: keysBelow(live.now.storePrefix).events, log: log.of('dcs'), isOver });
      await refuseWithoutWatchdog(live.now);
      const found = await ports.postgres.observe(firstLookMs);
      refuseLogin(found);
      // Under a promise it was a member seconds ago, and a leader without the store waits for its answer.
      const isAwaited = await hasGranted(ports.grantFile, clock);
      if (!isAwaited) await askStore(initial, ports.peers.access, isOver);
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
    },
    awaitArchiver: () => ports.postgres.awaitArchiver(),
    async close() {
      await Promise.all([api.close(), ports.callbacks.close(callbacksEndMs)]);
      for (const part of [ports.postgres, ports.guard, store]) part.close();
    },
  };
}

function apiOf({ live, store, log }: InitialState, runtimeApi: RuntimeApi, configApi: ConfigApi): ApiServer {
  const { scope, name, storePrefix } = live.now;
  const trail = new AuditTrail(store, keysBelow(storePrefix).audit);
  return createApiServer(runtimeApi, {
    ...apiSettings(live.now),
    scope,
    name,
    configApi,
    log: log.of('api'),
    logBacklog: () => log.backlog(),
    onAudit: (entry) => void trail.add(entry),
  });
}

function portsOf({ live, store, clock, place: { dataDir, stateDir }, log }: InitialState, options: PostgresOptions) {
  const note = (text: string, level: 'WARNING' | 'ERROR' = 'WARNING'): void => log.of('watchdog').log(level, text);
  return {
    store,
    postgres: new LocalServer(options),
    guard: new GuardClient({ dataDir, stateDir, program: guardProgram }, note),
    grantFile: new GrantStateFile(stateDir),
    peers: new HttpPeers(clock, checkedAccess(live.now)),
    clock,
    random: systemRandom,
    log: log.of('ha'),
    callbacks: new CallbackRunner(live, log.of('postgresql')),
    watchdog: new DeviceWatchdog({ wanted: () => live.now.watchdog, ioctl: loadIoctl, note }),
  };
}

/** Whether the name is free, and what the dynamic configuration has become. */
async function askStore(
  { live, store, log }: InitialState,
  access: ApiClientOptions,
  isOver: () => boolean,
): Promise<void> {
  const { storePrefix, name } = live.now;
  await checkName({ store, log: log.of('dcs'), storePrefix, name, access, isOver, sleep: (ms) => sleep(ms) });
  const shared = await storedConfig(store, live.now, firstLookMs);
  if (shared !== undefined) live.take({ shared });
}

/** What may fail comes first. */
async function putInEffect(
  { live, store, log }: InitialState,
  document: ConfigDocument,
  api: ApiServer,
  peers: HttpPeers,
): Promise<void> {
  const { config } = live.outcomeOf({ document });
  const access = checkedAccess(config);
  await api.reconfigure(apiSettings(config));
  live.take({ document });
  peers.access = access;
  store.logInAs({ username: config.etcd.username, password: config.etcd.password?.reveal() });
  log.configure(config.log);
  for (const text of live.outcome.warnings) log.of('config').log('WARNING', text);
}

/** Names in certificates are not compared, as the contract has it: members are known by their addresses. */
function checkedAccess({ ctl }: LocalConfig): ApiClientOptions {
  const access = { ...ctl, caFile: ctl.certFile && ctl.caFile, isInsecure: true };
  try {
    trust(access);
    return access;
  } catch (error) {
    throw new Refusal(`ctl.certfile, ctl.keyfile and ctl.cacert cannot be used: ${reasonOf(error)}`);
  }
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
    const remedy = /^(listen|getaddrinfo) /.test(reasonOf(error))
      ? 'Free the port, or change restapi.listen'
      : 'Check restapi.certfile, keyfile, keyfile_password and ciphers';
    throw new Refusal(`The REST API cannot listen on ${host}:${port}: ${reasonOf(error)}\n${remedy}.`);
  }
}

/** Where no device could ever be used, this member could never lead. */
async function refuseWithoutWatchdog({ watchdog }: LocalConfig): Promise<void> {
  if (watchdog.mode !== 'required' || watchdog.driver === 'testing') return;
  const ioctl = await loadIoctl();
  if (typeof ioctl === 'string')
    throw new Refusal(`watchdog.mode is required, but ${ioctl}\nInstall it, or set watchdog.mode to automatic.`);
}

/** A server that runs already and does not let us in: found out now, not when it is to be led. */
function refuseLogin({ postmaster, sql }: LocalPostgres): void {
  if (postmaster === undefined || sql.kind === 'seen') return;
  if (!/password authentication failed|no pg_hba\.conf entry|role ".*" does not exist/.test(sql.why)) return;
  throw new Refusal(
    `The PostgreSQL that runs here does not let the agent in: ${sql.why}\n` +
      `Correct postgresql.authentication.superuser, or its line in pg_hba.conf.`,
  );
}
