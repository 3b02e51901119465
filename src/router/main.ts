// `kornak router FILE`: the feature host by itself, on a machine without PostgreSQL. It follows the cluster through etcd.
import { mkdir } from 'node:fs/promises';
import { AgentLog } from '../agent/log/agent-log.ts';
import { oneAfterAnother } from '../agent/one-after-another.ts';
import type { JsonRecord } from '../core/basics/json-record.ts';
import { reasonOf } from '../core/basics/thrown.ts';
import { CTL_ERRORS } from '../errors/ctl.ts';
import { HOST_ERRORS } from '../errors/features/host.ts';
import type { ClusterState } from '../features/feature.ts';
import { Host } from '../features/host/host.ts';
import { logFailure } from '../features/host/problem-of.ts';
import { FEATURES } from '../features/registry.ts';
import { etcdOptionsOf } from '../store/etcd-access.ts';
import { EtcdStore } from '../store/etcd-store.ts';
import { PROCESS_CLOCK } from '../system/process-clock.ts';
import { Refusal, WrongUsage } from '../system/refusal.ts';
import { rememberNames } from '../system/remembered-names.ts';
import { systemAuthorities } from '../system/trust-store.ts';
import { loadRouterConfig, type RouterConfig } from './router-config.ts';
import { FLUSH_MS, notify, runService } from './service.ts';
import { chooseHintsFor } from '../system/setup-host.ts';

const USAGE = `usage: kornak router FILE.yml

Keeps HAProxy and PgBouncer on this machine pointed at the primary. It can also
send alerts and serve the dashboard. The file needs scope, etcd3 and a section
below kornak: routing, alerts or dashboard.

Signals: TERM and INT stop the router. HUP reloads the sections below kornak.
Exit codes: 0 stopped, 1 refused to start, 2 invalid usage, 70 internal error.
`;

export function main(args: readonly string[]): Promise<number> {
  return runService(args, USAGE, () => {
    const [path, ...others] = args;
    if (path !== undefined && others.length === 0) return run(path);
    throw new WrongUsage(HOST_ERRORS.routerUsage({ detail: 'it takes exactly one file' }));
  });
}

async function run(path: string): Promise<void> {
  rememberNames();
  chooseHintsFor(path);
  let config = await loadRouterConfig(path, process.env);
  const { scope, name, stateDir, features } = config;
  const store = await prepare(config);
  const log = new AgentLog(config.log);
  let shared: { readonly map: JsonRecord; readonly revision: number } = { map: {}, revision: 0 };
  const onCluster = ({ view, isCurrent }: ClusterState): void => {
    void notify(`STATUS=${isCurrent ? `leader of ${scope}: ${view?.leader?.name ?? 'none'}` : 'etcd is unreachable'}`);
    if (view?.config.raw === undefined || view.config.revision === shared.revision) return;
    shared = { map: view.config.raw, revision: view.config.revision };
    host.configure({ local: config.local, shared: shared.map });
  };
  const registry = Object.fromEntries(features.map((feature) => [feature, FEATURES[feature]]));
  const place = { namespace: config.ctl.namespace, scope, name, stateDir };
  const host = new Host({ ...place, registry, store, access: () => config.ctl, member: undefined, log, onCluster });
  const apply = (): void => {
    log.configure(config.log);
    for (const text of config.warnings) log.log('WARNING', text);
    host.configure({ local: config.local, shared: shared.map });
    host.changed();
  };
  const reload = async (): Promise<void> => {
    config = await loadRouterConfig(path, process.env);
    if (config.features.join() !== features.join())
      log.log('WARNING', 'adding or removing a feature requires a restart of the router');
    log.log('INFO', `reloaded ${path}`);
    apply();
  };
  process.on(
    'SIGHUP',
    oneAfterAnother(reload, (error) => logFailure(log, 'router', error)),
  );
  log.log('INFO', `router ${name} of ${scope} started: ${features.join(', ')}`);
  apply();
  void notify('READY=1');
  const signal = await new Promise<string>((resolve) => process.on('SIGTERM', resolve).on('SIGINT', resolve));
  log.log('INFO', `received ${signal}; shutting down`);
  await host.stop();
  await log.end(FLUSH_MS);
}

async function prepare({ ctl: { etcd }, stateDir }: RouterConfig): Promise<EtcdStore> {
  await mkdir(stateDir, { recursive: true, mode: 0o700 }).catch((error: unknown) => {
    throw new Refusal(HOST_ERRORS.routerUsage({ detail: `could not create kornak.state_dir: ${reasonOf(error)}` }));
  });
  const options = await etcdOptionsOf(etcd, PROCESS_CLOCK, systemAuthorities);
  if (options.endpoints.length === 0) throw new Refusal(CTL_ERRORS.noSrvRecord({ domain: etcd.srv ?? '' }));
  return new EtcdStore({ ...options, pairsWatches: true });
}
