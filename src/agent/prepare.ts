import { existsSync, rmSync } from 'node:fs';
import { checkEnvironment, type UnfinishedMark } from '../config/checks/check-environment.ts';
import { findBinDir } from '../config/checks/find-bin-dir.ts';
import { type Finding, finding } from '../config/finding.ts';
import type { LocalConfig } from '../config/local-config.ts';
import { assertNoPendingRestore, assertRecoverable } from '../postgres/access/conf/pending-restore.ts';
import { mayLackVersion, otherMarkedDirectory, unfinishedWork } from '../postgres/access/data/unfinished-mark.ts';
import { JobFailure } from '../postgres/access/base/job-failure.ts';
import { postmasterAtWork } from '../postgres/access/processes/find-postmaster.ts';
import { bootstrapErrors } from '../config/sections/bootstrap.ts';
import type { SystemAccount } from '../system/as-account.ts';
import { isWrittenByUs } from '../postgres/access/conf/postgresql-conf.ts';
import { readIfPresent } from '../system/write-file.ts';
import { requireOversight } from './oversight.ts';
import { Refusal } from '../system/refusal.ts';
import { accountFor } from './run-as.ts';
import { canonicalPath, lockDataDir, makeStateDir } from './state-dir.ts';
import { type LoadedConfig, refusalFor, stateDirOf } from './load-config.ts';
import type { Self } from '../core/model/observation.ts';
import { adoptRestoredReplica, type ClusterAccess } from './restored-replica.ts';

/** The local directories and account of the agent, after they have been checked and locked. */
export interface Place {
  readonly dataDir: string;
  readonly stateDir: string;
  readonly binDir: string | undefined;
  readonly runAs: SystemAccount | undefined;
  readonly warnings: readonly Finding[];
  /** Describes a running server that Kornak has not configured: one started by hand or by Patroni. */
  readonly takeover: Pick<Self, 'unmanagedPid' | 'isFromPatroni'>;
  /** This start created the state directory. */
  readonly isNew: boolean;
}

/** Runs all checks first. Only then creates the state directory and locks the data directory. */
export async function prepare({ config, place }: LoadedConfig, cluster: ClusterAccess): Promise<Place> {
  const dataDir = canonicalPath(config.postgresql.dataDir);
  const stateDir = canonicalPath(stateDirOf(config));
  const isNew = !existsSync(stateDir);
  // Lock first. A second agent would otherwise report ports in use, which hides the real cause.
  if (!isNew) lockDataDir(stateDir, dataDir);
  await requireOversight(dataDir);
  const mark = await readUnfinishedMark(config);
  const found = await checkEnvironment(config, {
    env: process.env,
    isStrict: false,
    ignoresPorts: false,
    mark,
    place,
  });
  if (found.some(({ severity }) => severity === 'error')) throw refusalFor(found);
  await refusePendingRestore(config, { dataDir, stateDir }, cluster);
  const runAs = accountFor(dataDir);
  makeStateDir(stateDir, runAs);
  if (isNew) lockDataDir(stateDir, dataDir);
  const binDir = await findBinDir(config.postgresql, process.env);
  return {
    dataDir,
    stateDir,
    binDir,
    runAs,
    warnings: [...found, ...layoutWarnings(config, dataDir)],
    isNew,
    takeover: await takeoverOf(config, dataDir),
  };
}

/** A marker that this user cannot read proves nothing. */
export async function readUnfinishedMark(config: LocalConfig): Promise<UnfinishedMark> {
  const where = { dataDir: config.postgresql.dataDir, stateDir: stateDirOf(config) };
  return {
    mayLackFiles: await mayLackVersion(where).catch(() => false),
    otherDirectory: await otherMarkedDirectory(where).catch(() => undefined),
    stateDir: where.stateDir,
  };
}

/** Before anything else is written to etcd or to the data directory. */
async function refusePendingRestore(
  config: LocalConfig,
  where: Pick<Place, 'dataDir' | 'stateDir'>,
  cluster: ClusterAccess,
): Promise<void> {
  // Such a directory is never started.
  if ((await unfinishedWork(where)) !== undefined) return;
  const { postgresql } = config;
  const isStopped = postmasterAtWork(where.dataDir) === undefined;
  if (isStopped)
    await assertNoPendingRestore(postgresql).catch((error: unknown) =>
      error instanceof JobFailure ? adoptRestoredReplica(config, cluster) : undefined,
    );
  // recovery.conf does not affect a running server, which must not be left without an agent because of it.
  const check = isStopped ? assertRecoverable : assertNoPendingRestore;
  await check(postgresql).catch((error: unknown) => {
    if (error instanceof JobFailure) throw new Refusal(error.problem);
  });
}

function layoutWarnings(config: LocalConfig, dataDir: string): readonly Finding[] {
  const { kornak, postgresql } = config;
  const warnings: Finding[] = [];
  const warn = (path: readonly string[], reason: string, remedy: string): void =>
    void warnings.push(finding({ kind: 'defaultUsed', path, reason, remedy, severity: 'warning' }));
  const stateDir = stateDirOf(config);
  if (stateDir !== kornak.stateDir)
    warn(
      ['kornak', 'state_dir'],
      `is not set and ${kornak.stateDir} cannot be created; using ${stateDir}`,
      'set kornak.state_dir if that directory is less durable than the data directory',
    );
  const debianDir = dataDir.replace(/^\/var\/lib\/postgresql\//, '/etc/postgresql/');
  const hasConf = (dir: string): boolean => existsSync(`${dir}/${postgresql.configBaseName}.conf`);
  if (
    debianDir !== dataDir &&
    existsSync(`${dataDir}/PG_VERSION`) &&
    !hasConf(postgresql.configDir) &&
    hasConf(debianDir)
  )
    warn(
      ['postgresql', 'config_dir'],
      `is not set, but ${dataDir} holds a Debian cluster whose configuration is in ${debianDir}`,
      `set it to ${debianDir} to use that cluster, or remove the cluster with pg_dropcluster`,
    );
  return warnings;
}

async function takeoverOf({ postgresql }: LocalConfig, dataDir: string): Promise<Place['takeover']> {
  const conf = await readIfPresent(`${postgresql.configDir}/${postgresql.configBaseName}.conf`).catch(() => undefined);
  if (conf === undefined || isWrittenByUs(conf)) return {};
  return { unmanagedPid: postmasterAtWork(dataDir)?.pid, isFromPatroni: /^#.*\n#.* overwritten by Patroni/.test(conf) };
}

/** Removes the state directory that a refused start has created. */
export function leavePlace({ isNew, stateDir }: Place): void {
  if (isNew) rmSync(stateDir, { recursive: true, force: true });
}

/** Errors in the bootstrap section are fatal only while it is the sole source of the dynamic configuration. */
export function requireBootstrapSection(findings: readonly Finding[]): void {
  const errors = bootstrapErrors(findings).map((found): Finding => ({ ...found, severity: 'error' }));
  if (errors.length > 0) throw refusalFor(errors);
}
