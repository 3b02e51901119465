// Which backups the ordinary retention keeps. pgBackRest deletes the others, given a count or a number of days. Pure.
import { type BackupSettings, DEFAULT_FULL_BACKUPS } from '../../../config/features/backup.ts';
import { DAY_MS } from '../../../core/basics/magnitudes.ts';
import type { Restored } from '../../../core/model/restore.ts';
import type { BackupEntry, BackupListing, BackupType } from '../../repository/status.ts';
import { nextRun, type Schedule } from '../../schedule.ts';
import { RETENTION_MAX } from '../../repository/pgbackrest/config.ts';

type Dated = Pick<BackupEntry, 'label' | 'type' | 'started_at' | 'finished_at' | 'timeline'>;
type Judged = Dated & Pick<BackupEntry, 'state'>;

export interface RetentionFacts {
  readonly settings: Pick<BackupSettings, 'retention' | 'schedule'>;
  /** Oldest first. */
  readonly backups: readonly Judged[];
  readonly earlier: NonNullable<BackupListing['before_upgrade']>;
  /** Until a major upgrade is finished, the backups from before it are a way back. */
  readonly isUpgrading: boolean;
  readonly restored: Restored | undefined;
  readonly nowMs: number;
}

export interface ExpireRun {
  /** A backup to delete whatever the retention says. */
  readonly set?: string | undefined;
  readonly args: readonly string[];
}

/** The clock of the replica that takes a scheduled backup may be behind the primary's. */
export const SKEW_MS = 300_000;
const BY_COUNT = '--repo1-retention-full-type=count';
export const NO_RETENTION = [BY_COUNT, `--repo1-retention-full=${RETENTION_MAX}`];

function fullsOf<Entry extends Dated>(backups: readonly Entry[]): readonly Entry[] {
  return backups.filter(({ type }) => type === 'full');
}

/**
 * The count to give pgBackRest so that `wanted` good full backups remain. It would count damaged ones too. With a
 * schedule, only the first one after each scheduled time counts, so that an extra backup displaces none.
 */
export function fullBackupsToKeep(backups: readonly Judged[], wanted: number, schedule?: Schedule): number {
  const fulls = fullsOf(backups);
  const good = fulls.filter(({ state }) => state === 'ok');
  const periods = good.map(
    ({ started_at: at }) => schedule && nextRun(schedule, new Date(Date.parse(at) + SKEW_MS))?.getTime(),
  );
  const counted = good.filter((_, index) => periods[index] === undefined || periods[index] !== periods[index - 1]);
  const [oldestKept] = counted.slice(-wanted);
  return Math.max(wanted, fulls.length - (oldestKept === undefined ? 0 : fulls.indexOf(oldestKept)));
}

/** Until when the backups from before the last restore are kept. The time counts from the first backup after it. */
export function historyKeptUntilMs({
  settings,
  backups,
  earlier,
  restored,
  nowMs,
}: RetentionFacts): number | undefined {
  // A major upgrade leaves the same record, with a checkpoint or on the first timeline.
  if (restored === undefined || restored.checkpoint !== undefined || restored.timeline === 1) return undefined;
  if (earlier.length === 0 && backups.every(({ timeline }) => timeline >= restored.timeline)) return undefined;
  const first = backups.find(({ timeline }) => timeline >= restored.timeline);
  const fromMs = Math.min(nowMs, first === undefined ? nowMs : Date.parse(first.finished_at));
  const untilMs = fromMs + settings.retention.daysAfterRestore * DAY_MS;
  return untilMs > nowMs ? untilMs : undefined;
}

/** How many of the newest full backups the settings keep at this time. */
function countAt(
  { retention, schedule }: RetentionFacts['settings'],
  backups: readonly Judged[],
  atMs: number,
): number {
  const { days, full } = retention;
  if (days === undefined)
    return full === undefined
      ? fullBackupsToKeep(backups, DEFAULT_FULL_BACKUPS, { cron: schedule.full, timeZone: schedule.timeZone })
      : fullBackupsToKeep(backups, full);
  const fulls = fullsOf(backups);
  const base = fulls.findLastIndex(
    ({ state, finished_at: at }) => state === 'ok' && Date.parse(at) < atMs - days * DAY_MS,
  );
  return fulls.length - Math.max(0, base);
}

/** How many of the newest full backups remain, including those from before an upgrade. */
function keptCount(facts: RetentionFacts): number {
  const { settings, backups, earlier, nowMs } = facts;
  const all = fullsOf([...earlier.map((backup) => ({ ...backup, state: 'ok' as const })), ...backups]);
  const usual = Math.max(1, countAt(settings, settings.retention.days === undefined ? backups : all, nowMs));
  if (historyKeptUntilMs(facts) === undefined) return usual;
  // The retention runs late instead of stopping, or a copy that is restored every night would never expire anything.
  const thenMs = nowMs - settings.retention.daysAfterRestore * DAY_MS;
  const then = all
    .filter(({ finished_at: at }) => Date.parse(at) <= thenMs)
    .map((backup) => (backup.state === 'other_timeline' ? { ...backup, state: 'ok' as const } : backup));
  return Math.max(usual, all.length - then.length + countAt(settings, then, thenMs));
}

function keepsEarlier({ isUpgrading, earlier }: RetentionFacts): boolean {
  return isUpgrading && fullsOf(earlier).length > 0;
}

/** The runs of `expire` that apply the retention, or delete the backup `label`. */
export function expiryRuns(facts: RetentionFacts, label: string | undefined): readonly ExpireRun[] {
  if (keepsEarlier(facts)) return runsKeepingEarlier(facts, label);
  const count = keptCount({ ...facts, backups: facts.backups.filter((backup) => backup.label !== label) });
  const isAlone = label !== undefined && facts.settings.retention.days !== undefined;
  const args = isAlone ? NO_RETENTION : [BY_COUNT, `--repo1-retention-full=${count}`];
  const diffs = historyKeptUntilMs(facts) === undefined ? facts.settings.retention.diff : undefined;
  return [{ set: label, args: diffs === undefined ? args : [...args, `--repo1-retention-diff=${diffs}`] }];
}

/**
 * pgBackRest's retention deletes the oldest first, so this names each surplus backup of the current database instead.
 * The last run deletes the WAL that no backup needs.
 */
function runsKeepingEarlier(facts: RetentionFacts, label: string | undefined): readonly ExpireRun[] {
  const fulls = fullsOf(facts.backups).map((backup) => backup.label);
  const surplus = label === undefined ? fulls.slice(0, -keptCount(facts)) : [label];
  const remaining = fullsOf(facts.earlier).length + fulls.filter((each) => !surplus.includes(each)).length;
  const args = NO_RETENTION;
  return [...surplus.map((set) => ({ set, args })), { args: [...args, `--repo1-retention-archive=${remaining}`] }];
}

/** Whether `expiryRuns` would delete WAL. pgBackRest deletes none while it has fewer full backups than it should keep. */
export function expiresWal(facts: RetentionFacts, label: string | undefined): boolean {
  if (keepsEarlier(facts)) return true;
  if (label !== undefined && facts.settings.retention.days !== undefined) return false;
  const backups = facts.backups.filter((backup) => backup.label !== label);
  return keptCount({ ...facts, backups }) <= fullsOf<Dated>([...facts.earlier, ...backups]).length;
}

/** The facts after a good backup of this type that finished now. */
export function afterBackup(before: RetentionFacts, type: BackupType): RetentionFacts {
  const at = new Date(before.nowMs).toISOString();
  const added: Judged = { label: '', type, started_at: at, finished_at: at, timeline: Infinity, state: 'ok' };
  return { ...before, backups: [...before.backups, added] };
}

/** The labels of the backups that `expiryRuns` would delete. */
export function expiringNow(facts: RetentionFacts): readonly string[] {
  const all: readonly Dated[] = keepsEarlier(facts) ? facts.backups : [...facts.earlier, ...facts.backups];
  const keepsDiffs = keepsEarlier(facts) || historyKeptUntilMs(facts) !== undefined;
  const diffs = (keepsDiffs ? undefined : facts.settings.retention.diff) ?? Infinity;
  const oldFulls = fullsOf(all).slice(0, -keptCount(facts));
  // pgBackRest counts full backups among the differential ones.
  const oldDiffs = all.filter((backup) => backup.type !== 'incr').slice(0, -diffs);
  const expires = (backup: Dated, index: number): boolean => {
    const base = all.findLast((each, place) => place <= index && each.type !== 'incr');
    return (
      oldFulls.some(({ label }) => backup.label.startsWith(label)) || (base?.type === 'diff' && oldDiffs.includes(base))
    );
  };
  return all.filter(expires).map(({ label }) => label);
}
