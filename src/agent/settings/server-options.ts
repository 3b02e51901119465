import type { LocalConfig } from '../../config/local-config.ts';
import type { ReplicaMethod } from '../../core/model/user-programs.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Log } from '../../ports/log.ts';
import type { Hook, PostgresOptions } from '../../postgres/access/base/options.ts';
import type { SystemAccount } from '../../system/as-account.ts';
import type { ServedAddress } from '../../postgres/access/processes/served-address.ts';
import { diskProgram } from '../own-programs.ts';

export interface ServerSurroundings {
  readonly dataDir: string;
  readonly stateDir: string;
  readonly binDir: string | undefined;
  readonly runAs: SystemAccount | undefined;
  readonly served: ServedAddress;
  readonly clock: Clock;
  readonly log: Log;
}

/** Converts a configuration to the options of the PostgreSQL adapter. */
export function serverOptions(config: LocalConfig, around: ServerSurroundings, leadsStandby = false): PostgresOptions {
  const { postgresql } = config;
  const { dataDir, stateDir, binDir, runAs, served, clock, log } = around;
  return {
    // Options that have the same name in both.
    ...postgresql,
    dataDir,
    configDir: postgresql.configDir === postgresql.dataDir ? dataDir : postgresql.configDir,
    binDir,
    stateDir,
    served,
    localParameters: postgresql.parameters,
    roleSettings: (isPrimary) => postgresql.byRole[isPrimary ? 'primary' : leadsStandby ? 'standby_leader' : 'replica'],
    isNostream: config.tags['nostream'] === true,
    prePromote: hookOf(config, 'prePromote'),
    beforeStop: hookOf(config, 'beforeStop'),
    // The core decides whether to run pg_rewind; the adapter only runs it.
    usePgRewind: true,
    basebackupOptions: postgresql.basebackupArguments,
    replicaMethod: (method) => methodNamed(config, method),
    rewindOptions: postgresql.rewindArguments,
    ...newCluster(config),
    scope: config.scope,
    memberName: config.name,
    pgpassFile: postgresql.pgpass,
    runAs,
    clock,
    diskProgram,
    note: (text, level = 'INFO') => log.log(level, text),
  };
}

function newCluster({ bootstrap }: LocalConfig) {
  return {
    initdbOptions: bootstrap?.initdbArguments ?? [],
    bootstrapMethod: bootstrap?.method,
    postBootstrap: bootstrap?.postBootstrap,
    bootstrapPgHba: bootstrap?.pgHba,
  };
}

function methodNamed({ postgresql }: LocalConfig, name: string): ReplicaMethod | undefined {
  const { namedMethods, replicaMethods } = postgresql;
  const listed = replicaMethods.find((method) => method !== 'basebackup' && method.name === name);
  if (listed !== undefined && listed !== 'basebackup') return listed;
  return Object.hasOwn(namedMethods, name) ? namedMethods[name] : undefined;
}

function hookOf({ postgresql, kornak }: LocalConfig, name: 'prePromote' | 'beforeStop'): Hook | undefined {
  const words = postgresql[name];
  return words === undefined ? undefined : { words, timeoutMs: kornak.hookTimeoutMs };
}
