// This member's PostgreSQL instance, as a restore, a drill or an upgrade works with it.
import { constants } from 'node:fs';
import { lstat, readFile } from 'node:fs/promises';
import type { ClusterView } from '../../core/model/cluster.ts';
import { RESTORE_ERRORS } from '../../errors/features/restore.ts';
import { writerMark } from '../../postgres/jobs/context/copy-programs.ts';
import { type Binaries, findMemberBinaries } from '../../postgres/access/programs/binaries.ts';
import { realPath } from '../../postgres/access/processes/find-postmaster.ts';
import { programIn } from '../../postgres/access/base/options.ts';
import { type Deadline, deadlineIn } from '../../system/deadline.ts';
import { Refusal } from '../../system/refusal.ts';
import { type ProgramResult, type ProgramRun, runProgram } from '../../system/run-program.ts';
import { exists } from '../../system/write-file.ts';
import type { FeatureContext, LocalMember } from '../feature.ts';

/** The limit for copying or replaying a database. */
export const BULK_MS = 7 * 86_400_000;
/** How long to wait for an expiry, or for the rollback of a cancelled restore. */
export const QUEUE_MS = 3_600_000;

export interface Instance {
  readonly context: Pick<FeatureContext, Exclude<keyof FeatureContext, 'settings'>>;
  readonly member: LocalMember;
  /** Without symbolic links. */
  readonly dataDir: string;
  readonly binaries: Binaries;
  /** Cancels the current request or task. */
  readonly signal: AbortSignal;
  /** Set for a drill. Its copy stays inside `dir`, takes WAL only from the archive, and is not flushed to disk. */
  readonly drill?: { readonly dir: string; readonly lastSegment: string };
  /** Set for an inspection on another volume. Its copy stays inside this directory. */
  readonly scratchDir?: string;
  /** Set while a restore has the machine to itself: pgBackRest uses at least this many processes. */
  readonly minProcesses?: number | undefined;
}

/** The directory that holds all parts of the copy, unless they are beside those of the member's data. */
export function scratchDirOf({ drill, scratchDir }: Instance): string | undefined {
  return drill?.dir ?? scratchDir;
}

export async function localInstance(context: Instance['context'], signal: AbortSignal): Promise<Instance> {
  const { member, scope: cluster, name, clock } = context;
  if (member === undefined)
    throw new Refusal(RESTORE_ERRORS.noMember({ cluster, reason: `${name} has no PostgreSQL` }));
  const { binNames } = member.config().postgresql;
  const found = await findMemberBinaries(
    { dataDir: member.dataDir, binDir: member.binDir, binNames },
    deadlineIn(clock, 10_000),
  );
  if (found.kind === 'missing') throw new Refusal(found.problem);
  return { context, member, dataDir: realPath(member.dataDir), binaries: found.binaries, signal };
}

/** Throws Refusal if etcd is unreachable. */
export async function readView({ context }: Pick<Instance, 'context'>): Promise<ClusterView> {
  return (await context.dcs.read(context.scope)).view;
}

/** A deadline that also ends when the current request or task is cancelled. */
export function deadlineFor({ context, signal }: Instance, budgetMs: number): Deadline {
  return deadlineIn(context.clock, budgetMs, signal);
}

/** The PostgreSQL parameters in /config and the member's file. */
export function configuredParameters({ context, member }: Instance): Readonly<Record<string, unknown>> {
  return { ...context.cluster().view?.config.value?.parameters, ...member.config().postgresql.parameters };
}

/** Empty if it is not configured. */
export function configuredParameter(local: Instance, name: string): string {
  const value = configuredParameters(local)[name];
  return typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean' ? String(value) : '';
}

/** The path of one of PostgreSQL's programs. */
export function postgresProgram({ binaries, member }: Instance, name: string): string {
  return programIn(binaries.dir, name, member.config().postgresql);
}

/** Runs a program as the PostgreSQL account. One that `fills` a directory is killed by the next attempt if the feature host dies. */
export function runAsPostgres(
  local: Instance,
  { fills, ...run }: Omit<ProgramRun, 'runAs' | 'deadline'> & { readonly fills?: string },
  budgetMs = BULK_MS,
): Promise<ProgramResult> {
  const env = { ...run.env, ...(fills !== undefined && writerMark(fills)) };
  return runProgram({ ...run, env, runAs: local.member.runAs, deadline: deadlineFor(local, budgetMs) });
}

export function hasSucceeded({ kind, code }: ProgramResult): boolean {
  return kind === 'exited' && code === 0;
}

/** Reads a file that the PostgreSQL account controls. Only that account follows a link, which could name one of root's files. */
export async function readAsPostgres(local: Instance, path: string): Promise<string | undefined> {
  if (!(await exists(path))) return undefined;
  if (!(await lstat(path)).isSymbolicLink())
    return readFile(path, { encoding: 'utf8', flag: constants.O_RDONLY | constants.O_NOFOLLOW });
  let text = '';
  const onStdout = (chunk: string): void => void (text += chunk);
  if (hasSucceeded(await runAsPostgres(local, { program: 'cat', args: ['--', path], onStdout }, 10_000))) return text;
  throw new Refusal(RESTORE_ERRORS.linkUnreadable({ path }));
}
