// kornakctl backup create, verify, expire, drill, keep and release.
import type { TaskEndpoint } from '../../../client/endpoint.ts';
import type { Member } from '../../../core/model/cluster.ts';
import { callFeature } from '../../../client/feature-client.ts';
import { awaitLeaderTask } from '../../../client/leader-task.ts';
import { namedCluster, readExisting } from '../../../client/read-cluster.ts';
import { durationText, sizeText } from '../../../core/model/units.ts';
import { followTask } from '../../../ctl/follow-task.ts';
import { confirmCurrentPlan, confirmPlan, endDryRun } from '../../../ctl/confirm-plan.ts';
import type { Session } from '../../../ctl/session.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { formatProblem, type Problem } from '../../../errors/problem.ts';
import { Refusal, WrongUsage } from '../../../system/refusal.ts';
import { BACKUP_API } from '../api.ts';
import type {
  BackupResult,
  DrillResult,
  ExpireResult,
  KeepResult,
  ReleaseResult,
  VerifyResult,
} from '../../repository/status.ts';
import { announceExpiry, holdLines, showBackupPlan } from './plan.ts';
import { leaderOf } from './shared.ts';
import { failureJson, reportingFailure } from '../../../ctl/output/json-failure.ts';
import { timeToText } from '../../../ctl/typed-time.ts';
import { keepLines, releaseLines, untilOf } from './keeping.ts';
import type { OperationBody } from '../request.ts';
import type { OperationFlags } from '../commands.ts';

const TYPE_NAMES = { full: 'Full', diff: 'Differential', incr: 'Incremental' } as const;

function backupLines({ backup, member, duration_ms: ms, kept, expired, notes }: BackupResult): readonly string[] {
  const sizes = `${sizeText(backup.database_bytes)}, stored as ${sizeText(backup.repository_bytes)}`;
  return [
    `${TYPE_NAMES[backup.type]} backup ${backup.label} of ${member} finished in ${durationText(ms)} (${sizes})`,
    ...(kept === undefined ? [] : keepLines(kept)),
    ...notes.map((note) => `Note: ${note}`),
    ...(expired.length === 0 ? [] : expireLines({ expired, dry_run: false })),
  ];
}

function expireLines({ expired, dry_run: isDryRun, history_kept_until: keptUntil }: ExpireResult): readonly string[] {
  return [
    expired.length === 0 ? 'No backup to expire' : `${isDryRun ? 'Would expire' : 'Expired'} ${expired.join(', ')}`,
    ...holdLines(keptUntil),
  ];
}

function verifyLines({ backups, wal_segments: segments, duration_ms: ms }: VerifyResult): readonly string[] {
  return [
    `The repository is sound (backups: ${backups}, WAL segments: ${segments}, no gaps); checked in ${durationText(ms)}`,
  ];
}

function drillLines(result: DrillResult): readonly string[] {
  if (result.not_started !== undefined) return [`The files of backup ${result.label} match their checksums`];
  const commit = result.last_commit_at === null ? '' : `, last commit at ${timeToText(result.last_commit_at)}`;
  return [
    `Drill of backup ${result.label} passed on ${result.member} in ${durationText(result.duration_ms)}`,
    `  restored in ${durationText(result.restore_ms)}, up to ${result.replayed_lsn}${commit}`,
    `  pg_amcheck ${result.amcheck}; queries passed: ${result.queries}`,
    ...(result.notes ?? []),
  ];
}

function incompleteDrill({ label = '', member, not_started: detail }: DrillResult): Problem | undefined {
  return detail === undefined ? undefined : BACKUP_ERRORS.onlyFilesChecked({ label, member, detail });
}

interface Results {
  readonly create: BackupResult;
  readonly verify: VerifyResult;
  readonly expire: ExpireResult;
  readonly drill: DrillResult;
  readonly keep: KeepResult;
  readonly release: ReleaseResult;
}

export type OperationName = keyof Results;

const OPERATIONS: {
  readonly [Name in OperationName]: readonly [
    TaskEndpoint<Results[Name]>,
    (result: Results[Name]) => readonly string[],
    /** What the task has left undone, although it succeeded. */
    ((result: Results[Name]) => Problem | undefined)?,
  ];
} = {
  create: [BACKUP_API.create, backupLines],
  verify: [BACKUP_API.verify, verifyLines],
  expire: [BACKUP_API.expire, expireLines],
  drill: [BACKUP_API.drill, drillLines, incompleteDrill],
  keep: [BACKUP_API.keep, keepLines],
  release: [BACKUP_API.release, releaseLines],
};

// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- It ties the endpoint's result to its printer.
export function runOperation<Name extends OperationName>(
  name: Name,
  flags: OperationFlags,
  session: Session,
): Promise<number> {
  const { terminal } = session;
  const [endpoint, lines, undone] = OPERATIONS[name];
  const { dryRun, json: isJson = false } = flags;
  return reportingFailure(terminal, isJson, async () => {
    const body = bodyOf(flags, terminal.now());
    const leader = await leaderOf(flags.cluster, session);
    if (name === 'create' && dryRun) return showBackupPlan(session, leader, flags);
    if (name === 'create') await announceExpiry(session, leader, flags);
    await askConsent(name, flags, session, { leader, body });
    const task = await callFeature(session, leader, { ...endpoint, body });
    if (!flags.wait) {
      const started = `Started ${task.kind} on ${leader.name} as task ${task.id}; "kornakctl backup status" shows its progress`;
      terminal.out(isJson ? JSON.stringify({ ok: true, task }) : started);
      return 0;
    }
    const cluster = namedCluster(flags.cluster, session);
    const result = await awaitLeaderTask(cluster, session, { member: leader, endpoint, started: task }, terminal);
    const problem = undone?.(result);
    const document = { ...result, ...(problem === undefined ? { ok: true } : failureJson(problem)) };
    terminal.out(isJson ? JSON.stringify(document) : lines(result).join('\n'));
    if (problem === undefined) return 0;
    terminal.talk(formatProblem(problem));
    return 1;
  });
}

function bodyOf(flags: OperationFlags, now: Date): OperationBody {
  const { repo, type, member, label, name, keep, surplus } = flags;
  const until = untilOf(flags.until, now);
  if (until !== undefined && (keep ?? name) === undefined)
    throw new WrongUsage(BACKUP_ERRORS.invalidRequest({ detail: '--until needs --keep' }));
  const body: OperationBody = { repo, type, member, label, dry_run: flags.dryRun, start_over: flags.startOver };
  return keep === undefined ? { ...body, name, until, surplus } : { ...body, keep: { name: keep, until } };
}

/** Names the backups that the request gives up. Throws Refusal unless the operator agrees. */
async function askConsent(
  name: OperationName,
  { label, dryRun, force }: OperationFlags,
  session: Session,
  { leader, body }: { readonly leader: Member; readonly body: OperationBody },
): Promise<void> {
  if (dryRun || force) return;
  const trial = async <Result>(endpoint: TaskEndpoint<Result>): Promise<Result> => {
    const task = await callFeature(session, leader, { ...endpoint, body: { ...body, dry_run: true } });
    return followTask(session, leader, endpoint, task);
  };
  const declined = BACKUP_ERRORS.cancelled({ operation: name });
  // As for --json, a plan goes to stderr.
  const flags = { json: true };
  if (name === 'expire' && label !== undefined)
    await confirmCurrentPlan(
      () => trial(BACKUP_API.expire),
      ({ expired }) => ({ question: `Delete ${expired.join(', ')} and the WAL that only they need?`, declined }),
      flags,
      session.terminal,
    );
  if (name === 'release')
    await confirmCurrentPlan(
      () => trial(BACKUP_API.release),
      (plan) => ({
        lines: releaseLines(plan),
        document: plan,
        question: 'Release them?',
        needsAnswer: plan.released.length + plan.gone.length > 0,
        declined,
      }),
      flags,
      session.terminal,
    );
}

export function takeOver(flags: OperationFlags, session: Session): Promise<number> {
  const { terminal } = session;
  return reportingFailure(terminal, flags.json === true, async () => {
    const leader = await leaderOf(flags.cluster, session);
    if (flags.dryRun === true) return showTakeover(leader, flags, session);
    const question =
      "This cluster's retention will delete the source's old backups. Has the source stopped using the stanza?";
    await confirmPlan({ question, declined: BACKUP_ERRORS.cancelled({ operation: 'the takeover' }) }, flags, terminal);
    const result = await callFeature(session, leader, {
      ...BACKUP_API.takeOver,
      body: { repo: flags.repo },
      budgetMs: 60_000,
    });
    const text = [result, ...(result.second ? [result.second] : [])]
      .map(
        (it) => `This cluster ${it.was_held ? 'now' : 'already'} archives into stanza ${it.stanza} in ${it.repository}`,
      )
      .join('\n');
    terminal.out(flags.json === true ? JSON.stringify({ ...result, ok: true }) : text);
    return 0;
  });
}

/** The leader is not asked, because its route has no dry run. */
async function showTakeover({ name }: Member, flags: OperationFlags, session: Session): Promise<number> {
  const { view } = await readExisting(namedCluster(flags.cluster, session), session);
  if (view.config.value?.standbyCluster !== undefined) throw new Refusal(BACKUP_ERRORS.standbyCluster());
  if (flags.json === true) {
    session.terminal.out(JSON.stringify({ member: name, dry_run: true, ok: true }));
    return 0;
  }
  const where = flags.repo === undefined ? 'each repository' : `the ${flags.repo} repository`;
  return endDryRun(
    session.terminal,
    `ask ${name} to check the stanza in ${where}, archive into it, and apply this cluster's retention to its backups`,
  );
}
