import { readdir, rmdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { FollowTarget, Job, JobFacts } from '../../../core/model/job.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import type { Problem } from '../../../errors/problem.ts';
import { readControlData } from '../../access/formats/control-data.ts';
import { withHint } from '../../access/base/problems.ts';
import {
  untrackTablespace,
  emptyDirectory,
  emptyTablespaces,
  forgetTablespaces,
  noteTablespaces,
} from '../directories/clone-tablespaces.ts';
import { sessionAttributes } from '../../access/sql/conninfo.ts';
import { copyToolEnvironment, killDataWriters, runDataWriter, syncCopy } from '../context/copy-programs.ts';
import { directoryVersion, isEmptyDirectory } from '../../access/data/data-directory.ts';
import { isOver, pause } from '../../../system/deadline.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import type { ReplicaMethod } from '../../../core/model/user-programs.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { forgetOwnFiles, restoreOwnFiles } from '../directories/own-files.ts';
import { dropRecoveryTarget } from '../../access/conf/pending-restore.ts';
import { forgetSharedConfig } from '../../access/conf/shared-config-file.ts';
import { type ProgramResult, programFailure } from '../../../system/run-program.ts';
import { putStandbySignal } from '../../access/conf/signal-files.ts';
import {
  clearUnfinished,
  coverFiles,
  isMarkOutdated,
  keptData,
  markKept,
  markUnfinished,
  unfinishedWork,
} from '../../access/data/unfinished-mark.ts';
import { exists } from '../../../system/write-file.ts';
import {
  createDataDirectory,
  forgetCreatedDirectory,
  leaveDataDirectoryToProgram,
  prepareFilledDirectory,
} from '../../access/data/prepare-directory.ts';
import { releaseKeptData } from '../directories/set-aside.ts';
import { assertMarkedDirectory, keepUnknownFiles } from '../directories/unknown-files.ts';
import { accessProblem } from '../../access/sql/access-problem.ts';
import { assertNotCancelled, assertStopped, type JobContext, tool } from '../context/job-context.ts';
import { type ToolLogin, withToolLogin } from '../context/tool-login.ts';
import { assertCloneFits, withCloneWatch } from '../directories/clone-space.ts';

type Clone = Extract<Job, { kind: 'clone' }>;

const ATTEMPTS = 2;
const BETWEEN_ATTEMPTS_MS = 5_000;
const BASEBACKUP_ONLY = ['basebackup'] as const;

/** Creates a replica whose data directory starts as a standby, no matter who starts it. */
export async function clone(context: JobContext, job: Clone): Promise<JobFacts> {
  const { options } = context;
  assertStopped(context);
  await killDataWriters(context);
  if (!(await isEmptyDirectory(options.dataDir)) && (await keptData(options)) === undefined) {
    throw new JobFailure(POSTGRES_ERRORS.dataDirectoryNotEmpty({ dataDir: options.dataDir }));
  }
  await keepUnknownFiles(context);
  // The data directory is cleared before the tablespaces, and the agent may have died in between.
  if ((await unfinishedWork(options)) === 'clone') {
    await emptyTablespaces(options);
    await clearUnfinished(options);
  }
  // The list of an earlier clone must not be used with the marker of this one.
  await forgetTablespaces(options);
  await copy(context, job);
  await coverFiles(options);
  await forgetCreatedDirectory(options);
  await prepareFilledDirectory(options);
  await forgetSharedConfig(options);
  // Restores this member's files if they were saved before an interrupted rewind.
  await restoreOwnFiles(context);
  await dropRecoveryTarget(options);
  await putStandbySignal(options);
  const role = { kind: 'standby', follow: undefined } as const;
  await context.configuration.write({ settings: job.settings, role, isNew: true });
  await forgetTablespaces(options);
  await clearUnfinished(options);
  await forgetOwnFiles(context);
  return {};
}

/** Tries the configured methods in order until one succeeds. */
async function copy(context: JobContext, job: Clone): Promise<void> {
  const { options } = context;
  const { from } = job;
  const failures: Problem[] = [];
  for (const method of methodsFor(options, job)) {
    const dirs = await prepareFor(context, method, from);
    const failure = await withCloneWatch(context, dirs, (watched) => copyWith(watched, job, method));
    if (failure === undefined) return;
    failures.push(failure);
    if (isOver(context.deadline)) break;
    options.note?.(withHint(failure), 'WARNING');
  }
  if ((await keptData(options)) === undefined) await clearUnfinished(options);
  if (failures.length > 1)
    throw new JobFailure(POSTGRES_ERRORS.allMethodsFailed({ detail: failures.map(withHint).join('\n') }));
  throw new JobFailure(failures[0] ?? POSTGRES_ERRORS.noMethodWithoutLeader());
}

function copyWith(context: JobContext, job: Clone, method: 'basebackup' | ReplicaMethod): Promise<Problem | undefined> {
  if (method !== 'basebackup') return copyByMethod(context, job, method);
  if (job.from === undefined) return Promise.resolve(POSTGRES_ERRORS.noMethodWithoutLeader());
  return copyByBasebackup(context, job.from);
}

/** Returns the directories to watch. A method that overwrites old files may start on a full disk, and free space. */
async function prepareFor(
  context: JobContext,
  method: 'basebackup' | ReplicaMethod,
  from: FollowTarget | undefined,
): Promise<readonly string[]> {
  const { options } = context;
  const keepsData = method !== 'basebackup' && method.keepsData === true;
  if (!keepsData || (await isMarkOutdated(options))) await releaseKeptData(context, from);
  const dirs = (await isEmptyDirectory(options.dataDir)) ? await assertCloneFits(context, from) : [];
  // This fails on a bare mount point. A marker would then condemn the data that appears when the volume is mounted.
  await (method === 'basebackup' ? createDataDirectory(options) : leaveDataDirectoryToProgram(options));
  if (keepsData) {
    if ((await keptData(options)) === undefined) await markKept(options, { work: 'clone' });
  } else {
    const isByUserProgram = method !== 'basebackup';
    if (from !== undefined) await noteTablespaces(context, from, isByUserProgram);
    await markUnfinished(options, 'clone', { isByUserProgram });
  }
  return dirs;
}

function methodsFor(options: PostgresOptions, { from, byBasebackup, methods, skips = 0 }: Clone) {
  const listed = methods === undefined ? options.replicaMethods : methods.map((name) => methodNamed(options, name));
  const wanted = byBasebackup === true ? BASEBACKUP_ONLY : (listed ?? BASEBACKUP_ONLY);
  const usable = wanted.filter((method) => from !== undefined || (method !== 'basebackup' && method.needsNoLeader));
  const first = skips % Math.max(usable.length, 1);
  return [...usable.slice(first), ...usable.slice(0, first)];
}

function methodNamed(options: PostgresOptions, name: string): 'basebackup' | ReplicaMethod {
  const method = name === 'basebackup' ? name : options.replicaMethod?.(name);
  if (method !== undefined) return method;
  throw new JobFailure(POSTGRES_ERRORS.methodUndefined({ method: name }));
}

/** Returns undefined on success. On failure it deletes the partial copy; the directory was empty before. */
async function copyByBasebackup(context: JobContext, from: FollowTarget): Promise<Problem | undefined> {
  for (let attempt = 1; ; attempt += 1) {
    const before = await entriesIfPresent(context.options.dataDir);
    const result = await basebackup(context, from);
    if (result.kind === 'exited' && result.code === 0) return undefined;
    const filled = filledDirectory(result.stderr);
    if (filled !== undefined) await untrackTablespace(context.options, filled);
    await removePartialClone(context, before);
    if (attempt === ATTEMPTS || isOver(context.deadline) || isSourceDamaged(result))
      return basebackupProblem(context, from, result);
    context.progress(`retrying: ${programFailure('pg_basebackup', result)}`);
    await pause(BETWEEN_ATTEMPTS_MS, context.deadline);
    await markUnfinished(context.options, 'clone');
  }
}

async function copyByMethod(
  context: JobContext,
  { from, systemId }: Clone,
  method: ReplicaMethod,
): Promise<Problem | undefined> {
  const { options } = context;
  const { name, words, extras, withParams } = method;
  const [program = '', ...args] = words;
  const run = ({ dsn, env }: ToolLogin): Promise<ProgramResult> => {
    const own = [`--scope=${options.scope}`, '--role=replica', `--datadir=${options.dataDir}`, `--connstring=${dsn}`];
    const all = [...args, ...extras, ...(withParams ? own : [])];
    return runDataWriter(context, { program, args: all, env });
  };
  context.progress(`copying from ${from?.member ?? 'a backup'} with ${name}`);
  const pairs = { dbname: options.database };
  const before = await entriesIfPresent(options.dataDir);
  const result = await (from === undefined
    ? run({ dsn: '', env: {} })
    : withToolLogin(context, { login: options.replication, upstream: from.upstream, pairs }, run));
  const failure =
    (await methodFailure(options, name, result)) ??
    (await unusableCopy(context, name, systemId)) ??
    (await syncCopy(context));
  if (failure === undefined) return undefined;
  if (method.keepsData === true) {
    await killDataWriters(context);
    await coverFiles(options);
  } else await removePartialClone(context, before);
  assertNotCancelled(context);
  return failure;
}

async function methodFailure(
  options: PostgresOptions,
  name: string,
  result: ProgramResult,
): Promise<Problem | undefined> {
  if (result.kind !== 'exited' || result.code !== 0)
    return POSTGRES_ERRORS.replicaMethodFailed({
      method: name,
      detail: programFailure(`create_replica_methods: ${name}`, result),
    });
  const hasCluster = await exists(join(options.dataDir, 'global/pg_control'));
  return hasCluster ? undefined : POSTGRES_ERRORS.methodLeftNoCluster({ method: name, dataDir: options.dataDir });
}

async function unusableCopy(
  context: JobContext,
  method: string,
  systemId: string | undefined,
): Promise<Problem | undefined> {
  const { options, binaries, deadline } = context;
  const unusable = (detail: string): Problem => POSTGRES_ERRORS.methodLeftOtherData({ method, detail });
  const major = await directoryVersion(options.dataDir);
  if (major !== binaries.majorVersion)
    return unusable(`it is from PostgreSQL ${major ?? 'of an unknown version'}, not ${binaries.majorVersion}`);
  if (systemId === undefined) return undefined;
  const file = await readControlData(tool(context, 'pg_controldata'), options.dataDir, deadline);
  if (file.kind === 'failed') return unusable(file.why);
  const found = file.value.control.systemId;
  return found === systemId ? undefined : unusable(`its system identifier is ${found}, not ${systemId}`);
}

async function entriesIfPresent(path: string): Promise<readonly string[] | undefined> {
  return (await exists(path)) ? readdir(path) : undefined;
}

/**
 * `before` lists the earlier entries of the data directory, if it existed. Copied hidden files are deleted too, because
 * they would block the next clone.
 */
async function removePartialClone(context: JobContext, before: readonly string[] | undefined): Promise<void> {
  await killDataWriters(context);
  await assertMarkedDirectory(context.options);
  await emptyDirectory(context.options.dataDir, (name) => before?.includes(name) === true);
  if (before === undefined) await rmdir(context.options.dataDir).catch(() => undefined);
  await emptyTablespaces(context.options);
  await clearUnfinished(context.options);
  assertNotCancelled(context);
}

async function basebackup(context: JobContext, from: FollowTarget): Promise<ProgramResult> {
  const { options } = context;
  const { member, upstream, slot } = from;
  const pairs = { target_session_attrs: sessionAttributes(from, context.binaries.majorVersion) };
  context.progress(`copying from ${member}`, 0);
  return withToolLogin(context, { login: options.replication, upstream, pairs }, ({ dsn, env }) =>
    runDataWriter(context, {
      program: tool(context, 'pg_basebackup'),
      args: [
        `--pgdata=${options.dataDir}`,
        '--wal-method=stream',
        '--checkpoint=fast',
        '--progress',
        '--no-password',
        `--dbname=${dsn}`,
        ...(slot === undefined ? [] : [`--slot=${slot}`]),
        ...options.basebackupOptions,
      ],
      env: copyToolEnvironment(env),
      onStderr: (chunk) => reportProgress(context, member, chunk),
    }),
  );
}

function reportProgress(context: JobContext, member: string, chunk: string): void {
  const percent = percentFromText(chunk);
  if (percent !== undefined) context.progress(`copying from ${member}`, percent);
}

/** Parses the last progress line, such as `12345/67890 kB (18%), 0/1 tablespace`. */
export function percentFromText(chunk: string): number | undefined {
  const found = [...chunk.matchAll(/\d+\/\d+ kB \((\d+)%\)/g)].at(-1)?.[1];
  return found === undefined ? undefined : Math.min(100, Number(found));
}

/** The directory that pg_basebackup refused because it is not empty. */
function filledDirectory(stderr: string): string | undefined {
  return /directory "(.+)" exists but is not empty/.exec(stderr)?.[1];
}

/** The server's own message may be translated, but that of pg_basebackup is not. */
function isSourceDamaged({ stderr }: ProgramResult): boolean {
  return /checksum (error occurred|verification fail)/.test(stderr);
}

function basebackupProblem({ options }: JobContext, from: FollowTarget, result: ProgramResult): Problem {
  const { host, port } = from.upstream;
  const detail = programFailure(`pg_basebackup from ${from.member} (${host}:${port})`, result);
  if (isSourceDamaged(result)) return POSTGRES_ERRORS.cloneSourceDamaged({ source: from.member, detail });
  const path = filledDirectory(result.stderr);
  if (path !== undefined) return POSTGRES_ERRORS.cloneDirectoryNotEmpty({ detail, path });
  return (
    accessProblem(result.stderr, detail, options.replication, 'replication') ??
    POSTGRES_ERRORS.basebackupFailed({ detail })
  );
}
