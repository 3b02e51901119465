// Chooses the backup of each week, month and year. The settings only add and extend marks. Shortening one takes an operator. Pure.
import { PERIOD_KINDS, type PeriodKind } from '../../../core/config-change/kept-backups.ts';
import { endMs, type Keeping, keepingOf, type Mark, type Marked } from '../../repository/marks.ts';
import type { BackupType } from '../../repository/status.ts';
import { type RetentionFacts, SKEW_MS } from '../operations/retention.ts';
import { periodAt, periodEndMs } from './periods.ts';

export interface Stored extends Marked {
  readonly type: BackupType;
  readonly startedAtMs: number;
  /** Nothing is known that would prevent or spoil a restore to its end. */
  readonly isSound: boolean;
}

type Rules = Pick<RetentionFacts, 'settings' | 'nowMs'>;

export function withKeeping<Backup extends Marked>(backup: Backup, change: Partial<Keeping>): Backup {
  return { ...backup, keeping: { ...keepingOf(backup), ...change } };
}

function sameMarkOn(backup: Marked, { kind, name }: Mark): Mark | undefined {
  return keepingOf(backup).marks.find((each) => each.kind === kind && each.name === name);
}

/** Replaces a mark of the same kind and name. */
export function withMark<Backup extends Marked>(backup: Backup, mark: Mark): Backup {
  const old = sameMarkOn(backup, mark);
  return withKeeping(backup, { marks: [...keepingOf(backup).marks.filter((each) => each !== old), mark] });
}

/** The mark that the settings ask for, unless its time has passed. */
function wantedMark(kind: PeriodKind, name: string, { settings, nowMs }: Rules): Mark | undefined {
  const count = settings.retention[kind];
  const untilMs = count === 0 ? 0 : periodEndMs(kind, name, count, settings.schedule.timeZone);
  return untilMs > nowMs ? { kind, name, until: new Date(untilMs).toISOString() } : undefined;
}

/** `backups` is oldest first. Those that need no change are returned as they are. */
export function withPeriodMarks(backups: readonly Stored[], rules: Rules): readonly Stored[] {
  const kinds = PERIOD_KINDS.filter((kind) => rules.settings.retention[kind] > 0);
  return kinds.reduce((all, kind) => withMarksOf(kind, all, rules), backups);
}

/** A marked backup that turns out to be damaged keeps its mark, and a sound one of that period gets one too. */
function withMarksOf(kind: PeriodKind, backups: readonly Stored[], rules: Rules): readonly Stored[] {
  const { timeZone } = rules.settings.schedule;
  const periods = new Map<string, readonly Stored[]>();
  for (const backup of backups.filter((each) => each.isSound && keepingOf(each).released !== true)) {
    // A marked backup stays in its period if the time zone changes.
    const marked = keepingOf(backup).marks.find((mark) => mark.kind === kind)?.name;
    const name = marked ?? periodAt(kind, backup.startedAtMs + SKEW_MS, timeZone);
    periods.set(name, [...(periods.get(name) ?? []), backup]);
  }
  const current = periodAt(kind, rules.nowMs, timeZone);
  const changed = new Map<Stored, Stored>();
  for (const [name, candidates] of periods) {
    const mark = wantedMark(kind, name, rules);
    const chosen = mark && choose(candidates, mark, name < current);
    if (mark === undefined || chosen === undefined) continue;
    const old = sameMarkOn(chosen, mark);
    if (old === undefined || endMs(old) < endMs(mark)) changed.set(chosen, withMark(chosen, mark));
  }
  return backups.map((backup) => changed.get(backup) ?? backup);
}

/** Another type of backup also keeps its full one, so it is chosen only for a period that has ended without a full backup. */
function choose(candidates: readonly Stored[], mark: Mark, hasEnded: boolean): Stored | undefined {
  return (
    candidates.find((each) => sameMarkOn(each, mark) !== undefined) ??
    candidates.find(({ type }) => type === 'full') ??
    (hasEnded ? candidates[0] : undefined)
  );
}

/** Shortens the marks of periods to what the settings ask for. Returns the same backup if none is longer. */
export function withoutSurplus(backup: Stored, rules: Rules): Stored {
  const before = keepingOf(backup).marks;
  const marks = before.flatMap((mark) => {
    if (mark.kind === 'name' || endMs(mark) <= rules.nowMs) return [mark];
    const wanted = wantedMark(mark.kind, mark.name, rules);
    if (wanted === undefined) return [];
    return [endMs(wanted) < endMs(mark) ? wanted : mark];
  });
  return before.every((mark) => marks.includes(mark)) ? backup : withKeeping(backup, { marks });
}
