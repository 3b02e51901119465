import type { Job, JobFacts } from '../../../core/model/job.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import { keepLogs } from './keep-logs.ts';
import { readyRemote } from './remote-source.ts';
import { provideRestoreCommand } from './restore-command.ts';
import { assertChecksumsFit } from './same-checksums.ts';
import { archiveReady, fetchFromArchive, serverSetting } from '../archiving/archive-ready.ts';
import { copyToolEnvironment, runDataWriter } from '../context/copy-programs.ts';
import { assertNoPendingRestore } from '../../access/conf/pending-restore.ts';
import { prepareFilledDirectory } from '../../access/data/prepare-directory.ts';
import { readRecord } from '../directories/divergence-archive.ts';
import { JobFailure, Unprepared, Unreached } from '../../access/base/job-failure.ts';
import { confPathOf } from '../../access/base/options.ts';
import { forgetOwnFiles, restoreOwnFiles, saveOwnFiles } from '../directories/own-files.ts';
import type { Login } from '../../../system/libpq-defaults.ts';
import { type ProgramResult, programFailure } from '../../../system/run-program.ts';
import { putStandbySignal } from '../../access/conf/signal-files.ts';
import { clearUnfinished, markUnfinished } from '../../access/data/unfinished-mark.ts';
import { accessProblem } from '../../access/sql/access-problem.ts';
import { sessionOptions } from '../../access/sql/session-settings.ts';
import { assertStopped, type JobContext, tool } from '../context/job-context.ts';
import { rewindLogin } from '../context/rewind-login.ts';
import { type ToolLogin, withToolLogin } from '../context/tool-login.ts';
import { postgresProblem, preparing } from '../../access/base/problems.ts';
import { keepBacklog } from '../archiving/backlog-archiver.ts';

type Rewind = Extract<Job, { kind: 'rewind' }>;

/** Errors that pg_rewind reports before it has written anything. */
const FAILED_BEFORE_WRITING =
  /could not connect to server|connection to server .* failed|must be shut down cleanly|needs to use either data checksums|source and target clusters are from different systems|could not find common ancestor/;
/** pg_rewind lists the local files before it changes any. */
const UNREADABLE_DIRECTORY = /pg_rewind: (?:error|fatal): could not open directory ".*": Permission denied/;
/** Errors that mean the source is unreachable, rather than that it refused the login. */
const UNREACHABLE =
  /(?:could not connect to server|connection to server .* failed): .*(?:Connection refused|timeout expired|timed out|No route to host|unreachable|closed the connection|the database system is|session is read-only)/;

/** Rewinds a former primary, or one of its standbys, to the point where the upstream's timeline forked. */
export async function rewind(context: JobContext, job: Rewind): Promise<JobFacts> {
  const { options } = context;
  if (!options.usePgRewind) throw new JobFailure(POSTGRES_ERRORS.rewindDisabled());
  // A source that refuses counts as a failed rewind, because a clone needs neither this login nor a primary.
  if (job.from.remote !== undefined) await readyRemote(context, job.from);
  await preparing(() => prepare(context, job));
  const pairs = { dbname: options.database, target_session_attrs: job.fromStandby === true ? undefined : 'read-write' };
  const login = await rewindLogin(context, job.from.upstream);
  const wanted = { login, upstream: job.from.upstream, pairs };
  const progress = { hasBegun: false };
  await withToolLogin(context, wanted, async (given) => {
    await markUnfinished(options, 'rewind');
    progress.hasBegun = true;
    await runRewind(context, job, login, given);
  }).catch((error: unknown) => {
    throw progress.hasBegun ? error : new Unprepared(postgresProblem(error), { cause: error });
  });
  await restoreOwnFiles(context);
  await context.configuration.write({ settings: job.settings, role: { kind: 'standby', follow: undefined } });
  await putStandbySignal(options);
  await clearUnfinished(options);
  await forgetOwnFiles(context);
  return {};
}

async function prepare(context: JobContext, job: Rewind): Promise<void> {
  const { options } = context;
  assertStopped(context);
  if ((await readRecord(options, job.record)) === undefined)
    throw new JobFailure(POSTGRES_ERRORS.divergenceNotRecorded({ id: job.record }));
  await assertNoPendingRestore(options);
  await prepareFilledDirectory(options);
  // The logs are copied during the other steps, so that they usually add no time.
  const logs = keepLogs(options, job.record, context.deadline);
  try {
    await archiveReady(context, job);
    await keepBacklog(context, 'replaced');
    await assertChecksumsFit(context, job.from);
    await saveOwnFiles(context);
    await provideRestoreCommand(context, job.settings);
  } finally {
    await logs;
  }
}

async function runRewind(context: JobContext, job: Rewind, login: Login, { dsn, env }: ToolLogin): Promise<void> {
  const { options } = context;
  const { member, upstream } = job.from;
  context.progress(`rewinding to ${member}`);
  const args = [
    `--target-pgdata=${options.dataDir}`,
    `--source-server=${dsn}`,
    ...(context.binaries.majorVersion >= 13 ? ['--no-ensure-shutdown'] : []),
    '--progress',
    ...(await archiveArguments(context)),
    ...(options.rewindOptions ?? []),
  ];
  // Its role may not skip a login trigger. pg_rewind sets a safe search path after the login.
  const session = sessionOptions(0, context.binaries.majorVersion, { searchPath: null, skipsEventTriggers: false });
  const once = (): Promise<ProgramResult> =>
    runDataWriter(context, {
      program: tool(context, 'pg_rewind'),
      args,
      env: { ...copyToolEnvironment(env), PGOPTIONS: session },
      // It may run restore_command.
      cwd: options.dataDir,
      onStderr: (chunk) => reportProgress(context, member, chunk),
    });
  const result = await withArchive(context, once);
  if (result.kind === 'exited' && result.code === 0) return;
  const isUnprepared = result.kind === 'notStarted' || UNREADABLE_DIRECTORY.test(result.stderr);
  if (isUnprepared || FAILED_BEFORE_WRITING.test(result.stderr)) {
    await clearUnfinished(options);
    await forgetOwnFiles(context);
  }
  const detail = programFailure(`pg_rewind to ${member} (${upstream.host}:${upstream.port})`, result);
  if (isUnprepared) throw new Unprepared(POSTGRES_ERRORS.rewindFailed({ detail }));
  if (UNREACHABLE.test(result.stderr)) throw new Unreached(POSTGRES_ERRORS.rewindSourceUnreachable({ detail }));
  const section = login === options.rewind ? 'rewind' : 'superuser';
  throw new JobFailure(
    accessProblem(result.stderr, detail, login, section) ?? POSTGRES_ERRORS.rewindFailed({ detail }),
  );
}

const FETCHES_MAX = 1_000;

/** If pg_rewind reports a missing WAL segment, fetches it from the archive and runs pg_rewind again. */
async function withArchive(context: JobContext, once: () => Promise<ProgramResult>): Promise<ProgramResult> {
  let before: string | undefined;
  for (let fetches = 0; ; fetches += 1) {
    const result = await once();
    const missing = /could not open file ".*pg_wal\/([0-9A-F]{24})"/.exec(result.stderr)?.[1];
    const isStuck = missing === undefined || missing === before || fetches === FETCHES_MAX;
    if (result.code === 0 || isStuck || !(await fetchFromArchive(context, missing))) return result;
    before = missing;
  }
}

/** A segment that this member no longer has may still be in the archive. */
async function archiveArguments(context: JobContext): Promise<readonly string[]> {
  const { options, binaries } = context;
  const conf = confPathOf(options);
  const hasRestore = ((await serverSetting(context, 'restore_command')) ?? '') !== '';
  const isOutside = conf !== `${options.dataDir}/postgresql.conf`;
  const config = isOutside && binaries.majorVersion >= 15 ? [`--config-file=${conf}`] : [];
  if (!hasRestore || binaries.majorVersion < 13 || (isOutside && config.length === 0)) return config;
  return ['--restore-target-wal', ...config];
}

function reportProgress(context: JobContext, member: string, chunk: string): void {
  const found = [...chunk.matchAll(/\d+\/\d+ kB \((\d+)%\) copied/g)].at(-1)?.[1];
  if (found !== undefined) context.progress(`rewinding to ${member}`, Number(found));
}
